/**
 * Checks a history of registers against the guarantees of stamps and quorums.
 *
 * A ring keyspace is not linearizable, so a linearizability check (Wing and Gong) would reject
 * correct histories. For example, a value stored on a minority can be seen by one quorum read and
 * missed by the next, and a write with an unknown outcome can take effect at any later time. The
 * actual guarantee is that the writes to a register are totally ordered by their stamps, and that
 * these rules hold:
 *
 * 1. A value is *settled* in a datacenter once a quorum there has acknowledged its write, or once a
 *    read at a safe level, which writes back, has returned it there.
 * 2. A write that a quorum of a datacenter acknowledged, and that started after `a` was settled
 *    there, is newer than `a`. A replica that has a newer value never acknowledges a write.
 * 3. A quorum read that started after `a` was settled there returns `a` or a newer value (R + W >
 *    N).
 *
 * In two cases a write can still be restamped until it is answered, so under rule 1 a read settles
 * it only from then on. The first is a write whose consistency level applies to another datacenter.
 * The second is a blind write (SET, DEL) in this datacenter: replicas that received it from the
 * read, and then received something newer, reject it when it arrives from its coordinator.
 *
 * The order implied by rules 2 and 3 must have no cycle. Only part of the order is known, so every
 * reported cycle is a real violation. Stale reads, lost or reordered writes, resurrected keys, and
 * reads that disagree about which of two writes won all appear as cycles. In addition, a read must
 * not return a value that was never written, was rejected, or was written only later.
 */

import type { Operation } from "../history.ts";
import type { RegisterEvent, RegisterRead, RegisterWrite } from "../workload/register-events.ts";
import { registerEvents } from "../workload/register-events.ts";
import type { Problem } from "./problem.ts";
import { earliestSettled, findCycle, isBefore, type Settling } from "./stamp-order.ts";

const CHECKER = "registers";

export interface RegisterFacts {
  readonly datacenters: readonly string[];
  /**
   * The final value of each register after healing, which counts as a read on all replicas. Missing
   * registers are empty.
   */
  readonly final?: ReadonlyMap<string, string> | undefined;
  /**
   * The times at which a datacenter lost the data of a majority of its replicas. Writes that it
   * acknowledged earlier are no longer guaranteed.
   */
  readonly losses?: readonly { readonly datacenter: string; readonly atMs: number }[];
}

export function checkRegisters(operations: readonly Operation[], facts: RegisterFacts): Problem[] {
  const problems: Problem[] = [];
  const events = registerEvents(operations);
  for (const register of new Set([...events.keys(), ...(facts.final?.keys() ?? [])])) {
    const check = new RegisterCheck(register, events.get(register) ?? [], facts);
    if (facts.final !== undefined) check.addFinal(facts.final.get(register) ?? null);
    problems.push(...check.run());
  }
  return problems;
}

/** A write, or the initial empty value of the register. */
interface Write extends Settling {
  readonly value: string | null;
  readonly operation: Operation | undefined;
  readonly beginMs: number;
  readonly settledMs: number[];
  readonly seenMs: number[];
  /**
   * For each datacenter, the last read that saw the write, and the first read that settled it.
   * Undefined if the write's own acknowledgement had that role.
   */
  readonly seenBy: (Read | undefined)[];
  readonly settledBy: (Read | undefined)[];
}

interface Read {
  readonly operation: Operation | undefined;
  readonly beginMs: number;
  readonly endMs: number;
  readonly value: string | null | undefined;
  /** Indexes of the datacenters in which the read reached a quorum. */
  readonly quorums: readonly number[];
  /**
   * True if a quorum in each of those datacenters stored the returned value when the read
   * completed.
   */
  readonly isSafe: boolean;
}

class RegisterCheck {
  readonly #register: string;
  readonly #facts: RegisterFacts;
  readonly #writes: Write[] = [];
  readonly #byValue = new Map<string, Write>();
  readonly #empty: Write[] = [];
  readonly #reads: Read[] = [];
  /** The values of writes that definitely failed. */
  readonly #refused = new Map<string, Operation>();
  readonly #problems: Problem[] = [];

  constructor(register: string, events: readonly RegisterEvent[], facts: RegisterFacts) {
    this.#register = register;
    this.#facts = facts;
    const first = this.#newWrite(null, undefined, Number.NEGATIVE_INFINITY);
    first.settledMs.fill(Number.NEGATIVE_INFINITY);
    for (const event of events) if (event.kind === "write") this.#addWrite(event);
    for (const event of events) if (event.kind === "read") this.#addRead(event);
  }

