/** Finds the units of a FramedRun in a client's input. */

import { keySlot } from "../../base/key-slot.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { requestWords } from "../../codec/resp-lengths.ts";
import type { Client, KeyTracker } from "../../engine/client.ts";
import { valueBytes } from "../../engine/command-costs.ts";
import { allowsTransactions } from "../../engine/permissions/fast-rules.ts";
import type { WatchedKey } from "../../engine/transaction.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { EncodedRequest } from "./encoded-request.ts";
import type { Unit } from "./framed-run.ts";
import { EXEC, endOfRequest, MULTI, selectAt } from "./framing-requests.ts";
import { type RequestScanner, type SlotFilter, scanModeOf } from "./request-scanner.ts";

/** More consecutive reads before the first write form a proposal of their own, which runs in slices. */
const MAX_PLAIN_READS = 16;
/** No further unit is added to a run of this size. */
const FULL_BYTES = 64 * 1024;
/** The most input that scanTracked() examines. The part after the run is scanned again. */
const TRACKED_BYTES = 8 * 1024;
/** The commands that write their key in another database. */
const BETWEEN_DATABASES: ReadonlySet<string> = new Set(["copy", "move"]);
/** A longer key is assumed to have blocked clients, because its lookup would need memory. */
const MAX_CHECKED_KEY_BYTES = 1024;

export interface UnitLimits {
  readonly maxBulkBytes: number;
  readonly maxRequestBytes: number;
  readonly maxProposalBytes: number;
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
  /** Whether the unit that was scanned last changes data. */
  #changesData = false;

  constructor(scanner: RequestScanner, limits: UnitLimits) {
    this.#scanner = scanner;
    this.#limits = limits;
  }

  /** Returns true if the last scan of `bytes` has stopped at MULTI, SELECT or a blocking command. */
  isAtUnit(bytes: Uint8Array): boolean {
    const { blocking, end } = this.#scanner;
    if (blocking !== undefined) return true;
    if (end === bytes.length) return false;
    return endOfRequest(MULTI, bytes, end) >= 0 || selectAt(bytes, end) !== undefined;
  }

