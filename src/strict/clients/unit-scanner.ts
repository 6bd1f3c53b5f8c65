/** Finds the units of a FramedRun in a client's input. */

import { requestWords } from "../../codec/resp-lengths.ts";
import type { Client } from "../../engine/client.ts";
import { repliesEnd } from "../../engine/encoded-replies.ts";
import { allowsTransactions } from "../../engine/permissions/fast-rules.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { EXEC, MULTI, type Unit } from "./framed-run.ts";
import { valueBytes } from "./pipeline-window.ts";
import type { RequestScanner, SlotFilter } from "./request-scanner.ts";

/** More commands between two transactions form a proposal of their own, which can be divided. */
const MAX_PLAIN_COMMANDS = 16;
/** No further unit is added to a run of this size. */
const FULL_BYTES = 64 * 1024;
/** The most input that scanReads() examines. It is scanned again after each write. */
const READS_BYTES = 8 * 1024;
const [LETTER_A, CASE_BIT] = [97, 32];

export interface UnitLimits {
  readonly maxBulkBytes: number;
  readonly maxRequestBytes: number;
  readonly settledStore: EmbeddedStore | undefined;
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

  /** Returns the leading units from offset `from` on. */
  scan(session: Client, bytes: Uint8Array, from: number, slots: SlotFilter | undefined): Unit[] {
    const scanner = this.#scanner;
    const { maxBulkBytes, settledStore } = this.#limits;
    // Blocked clients get their turn between proposals, and later commands must not overtake them.
    const endsAtWrite = settledStore?.waits.isEmpty !== true;
    const units: Unit[] = [];
    let writes = false;
    for (let at = from; at < bytes.length && at - from < FULL_BYTES && !(writes && endsAtWrite); ) {
      if (isAt(MULTI, bytes, at)) {
        const start = at + MULTI.length;
        if (!this.#scansTransaction(session, bytes, start, slots)) break;
        units.push({ kind: "transaction", commands: scanner.count, start, end: scanner.end });
        at = scanner.end + EXEC.length;
      } else {
        scanner.scan(bytes, at, maxBulkBytes, session.fastRules, slots);
        const { count, end, blocking, blockingEnd } = scanner;
        // After a write the attempt is free. Otherwise a futile attempt would cost a round of the log.
        if (count === 0 && blocking && (writes || this.#hasData(session, bytes))) {
          units.push({ kind: "blocking", commands: 1, start: at, end: blockingEnd });
        }
        if (count === 0 || count > MAX_PLAIN_COMMANDS || scanner.runsLua) break;
        units.push({ kind: "plain", commands: count, start: at, end });
        at = end;
      }
      writes ||= scanner.writes;
    }
    return units;
  }

  /** Returns a unit for each of the leading reads from offset `from` on. */
  scanReads({ fastRules }: Client, bytes: Uint8Array, from: number): Unit[] {
    const scanner = this.#scanner;
    scanner.scan(bytes.subarray(0, from + READS_BYTES), from, this.#limits.maxBulkBytes, fastRules);
    const units: Unit[] = [];
    if (!scanner.areQueueable || scanner.runsLua) return units;
    for (let start = from; start < scanner.endOfReads; start = units.at(-1)!.end) {
      // A request that is not inline has the form of a reply.
      units.push({ kind: "plain", commands: 1, start, end: repliesEnd(bytes, start, 1) });
    }
    return units;
  }

  /** Scans the commands after a MULTI. Returns true if the transaction needs no dispatcher. */
  #scansTransaction(
    { fastRules, watched }: Client,
    bytes: Uint8Array,
    start: number,
    slots: SlotFilter | undefined,
  ): boolean {
    if (watched.size !== 0 || !allowsTransactions(fastRules)) return false;
    const scanner = this.#scanner;
    const { maxBulkBytes, maxRequestBytes } = this.#limits;
    scanner.scan(bytes, start, maxBulkBytes, fastRules, slots && oneSlotOf(slots));
    const { count, end, areQueueable, runsLua } = scanner;
    if (count === 0 || !areQueueable || runsLua) return false;
    return end - start <= maxRequestBytes && isAt(EXEC, bytes, end);
  }

  /** Returns true if the blocking command of the last scan pops from a key that this member has. */
  #hasData({ database }: Client, bytes: Uint8Array): boolean {
    const { blocking, end, blockingEnd } = this.#scanner;
    const { keys } = blocking!;
    const store = this.#limits.settledStore;
    if (typeof keys !== "object" || store === undefined) return false;
    // The second key of a move is its destination.
    const sources = requestWords(bytes.subarray(end, blockingEnd)).slice(1, keys.last < 0 ? -1 : 2);
    return sources.some((key) => valueBytes(store, database, key) !== 0);
  }
}

/** Narrows a filter to the first slot that it is asked about. */
function oneSlotOf(slots: SlotFilter): SlotFilter {
  let first: number | undefined;
  return {
    count: 0,
    has: (slot, command, bytes, start) => {
      first ??= slot;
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
