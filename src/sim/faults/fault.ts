/**
 * The faults that a run can inject. Faults are plain data generated from the seed, so a failing run
 * can be repeated with fewer of them.
 */
import type { CutKind } from "../network/connection.ts";

interface FaultBase {
  /** Time since the clients started, in ms. */
  readonly atMs: number;
}

/** A temporary fault, which lasts for `forMs`. */
interface PassingFault extends FaultBase {
  readonly forMs: number;
}

/** Cuts the connections between two nodes. */
export interface CutFault extends FaultBase {
  readonly kind: "cut";
  readonly between: readonly [string, string];
  readonly how: CutKind;
}

/** Cuts a client's connection. */
export interface ClientCutFault extends FaultBase {
  readonly kind: "client-cut";
  readonly client: number;
  readonly how: Exclude<CutKind, "silent">;
}

/** Delays all traffic on the existing connections from one node to another. */
export interface StallFault extends PassingFault {
  readonly kind: "stall";
  readonly from: string;
  readonly to: string;
}

/** Blocks traffic between hosts in the listed directions. `shape` is used only in reports. */
export interface PartitionFault extends PassingFault {
  readonly kind: "partition";
  readonly shape: PartitionShape;
  readonly blocked: readonly (readonly [from: string, to: string])[];
}

export type PartitionShape = "isolate" | "halves" | "one-way" | "bridge" | "ring" | "datacenters";

/** Pauses a node, like SIGSTOP. */
export interface PauseFault extends PassingFault {
  readonly kind: "pause";
  readonly node: string;
}

/** Kills a node and restarts it later. The node keeps only what is on its disk, if it has one. */
export interface CrashFault extends PassingFault {
  readonly kind: "crash";
  readonly node: string;
  readonly how: "process" | "power";
  /**
   * If true, the crash happens exactly at `atMs`. Otherwise it may be deferred until a later disk
   * operation.
   */
  readonly isExact?: boolean;
}

/** Makes a node's clock jump. The offset remains until the clock is corrected or the run heals. */
export interface ClockJumpFault extends FaultBase {
  readonly kind: "clock-jump";
  readonly node: string;
  readonly byMs: number;
}

/** Makes a node's clock run at a different rate. */
export interface ClockDriftFault extends PassingFault {
  readonly kind: "clock-drift";
  readonly node: string;
  readonly rate: number;
}

/** Resets a node's clock to the correct time. */
export interface ClockCorrectFault extends FaultBase {
  readonly kind: "clock-correct";
  readonly node: string;
}

/** Makes a node refuse new connections. */
export interface RefuseFault extends PassingFault {
  readonly kind: "refuse";
  readonly node: string;
}

/** Leaves every member running, but impairs a member or a datacenter. See degrade.ts. */
export type Degradation = PassingFault &
  Readonly<
    | { kind: "slow-network" | "slow-disk"; node: string; byMs: number }
    | { kind: "slow-processor"; node: string; share: number; periodMs: number }
    | { kind: "send-only"; node: string }
    | { kind: "clock-shift"; datacenter: string; byMs: number }
    | { kind: "datacenter-cut"; datacenter: string }
    | { kind: "narrow-link"; bytesPerSecond: number }
  >;

export type Fault =
  | Degradation
  | CutFault
  | ClientCutFault
  | StallFault
  | PartitionFault
  | PauseFault
  | CrashFault
  | ClockJumpFault
  | ClockDriftFault
  | ClockCorrectFault
  | RefuseFault;

export type FaultKind = Fault["kind"];

/** Formats a fault as one line of text. */
export function describeFault(fault: Fault): string {
  const { kind, atMs, ...rest } = fault;
  const facts = Object.entries(rest).map(([name, value]) => `${name} ${shown(value)}`);
  return `${atMs.toFixed(1)} ms: ${kind} ${facts.join(", ")}`;
}

function shown(value: unknown): string {
  if (typeof value === "number") return String(Math.round(value * 1000) / 1000);
  if (!Array.isArray(value)) return String(value);
  return value.map((each) => (Array.isArray(each) ? each.join(">") : String(each))).join(" ");
}
