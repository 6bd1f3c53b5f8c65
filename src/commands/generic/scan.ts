// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]

import { latin1 } from "../../base/latin1.ts";
import { type Command, NO_KEYS } from "../../store/command.ts";
import type { Database, Entry } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { BufferedReplies } from "../../store/slices/buffered-replies.ts";
import type { LongReply, LongWork, Steps } from "../../store/slices/steps.ts";
import { readCursor, readScanOptions, type ScanOptions } from "../scan-options.ts";

export const scan: Command<"[bulk, bulk[]]"> = {
  name: "scan",
  arity: -2,
  shards: "cursor",
  syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
  flags: ["readonly"],
  keys: NO_KEYS,
  dynomite: { isPassedOn: true, countedAs: "scan" },
  group: "generic",
  since: "2.8.0",
  complexity: "O(1) for each call, O(N) for all calls of a walk through N keys",
  summary:
    "Iterates over the keys with a cursor. Returns every key that exists for the whole iteration.",
  ring: { overAll: true },
  pattern(args) {
    const glob = readScanOptions(args, 2, "type").pattern;
    return glob === undefined ? "*" : latin1(glob.pattern);
  },
  run(call) {
    const { args, database, reply, store } = call;
    const start = store.walker.placeOf(readCursor(args, 1));
    const options = readScanOptions(args, 2, "type");
    if (options.count > MANY) {
      call.goOn(new LongScan(store, database, start, options));
      return;
    }
    const { entries, next } = walk(database, start, options.count);
    const found = entries.filter((entry) => isWanted(database, entry, options));
    reply.array(2);
    reply.latin1(String(store.walker.cursor(next)));
    reply.array(found.length);
    for (const entry of found) database.replyKey(entry, reply);
  },
};

/** The base limit on steps through empty slots in one call. They take well under a millisecond. */
const MIN_STEPS = 1024;

/** The maximum number of keys that a call examines without yielding. */
const MANY = 1000;

/**
 * A SCAN with a large COUNT, run in steps. Keys that exist throughout are still always returned.
 */
class LongScan implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #start: number;
  readonly #options: ScanOptions;
  readonly #found = new BufferedReplies();

  constructor(store: EmbeddedStore, database: Database, start: number, options: ScanOptions) {
    this.#store = store;
    this.#database = database;
    this.#start = start;
    this.#options = options;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  *steps(reply: LongReply): Steps {
    const database = this.#database;
    const { count } = this.#options;
    let next = this.#start;
    let seen = 0;
    let steps = MIN_STEPS + 10 * count;
    do {
      const step = walk(database, next, Math.min(STEP_KEYS, count - seen));
      for (const entry of step.entries) {
        if (isWanted(database, entry, this.#options)) this.#found.bulk(database.keyView(entry));
      }
      reply.checkLimit(this.#found.bytes);
      seen += step.entries.length;
      steps -= STEP_KEYS;
      next = step.next;
      yield;
    } while (next !== 0 && seen < count && steps > 0);
    yield* this.#found.writeTo(reply, (found) => {
      reply.array(2);
      reply.latin1(String(this.#store.walker.cursor(next)));
      reply.array(found);
    });
  }
}

/** The approximate number of keys that one step of a long call examines. */
const STEP_KEYS = 100;

/** Scans from `start` until it has found `count` entries or reached the step limit. */
function walk(
  database: Database,
  start: number,
  count: number,
): { entries: Entry[]; next: number } {
  const entries: Entry[] = [];
  let next = start;
  for (let steps = MIN_STEPS + 10 * count; steps > 0 && entries.length < count; steps--) {
    const step = database.walk(next);
    for (const entry of step.entries) entries.push(entry);
    next = step.next;
    if (next === 0) break;
  }
  return { entries, next };
}

function isWanted(database: Database, entry: Entry, options: ScanOptions): boolean {
  if (options.type !== undefined && database.type(entry) !== options.type) return false;
  return options.pattern === undefined || database.keyMatches(entry, options.pattern);
}
