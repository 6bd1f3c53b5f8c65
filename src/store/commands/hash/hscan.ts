// HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]

import { fromLatin1 } from "../../../base/latin1.ts";
import { KIND } from "../../kernel/kernel-types.ts";
import type { HashObject } from "../../objects/hash.ts";
import { BufferedReplies } from "../../slices/buffered-replies.ts";
import type { LongReply, Steps } from "../../slices/steps.ts";
import { type Command, ONE_KEY } from "../command.ts";
import { scanElements } from "../element-scan.ts";
import { findHash, replyValue } from "../hash-value.ts";
import { isMeant, readCursor, readScanOptions, type ScanOptions } from "../scan-options.ts";
import { CapturedHash } from "./long-hash.ts";
import { FEW_FIELDS, STEP_FIELDS } from "./told.ts";

export const hscan: Command = {
  name: "hscan",
  arity: -3,
  syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: true },
  cursor: 2,
  group: "hash",
  since: "2.8.0",
  complexity: "O(1) for each call, O(N) for all calls of a walk through N fields",
  summary:
    "Iterates over a hash with a cursor. Returns every field that exists for the whole iteration.",
  run(call) {
    if (call.store.types !== undefined) {
      scanElements(call, KIND.hash);
      return;
    }
    const { args, reply, store } = call;
    const from = store.walker.placeOf(readCursor(args, 2));
    const hash = findHash(call);
    const options =
      hash === undefined
        ? { count: 0, pattern: undefined, withoutValues: false }
        : readScanOptions(args, 3, "novalues");
    const { first, last } = placesAt(hash, from, options.count);
    if (last - first >= FEW_FIELDS) {
      call.goOn(new LongScan(hash!, { first, last }, options, store.walker.cursor(first)));
      return;
    }
    const places: number[] = [];
    for (let place = last; place >= first; place--) {
      if (isMeant(options.pattern, () => fromLatin1(hash!.fieldAt(place)))) places.push(place);
    }
    reply.array(2);
    reply.latin1(String(store.walker.cursor(first)));
    reply.array(places.length * (options.withoutValues ? 1 : 2));
    for (const place of places) {
      reply.latin1(hash!.fieldAt(place));
      if (!options.withoutValues) replyValue(reply, hash!.valueAt(place));
    }
  },
};

/** Which fields are told, and whether with their values. */
type ToldFields = Pick<ScanOptions, "pattern" | "withoutValues">;

/** A call that tells many fields, in steps. */
class LongScan extends CapturedHash {
  readonly #places: { readonly first: number; readonly last: number };
  readonly #options: ToldFields;
  readonly #cursor: number;
  readonly #found = new BufferedReplies();

  constructor(
    hash: HashObject,
    places: { readonly first: number; readonly last: number },
    options: ToldFields,
    cursor: number,
  ) {
    super(hash);
    this.#places = places;
    this.#options = options;
    this.#cursor = cursor;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  protected *tell(reply: LongReply): Steps {
    const { first, last } = this.#places;
    const { pattern, withoutValues } = this.#options;
    for (let place = last; place >= first; place--) {
      const field = this.items.at(place * 2) as string;
      if (isMeant(pattern, () => fromLatin1(field))) {
        this.#found.latin1(field);
        if (!withoutValues) replyValue(this.#found, this.items.at(place * 2 + 1));
        reply.checkLimit(this.#found.bytes);
      }
      if (place % STEP_FIELDS === 0) yield;
    }
    yield* this.#found.writeTo(reply, (count) => {
      reply.array(2);
      reply.latin1(String(this.#cursor));
      reply.array(count);
    });
  }
}

/**
 * The places that a call tells: those before `from`, all for 0. `first` is where the next one goes
 * on. A small hash is told whole, so that its cursor is always 0.
 */
function placesAt(
  hash: HashObject | undefined,
  from: number,
  count: number,
): { first: number; last: number } {
  const size = hash?.size ?? 0;
  const end = from === 0 ? size : Math.min(from, size);
  if (hash === undefined || hash.encoding() === "listpack") return { first: 0, last: size - 1 };
  return { first: Math.max(0, end - count), last: end - 1 };
}
