// Implements HSCAN and SSCAN in hash order. An element that exists throughout the scan is returned,
// regardless of other changes.

import type { Call } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import { Elements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { BufferedReplies } from "../store/slices/buffered-replies.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { openElements } from "./hash-value.ts";
import { isMeant, readCursor, readScanOptions, type ScanOptions } from "./scan-options.ts";

/**
 * The maximum number of elements that a call examines without yielding, and the approximate number
 * per step of a longer call.
 */
const FEW_ELEMENTS = 1000;
const STEP_ELEMENTS = 250;

/** Scans the collection at argument 1 from the cursor in argument 2, and writes the reply. */
export function scanElements(call: Call, kind: number): void {
  const { args, database, reply, store } = call;
  const start = store.walker.placeOf(readCursor(args, 2));
  const entry = database.peek(call.key(1));
  const { size } = openElements(store, database, call.key(1), kind);
  if (size === 0) {
    reply.array(2);
    reply.latin1("0");
    reply.array(0);
    return;
  }
  const asked = readScanOptions(args, 3, kind === KIND.hash ? "novalues" : undefined);
  // Redis returns a compact collection whole regardless of COUNT, and applications rely on that.
  const isCompact = database.encoding(entry) !== "hashtable";
  const options = isCompact ? { ...asked, count: size + 1 } : asked;
  const scan = new Scan(store, database, args.bytes(1), kind, start, options);
  if (Math.min(size, options.count) > FEW_ELEMENTS) {
    call.goOn(scan);
    return;
  }
  while (!scan.step());
  scan.replyHead(reply);
  scan.found.writeAll(reply);
}

class Scan implements LongWork {
  readonly found: BufferedReplies;
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #key: Uint8Array;
  readonly #kind: number;
  readonly #options: ScanOptions;
  #cursor: number;
  #seen = 0;

  constructor(
    store: EmbeddedStore,
    database: Database,
    key: Uint8Array,
    kind: number,
    start: number,
    options: ScanOptions,
  ) {
    this.found = new BufferedReplies(store.writers);
    this.#store = store;
    this.#database = database;
    this.#key = key;
    this.#kind = kind;
    this.#cursor = start;
    this.#options = options;
  }

  get heldBytes(): number {
    return this.found.bytes;
  }

  /** Examines some elements, and returns true if the call is complete. */
  step(): boolean {
    const key = this.#store.place(this.#key);
    const elements = new Elements(this.#store, this.#database.index, key);
    if (elements.kind !== this.#kind) {
      // Another client has removed the collection in the meantime.
      this.#cursor = 0;
      return true;
    }
    const { count, pattern, withoutValues } = this.#options;
    const enough = Math.min(count, this.#seen + STEP_ELEMENTS);
    do {
      const step = elements.step(this.#cursor, ({ bytes }, from, value, end) => {
        const name = bytes.subarray(from, value);
        if (!isMeant(pattern, () => name)) return;
        this.found.bulk(name);
        if (this.#kind !== KIND.set && !withoutValues) this.found.bulk(bytes.subarray(value, end));
      });
      this.#seen += step.count;
      this.#cursor = step.next;
    } while (this.#cursor !== 0 && this.#seen < enough);
    return this.#cursor === 0 || this.#seen >= count;
  }

  replyHead(reply: Pick<LongReply, "array" | "latin1">): void {
    reply.array(2);
    reply.latin1(String(this.#store.walker.cursor(this.#cursor)));
    reply.array(this.found.count);
  }

  *steps(reply: LongReply): Steps {
    while (!this.step()) {
      reply.checkLimit(this.found.bytes);
      yield;
    }
    yield* this.found.writeTo(reply, () => this.replyHead(reply));
  }
}
