/**
 * The state that a node reports to its peers in the hello and in STATUS frames. It is encoded as
 * JSON.
 */

import type { ServerTrouble } from "../../backend/server-health.ts";
import { toHex } from "../../base/hex.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { FloorFrame } from "../../link/frame.ts";
import { floorsFromJson, floorsToJson } from "../stamps/floors.ts";
import { readStamp } from "../stamps/stamp-text.ts";
import { isMark, type Mark } from "./directory-history.ts";
import { type ReportedLag, readLags } from "./lag-report.ts";

/** The state that a node reports about itself. */
export interface NodeState {
  /**
   * The store epoch, which identifies the node's copy of the data. It changes when data is lost.
   */
  readonly epoch: string;
  /** Identifies the node's process. */
  readonly runId: string;
  /** True if the node has lost its last store epoch. It accepts writes, but serves no reads. */
  readonly fenced: boolean;
  /**
   * True if the node is fenced because it lost its data, rather than only because other members had
   * to drop frames for it.
   */
  readonly forgetful: boolean;
  /** True if the node coordinates client requests. */
  readonly coordinating: boolean;
  /** The newest stamp that the node has generated or seen. */
  readonly stamp: bigint;
  /**
   * The epochs of the members, including its own, with which the node started when a majority of
   * the replicas had no data.
   */
  readonly startedWith: readonly string[];
  /** The last epoch that the node saw of each member, by member index. */
  readonly known: Readonly<Record<string, string>>;
  /** The indexes of the members that have missed frames because the node had to drop them. */
  readonly dropped: readonly number[];
  /**
   * The oldest stamp of the records that the node could not send to the recipient. The node has
   * queued those records as hints, or has not yet reported them as missed.
   */
  readonly missed: bigint | undefined;
  /**
   * The point after which this node stored the recipient's undelivered writes as hints, as of the
   * end of their last session. Undefined if any write may be missing. The name `kept` is part of
   * the wire format and must not change.
   */
  readonly kept: HintsSince | undefined;
  /**
   * The oldest stamp of the records that the node has received from another datacenter, and that
   * the rest of its own datacenter may be missing.
   */
  readonly brought: bigint | undefined;
  /** The node's place among the members that wait to fetch writes from another datacenter. */
  readonly turn?: number | undefined;
  /** True if writes that another datacenter has missed are being delivered, or may be soon. */
  readonly hasBacklog?: true | undefined;
  /** The floor of each database. All data with a stamp at or below the floor has been flushed. */
  readonly floors: readonly FloorFrame[];
  /**
   * The newest stamp of a purged tombstone in each range, as a decimal string, by range name
   * (placement/ranges.ts).
   */
  readonly graves: Readonly<Record<string, string>>;
  /** The node's repairSettleMs setting, or 0 if it has no such setting. */
  readonly repairSettleMs: number;
  /**
   * The error with which the node's backend rejects commands. Undefined if the backend accepts
   * commands or there is no backend.
   */
  readonly trouble?: ServerTrouble | undefined;
  /** The ring format that the node uses. */
  readonly format: number;
  /** True if the node postpones the switch to a newer ring format. */
  readonly postponesFormat: boolean;
  /** True if the node's runtime cannot run scripts. */
  readonly lacksLua: boolean;
  /** Always sent, because release 0.9.0 compares watched streams less exactly without it. */
  readonly comparesEntries?: true;
  /** Always sent, because release 0.9.0 does not slice long removals without it. */
  readonly holdsRemovals?: true;
  /** True if the node can bind clients to databases. Undefined up to release 0.9.0. */
  readonly bindsDatabases?: true | undefined;
  /** The version of the ACL users that the node holds. Undefined if it has none. */
  readonly users?: number | undefined;
  /** The newest mark in the node's data directory, if it has one. */
  readonly mark?: Mark | undefined;
  /** The indexes of the members that the node finds slow. */
  readonly slow?: readonly number[] | undefined;
  /** True if the node spends so much time in scripts that it answers late. */
  readonly isBusy?: boolean | undefined;
  /** True if the node may lack writes that its memory or its disk could not store. */
  readonly lacksUnstored?: boolean | undefined;
  /** The lags that the node has measured. Undefined with one datacenter. */
  readonly lags?: readonly ReportedLag[] | undefined;
}

/**
 * The point from which a node's hints for another member are complete. Every undelivered write
 * after `stamp` is stored as a hint, provided that the other member still has the store epoch
 * `epoch`.
 */
