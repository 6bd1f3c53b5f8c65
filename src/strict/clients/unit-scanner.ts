/** Finds the units of a FramedRun in a client's input. */

import { keySlot } from "../../base/key-slot.ts";
import { requestWords } from "../../codec/resp-lengths.ts";
import type { Client, KeyTracker } from "../../engine/client.ts";
import { valueBytes } from "../../engine/command-costs.ts";
import { allowsTransactions } from "../../engine/permissions/fast-rules.ts";
import type { WatchedKey } from "../../engine/transaction.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { EncodedRequest } from "./encoded-request.ts";
import { EXEC, MULTI, type Unit } from "./framed-run.ts";
import { type RequestScanner, type SlotFilter, scanModeOf } from "./request-scanner.ts";

/** More commands between two transactions form a proposal of their own, which can be divided. */
const MAX_PLAIN_COMMANDS = 16;
/** No further unit is added to a run of this size. */
const FULL_BYTES = 64 * 1024;
/** The most input that scanTracked() examines. The part after the run is scanned again. */
const TRACKED_BYTES = 8 * 1024;
const [LETTER_A, CASE_BIT] = [97, 32];

export interface UnitLimits {
  readonly maxBulkBytes: number;
  readonly maxRequestBytes: number;
  readonly settledStore: EmbeddedStore | undefined;
}

/** Commands of a client with CLIENT TRACKING, with one unit for each. */
export interface TrackedUnits {
  readonly units: readonly Unit[];
  /** The keys that the commands read. Undefined if the commands write. */
  readonly readKeys: readonly string[] | undefined;
}

export class UnitScanner {
  readonly #scanner: RequestScanner;
  readonly #limits: UnitLimits;

  constructor(scanner: RequestScanner, limits: UnitLimits) {
    this.#scanner = scanner;
    this.#limits = limits;
  }

  /** Returns true if the last scan of `bytes` has stopped at MULTI or at a blocking command. */
  isAtUnit(bytes: Uint8Array): boolean {
    return this.#scanner.blocking !== undefined || isAt(MULTI, bytes, this.#scanner.end);
  }