  addFinal(value: string | null): void {
    const end = Number.POSITIVE_INFINITY;
    const quorums = this.#facts.datacenters.map((_, at) => at);
    this.#reads.push({
      operation: undefined,
      value,
      quorums,
      beginMs: end,
      endMs: end,
      isSafe: false,
    });
  }

  run(): Problem[] {
    const open: Read[] = [];
    for (const read of this.#reads) {
      const candidates = this.#candidates(read);
      if (candidates.length === 0) this.#reportUnwritten(read);
      else if (candidates.length === 1) this.#returned(read, candidates[0]!);
      else if (read.quorums.length !== 0) open.push(read);
    }
    if (this.#problems.length === 0 && !this.#reportCycle()) this.#placeReads(open);
    return this.#problems;
  }

  /**
   * Resolves reads whose result could have come from several writes, by ruling out the impossible
   * writes.
   */
  #placeReads(reads: readonly Read[]): void {
    let open = reads;
    for (let round = 0; round < MAX_ROUNDS && open.length !== 0; round++) {
      const earliest = earliestSettled(this.#writes);
      const later: Read[] = [];
      for (const read of open) {
        const newest = this.#newestSeenBefore(read);
        const possible = this.#candidates(read).filter((write) =>
          newest.every(([first, second], at) => {
            const other = first === write ? second : first;
            return other === undefined || earliest.get(write)![at]! >= other.seenMs[at]!;
          }),
        );
        if (possible.length === 0) {
          this.#reportStale(read);
          return;
        }
        if (possible.length === 1) this.#returned(read, possible[0]!);
        else later.push(read);
      }
      if (this.#reportCycle() || later.length === open.length) return;
      open = later;
    }
  }

  #newWrite(value: string | null, operation: Operation | undefined, beginMs: number): Write {
    const all = <T>(each: T): T[] => this.#facts.datacenters.map(() => each);
    const write: Write = {
      value,
      operation,
      beginMs,
      settledMs: all(Number.POSITIVE_INFINITY),
      seenMs: all(Number.NEGATIVE_INFINITY),
      seenBy: all<Read | undefined>(undefined),
      settledBy: all<Read | undefined>(undefined),
    };
    this.#writes.push(write);
    if (value === null) this.#empty.push(write);
    else this.#byValue.set(value, write);
    return write;
  }

  #addWrite({ value, operation }: RegisterWrite): void {
    if (operation.outcome === "fail") {
      if (value !== null) this.#refused.set(value, operation);
      return;
    }
    const write = this.#newWrite(value, operation, operation.invokedMs);
    if (operation.outcome !== "ok") return;
    for (const at of this.#quorumsOf(operation.write, operation)) {
      this.#settle(write, at, operation.endedMs!, undefined);
      // Rule 2.
      write.seenMs[at] = write.beginMs;
    }
  }

  #addRead({ value, operation }: RegisterRead): void {
    this.#reads.push({
      operation,
      value,
      beginMs: operation.invokedMs,
      endMs: operation.endedMs!,
      quorums: this.#quorumsOf(operation.read, operation),
      isSafe: operation.read === "DC_SAFE_QUORUM" || operation.read === "DC_EACH_SAFE_QUORUM",
    });
  }

  /** Returns the indexes of the datacenters in which a consistency level requires a quorum. */
  #quorumsOf(level: Operation["read"], operation: Operation): readonly number[] {
    const { datacenters } = this.#facts;
    switch (level) {
      case "DC_ONE":
        return [];
      case "DC_QUORUM":
      case "DC_SAFE_QUORUM":
        return [datacenters.indexOf(operation.datacenter)];
      case "DC_EACH_SAFE_QUORUM":
        return datacenters.map((_, at) => at);
      default:
        throw new Error(`this checker does not know the level ${level satisfies never}`);
    }
  }

  #settle(write: Write, at: number, atMs: number, by: Read | undefined): void {
    const datacenter = this.#facts.datacenters[at];
    const isLost = this.#facts.losses?.some(
      (loss) => loss.datacenter === datacenter && atMs <= loss.atMs,
    );
    if (isLost || atMs >= write.settledMs[at]!) return;
    write.settledMs[at] = atMs;
    write.settledBy[at] = by;
  }

  /** Applies rules 1 and 3 to a read that is known to have returned `write`. */
  #returned(read: Read, write: Write): void {
    for (const at of read.quorums) {
      if (read.isSafe)
        this.#settle(write, at, Math.max(read.endMs, this.#stampedBy(write, at)), read);
      if (read.beginMs <= write.seenMs[at]!) continue;
      write.seenMs[at] = read.beginMs;
      write.seenBy[at] = read;
    }
  }

  /**
   * Returns the time after which a write can no longer be restamped without a quorum of the
   * datacenter being able to prevent it.
   */
  #stampedBy({ operation }: Write, at: number): number {
    if (operation === undefined || operation.write === "DC_EACH_SAFE_QUORUM") return 0;
    if (operation.datacenter === this.#facts.datacenters[at]) {
      if (!isBlindWrite(operation)) return 0;
      return operation.reply === undefined ? Number.POSITIVE_INFINITY : operation.endedMs!;
    }
    return operation.outcome === "ok" ? operation.endedMs! : Number.POSITIVE_INFINITY;
  }

  /** Returns the writes that could have produced a read's result. */
  #candidates({ value, endMs }: Read): Write[] {
    const writes =
      value === undefined
        ? this.#writes.filter((write) => write.value !== null)
        : value === null
          ? this.#empty
          : [this.#byValue.get(value)].filter((write) => write !== undefined);
    return writes.filter((write) => write.beginMs <= endMs);
  }

  /** Returns the writes that the read's result must not be older than, by rule 3. */
  #settledBefore(read: Read): Write[] {
    return this.#writes.filter((write) =>
      read.quorums.some((at) => write.settledMs[at]! < read.beginMs),
    );
  }

  /**
   * Returns, for each datacenter, the two most recently seen writes among those that the read's
   * result must not be older than.
   */
  #newestSeenBefore(read: Read): (readonly [Write | undefined, Write | undefined])[] {
    const settled = this.#settledBefore(read);
    return this.#facts.datacenters.map((_, at) => {
      let first: Write | undefined;
      let second: Write | undefined;
      for (const write of settled) {
        if (first === undefined || write.seenMs[at]! > first.seenMs[at]!) {
          second = first;
          first = write;
        } else if (second === undefined || write.seenMs[at]! > second.seenMs[at]!) second = write;
      }
      return [first, second] as const;
    });
  }

  #reportUnwritten(read: Read): void {
    const refused = this.#refused.get(read.value ?? "");
    const why =
      refused === undefined
        ? "which nobody had written by then"
        : "whose write was reported as failed";
    this.#report(`${describeRead(read)}, ${why}`, [read.operation, refused]);
  }

  #reportStale(read: Read): void {
    const settled = this.#settledBefore(read);
    const newest = settled.reduce((one, other) => (one.beginMs > other.beginMs ? one : other));
    const text = `${describeRead(read)}, although ${describeWrite(newest)} before it began`;
    this.#report(text, [newest.operation, read.operation]);
  }

  #reportCycle(): boolean {
    const cycle = findCycle(this.#writes);
    if (cycle === undefined) return false;
    const reasons = cycle.map((write, i) => because(write, cycle[(i + 1) % cycle.length]!));
    const operations = cycle.flatMap((write) => [
      write.operation,
      ...[...write.settledBy, ...write.seenBy].map((read) => read?.operation),
    ]);
    this.#report(reasons.join("; but "), operations);
    return true;
  }

  #report(text: string, operations: readonly (Operation | undefined)[]): void {
    this.#problems.push({
      checker: CHECKER,
      text: `${this.#register}: ${text}`,
      operations: operations.flatMap((operation) => operation?.id ?? []),
    });
  }
}