  /**
   * Returns the leading units from offset `from` on. A transaction after WATCH is the only unit. The
   * units use several databases only if they write, because reads alone need no log entry.
   */
  scan(session: Client, bytes: Uint8Array, from: number, slots: SlotFilter | undefined): Unit[] {
    const { maxProposalBytes } = this.#limits;
    const fullAt = from + Math.min(FULL_BYTES, maxProposalBytes);
    const head = bytes.length <= fullAt ? bytes : bytes.subarray(0, fullAt);
    const units: Unit[] = [];
    let { database } = session;
    let writes = false;
    let hasCommands = false;
    for (let at = from; at < head.length;) {
      this.#changesData = false;
      const start = endOfRequest(MULTI, bytes, at);
      const unit: Unit | undefined =
        start >= 0
          ? this.#transactionAt(session, bytes, start, database, slots)
          : (selectUnitAt(session, bytes, at) ??
            this.#commandsAt(session, head, at, database, slots, writes));
      if (unit === undefined) break;
      if (units.length !== 0 && (unit.watched || unit.inputEnd - from > maxProposalBytes)) break;
      writes ||= this.#changesData;
      if (!writes && (unit.parts !== undefined || (unit.kind === "select" && hasCommands))) break;
      units.push(unit);
      hasCommands ||= unit.commands !== 0;
      ({ database, inputEnd: at } = unit);
      if (unit.watched !== undefined || unit.kind === "blocking") break;
      if (this.#changesData && at < head.length && this.#mayUnblock(unit, bytes)) break;
    }
    return hasCommands ? units : [];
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
      units.push(unitOf("plain", 1, session.database, start, request.end));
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

  /** Like #endsAtWrite, but returns false if no client is blocked on a key that the unit writes. */
  #mayUnblock(unit: Unit, bytes: Uint8Array): boolean {
    if (!this.#endsAtWrite) return false;
    const waits = this.#limits.settledStore?.waits;
    if (waits === undefined) return true;
    const scanner = this.#scanner;
    return (unit.parts ?? [unit]).some(({ database, start, end }) => {
      scanner.rescan(bytes.subarray(start, end));
      if (scanner.hasInline || scanner.runsLua) return true;
      const isAwaited = (key: string) =>
        key.length > MAX_CHECKED_KEY_BYTES || waits.has(database, fromLatin1(key));
      let at = start;
      return scanner.listCommands().some(({ facts, writes }) => {
        const request = new EncodedRequest(bytes, at);
        at = request.end;
        if (!writes) return false;
        const keys = request.keysOf(facts);
        return keys.length === 0 || BETWEEN_DATABASES.has(facts.name) || keys.some(isAwaited);
      });
    });
  }

  /** Returns the plain commands or the blocking command at `start`. `writes` is that of the run. */
  #commandsAt(
    session: Client,
    bytes: Uint8Array,
    start: number,
    database: number,
    slots: SlotFilter | undefined,
    writes: boolean,
  ): Unit | undefined {
    const scanner = this.#scanner;
    scanner.scan(bytes, start, this.#limits.maxBulkBytes, session, slots, scanModeOf(session));
    const { count, end, blocking, blockingEnd, changesData } = scanner;
    this.#changesData = changesData;
    if (count > MAX_PLAIN_READS && !writes && !changesData) return undefined;
    if (count !== 0) return unitOf("plain", count, database, start, end);
    // After a write the attempt is free. Otherwise a futile attempt would cost a round of the log.
    const isWorthwhile = blocking && (writes || this.#hasData(database, bytes));
    return isWorthwhile ? unitOf("blocking", 1, database, start, blockingEnd) : undefined;
  }

  /** Returns the transaction whose commands begin at `start`, unless it needs the dispatcher. */
  #transactionAt(
    session: Client,
    bytes: Uint8Array,
    start: number,
    firstDatabase: number,
    slots: SlotFilter | undefined,
  ): Unit | undefined {
    const isWatching = session.watched.size !== 0;
    const watched = isWatching ? watchedInLog(session) : undefined;
    if ((isWatching && !watched) || !allowsTransactions(session.fastRules)) return undefined;
    const scanner = this.#scanner;
    const { maxBulkBytes, maxRequestBytes } = this.#limits;
    const filter = slots && oneSlotOf(slots, watched ?? []);
    let parts: Unit[] | undefined;
    let database = firstDatabase;
    let commands = 0;
    for (let at = start; ;) {
      scanner.scan(bytes, at, maxBulkBytes, session, filter, "atomic");
      const { count, end } = scanner;
      if (!scanner.areQueueable || end - start > maxRequestBytes) return undefined;
      // After WATCH, each command is encoded by itself, which requires an array.
      if (isWatching && scanner.hasInline) return undefined;
      this.#changesData ||= scanner.changesData;
      commands += count;
      const inputEnd = endOfRequest(EXEC, bytes, end);
      if (inputEnd < 0) parts ??= [];
      if (count !== 0) parts?.push(unitOf("plain", count, database, at, end));
      if (inputEnd >= 0) {
        if (commands === 0) return undefined;
        return { kind: "transaction", commands, database, start, end, inputEnd, parts, watched };
      }
      const select = isWatching ? undefined : selectUnitAt(session, bytes, end);
      if (select === undefined) return undefined;
      parts!.push(select);
      ({ database, inputEnd: at } = select);
    }
  }

  /** Returns true if the blocking command of the last scan pops from a key that this member has. */
  #hasData(database: number, bytes: Uint8Array): boolean {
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

/** All units get the same fields, which V8 needs for fast access. */
const unitOf = (
  kind: Unit["kind"],
  commands: number,
  database: number,
  start: number,
  end: number,
  inputEnd = end,
): Unit => ({
  kind,
  commands,
  database,
  start,
  end,
  inputEnd,
  parts: undefined,
  watched: undefined,
});

/** Returns the SELECT at offset `at`, unless it needs the dispatcher. */
function selectUnitAt(session: Client, bytes: Uint8Array, at: number): Unit | undefined {
  const select = selectAt(bytes, at);
  if (select === undefined || session.maySelectInRun?.(select.database) !== true) return undefined;
  return unitOf("select", 0, select.database, at, at, select.end);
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