export interface HintsSince {
  readonly epoch: string;
  readonly stamp: bigint;
}

/** Returns a new random ID for a store epoch or a process. */
export function newEpoch(runtime: Runtime): string {
  return toHex(runtime.randomBytes(EPOCH_BYTES));
}

/** Converts a state to an object that can be encoded as JSON. */
export function stateToJson(state: NodeState): Record<string, unknown> {
  const { stamp, missed, kept, brought, floors } = state;
  return {
    ...state,
    stamp: String(stamp),
    missed: missed?.toString(),
    kept: kept === undefined ? undefined : { ...kept, stamp: String(kept.stamp) },
    brought: brought?.toString(),
    floors: floorsToJson(floors),
  };
}

/** Parses a peer's state. Returns undefined if it is invalid. */
export function stateFromJson(json: unknown): NodeState | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const {
    epoch,
    runId,
    fenced,
    forgetful,
    coordinating,
    stamp,
    startedWith,
    known,
    dropped,
    missed,
    kept,
    brought,
    turn,
    hasBacklog,
    floors,
    graves,
    repairSettleMs,
    trouble,
    format,
    postponesFormat,
    lacksLua,
    bindsDatabases,
    users,
    mark,
    slow,
    isBusy,
    lacksUnstored,
    lags,
  } = json as Record<string, unknown>;
  if (typeof epoch !== "string" || epoch.length > MAX_EPOCH_LENGTH) return undefined;
  if (typeof runId !== "string" || runId.length > MAX_EPOCH_LENGTH) return undefined;
  if (typeof fenced !== "boolean" || typeof forgetful !== "boolean") return undefined;
  if (typeof coordinating !== "boolean") return undefined;
  const newest = readStamp(stamp);
  if (newest === undefined || !isListOf(startedWith, "string") || !isListOf(dropped, "number")) {
    return undefined;
  }
  if (!isRecordOfTexts(known) || !isRecordOfTexts(graves)) return undefined;
  if (typeof repairSettleMs !== "number" || !Number.isInteger(format)) return undefined;
  const floorsTold = floorsFromJson(floors);
  if (floorsTold === undefined) return undefined;
  return {
    epoch,
    runId,
    fenced,
    forgetful,
    coordinating,
    stamp: newest,
    startedWith: startedWith as string[],
    known,
    dropped: dropped as number[],
    missed: readStamp(missed),
    kept: readKept(kept),
    brought: readStamp(brought),
    turn: Number.isSafeInteger(turn) ? (turn as number) : undefined,
    hasBacklog: hasBacklog === true || undefined,
    floors: floorsTold,
    graves,
    repairSettleMs,
    trouble: readTrouble(trouble),
    format: format as number,
    postponesFormat: postponesFormat === true,
    lacksLua: lacksLua === true,
    bindsDatabases: bindsDatabases === true || undefined,
    users: Number.isSafeInteger(users) ? (users as number) : undefined,
    mark: isMark(mark) ? mark : undefined,
    slow: isListOf(slow, "number") ? (slow as number[]) : undefined,
    lacksUnstored: lacksUnstored === true || undefined,
    isBusy: isBusy === true || undefined,
    lags: readLags(lags),
  };
}

function readTrouble(json: unknown): ServerTrouble | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const { says, answersReads } = json as Record<string, unknown>;
  if (typeof says !== "string" || says.length > MAX_TROUBLE_LENGTH) return undefined;
  return { says, answersReads: answersReads !== false };
}

function readKept(json: unknown): HintsSince | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const { epoch, stamp } = json as Record<string, unknown>;
  const read = readStamp(stamp);
  return typeof epoch !== "string" || read === undefined ? undefined : { epoch, stamp: read };
}

/** The number of random bytes in a store epoch. */
const EPOCH_BYTES = 12;
/** The maximum length of an epoch that a peer reports, in characters. */
const MAX_EPOCH_LENGTH = 64;
/** The maximum length of a backend error that a peer reports, in characters. */
const MAX_TROUBLE_LENGTH = 1024;
/** The maximum length of a list that a peer reports. */
const MAX_LIST_LENGTH = 4096;

function isRecordOfTexts(value: unknown): value is Record<string, string> {
  return typeof value === "object" && value !== null && isListOf(Object.values(value), "string");
}

function isListOf(value: unknown, type: "string" | "number"): boolean {
  return (
    Array.isArray(value) &&
    value.length <= MAX_LIST_LENGTH &&
    value.every((element) => typeof element === type)
  );
}