/**
 * Returns true for a blind write. Only blind writes can be restamped, because other writes depend
 * on the previous value.
 */
function isBlindWrite({ command }: Operation): boolean {
  const [name, ...rest] = command.map((word) => word.toLowerCase());
  if (name === "set") return !rest.slice(2).some((word) => LOOKING_OPTIONS.includes(word));
  return BLIND_COMMANDS.includes(name!);
}

const BLIND_COMMANDS = ["del", "unlink", "mset", "setex", "psetex"];
const LOOKING_OPTIONS = ["nx", "xx", "get", "keepttl"];

const MAX_ROUNDS = 5;

function shown(value: string | null | undefined): string {
  if (value === null) return "nothing";
  return value === undefined ? "something" : JSON.stringify(value);
}

/** Explains why `newer` must be newer than `older`. */
function because(older: Write, newer: Write): string {
  const at = isBefore(older, newer);
  const seen = newer.seenBy[at];
  const settled = older.settledBy[at];
  const first =
    settled === undefined ? describeWrite(older) : `${describeRead(settled)} at a safe level`;
  const then = seen === undefined ? describeWrite(newer) : describeRead(seen);
  return `${first}, and after that ${then}`;
}

function describeRead({ operation, value }: Read): string {
  if (operation === undefined) return `the replicas hold ${shown(value)} at the end`;
  const { command, client, node, read, id, invokedMs, endedMs } = operation;
  const span = `${invokedMs.toFixed(1)}–${endedMs!.toFixed(1)} ms`;
  const words = command.join(" ").slice(0, MOST_COMMAND_CHARACTERS);
  return `${words} by ${client} at ${node} (#${id}, ${span}, ${read}) returned ${shown(value)}`;
}

function describeWrite({ operation, value }: Write): string {
  if (operation === undefined) return "it had been empty at first";
  const { outcome, write, client, node, id, invokedMs, endedMs } = operation;
  const how = outcome === "ok" ? `acknowledged at ${write}` : "not acknowledged";
  const span = `${invokedMs.toFixed(1)}–${endedMs === undefined ? "…" : endedMs.toFixed(1)} ms`;
  return `${shown(value)} was written by ${client} at ${node} (#${id}, ${span}, ${how})`;
}

const MOST_COMMAND_CHARACTERS = 100;