  /** Returns the leading units from offset `from` on. A transaction after WATCH is the only unit. */
  scan(session: Client, bytes: Uint8Array, from: number, slots: SlotFilter | undefined): Unit[] {
    const scanner = this.#scanner;
    const { maxBulkBytes } = this.#limits;
    const endsAtWrite = this.#endsAtWrite;
    const units: Unit[] = [];
    let writes = false;
    for (let at = from; at < bytes.length && at - from < FULL_BYTES && !(writes && endsAtWrite); ) {
      if (isAt(MULTI, bytes, at)) {
        const start = at + MULTI.length;
        const isWatching = session.watched.size !== 0;
        if (isWatching && units.length !== 0) break;
        const watched = isWatching ? watchedInLog(session) : [];
        if (!watched || !this.#scansTransaction(session, bytes, start, slots, watched)) break;
        const { count: commands, end } = scanner;
        if (isWatching) return [{ kind: "transaction", commands, start, end, watched }];
        units.push({ kind: "transaction", commands, start, end });
        at = scanner.end + EXEC.length;
      } else {
        scanner.scan(bytes, at, maxBulkBytes, session, slots, scanModeOf(session));
        const { count, end, blocking, blockingEnd } = scanner;
        // After a write the attempt is free. Otherwise a futile attempt would cost a round of the log.
        if (count === 0 && blocking && (writes || this.#hasData(session, bytes))) {
          units.push({ kind: "blocking", commands: 1, start: at, end: blockingEnd });
        }
        if (count === 0 || count > MAX_PLAIN_COMMANDS) break;
        units.push({ kind: "plain", commands: count, start: at, end });
        at = end;
      }
      writes ||= scanner.changesData;
    }
    return units;
  }

  /**
   * Returns either the leading reads or the leading writes from offset `from` on. A write would
   * otherwise invalidate the keys of the reads after it, which are tracked in advance.
   */
  scanTracked(session: Client, tracker: KeyTracker, bytes: Uint8Array, from: number): TrackedUnits {
    const scanner = this.#scanner;
    const { maxBulkBytes } = this.#limits;
    const input = bytes.subarray(0, from + TRACKED_BYTES);
    scanner.scan(input, from, maxBulkBytes, session, undefined, scanModeOf(session));
    const commands = scanner.areQueueable ? scanner.listCommands() : [];
    const readKeys: string[] | undefined = commands[0]?.writes ? undefined : [];
    const units: Unit[] = [];
    let start = from;
    for (const { facts, writes, runsLua } of commands) {
      if (runsLua || writes !== commands[0]!.writes) break;
      const request = new EncodedRequest(bytes, start);
      const keys = request.keysOf(facts);
      const isReadOnly = facts.flags.includes("readonly");
      // The dispatcher gets flushes, and reads such as PFCOUNT that enter the log.
      if (writes && (keys.length === 0 || isReadOnly)) break;
      units.push({ kind: "plain", commands: 1, start, end: request.end });
      start = request.end;
      if (isReadOnly) for (const key of keys) readKeys!.push(key);
      if (writes && this.#endsAtWrite) break;
      // The invalidation of a client's own write must directly follow that reply.
      if (writes && keys.some((key) => tracker.mayHaveCached(key))) break;
    }
    return { units, readKeys };
  }

  /** Blocked clients get their turn between proposals, and later commands must not overtake them. */
  get #endsAtWrite(): boolean {
    return this.#limits.settledStore?.waits.isEmpty !== true;
  }

  /** Scans the commands after a MULTI. Returns true if the transaction needs no dispatcher. */
  #scansTransaction(
    session: Client,
    bytes: Uint8Array,
    start: number,
    slots: SlotFilter | undefined,
    watched: readonly WatchedKey[],
  ): boolean {
    if (!allowsTransactions(session.fastRules)) return false;
    const scanner = this.#scanner;
    const { maxBulkBytes, maxRequestBytes } = this.#limits;
    const filter = slots && oneSlotOf(slots, watched);
    scanner.scan(bytes, start, maxBulkBytes, session, filter, "atomic");
    const { count, end, areQueueable } = scanner;
    if (count === 0 || !areQueueable) return false;
    return end - start <= maxRequestBytes && isAt(EXEC, bytes, end);
  }

  /** Returns true if the blocking command of the last scan pops from a key that this member has. */
  #hasData({ database }: Client, bytes: Uint8Array): boolean {
    const { blocking, end, blockingEnd } = this.#scanner;
    const { keys, group } = blocking!;
    const store = this.#limits.settledStore;
    // A stream exists even if it has no new entries.
    if (group === "stream" || store === undefined) return false;
    const words = requestWords(bytes.subarray(end, blockingEnd));
    // The second key of a move is its destination.
    const sources = keys.last === 2 ? [keys.first] : keyIndexes(blocking!, words);
    return sources.some((index) => valueBytes(store, database, words[index]!) !== 0);
  }
}

/** Returns a client's watched keys if they are all in its database, and only the log must check them. */
function watchedInLog({ watched, database }: Client): readonly WatchedKey[] | undefined {
  if (watched.hasLocal || watched.haveChanged()) return undefined;
  const { remote } = watched;
  return remote.every((key) => key.database === database) ? remote : undefined;
}

/** Narrows a filter to the first slot that it is asked about, which the watched keys must share. */
function oneSlotOf(slots: SlotFilter, watched: readonly WatchedKey[]): SlotFilter {
  let first: number | undefined;
  return {
    count: 0,
    has: (slot, command, bytes, start) => {
      if (first === undefined && watched.every(({ key }) => keySlot(key) === slot)) first = slot;
      return slot === first && slots.has(slot, command, bytes, start);
    },
  };
}

/** Returns true if a lower-case `request` is at offset `at`, in any letter case. */
function isAt(request: Uint8Array, bytes: Uint8Array, at: number): boolean {
  if (at + request.length > bytes.length) return false;
  for (let index = 0; index < request.length; index++) {
    const wanted = request[index]!;
    if ((bytes[at + index]! | (wanted >= LETTER_A ? CASE_BIT : 0)) !== wanted) return false;
  }
  return true;
}
