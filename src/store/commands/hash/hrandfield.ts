// HRANDFIELD key [count [WITHVALUES]]

import { KIND } from "../../kernel/kernel-types.ts";
import type { HashObject } from "../../objects/hash.ts";
import { BufferedReplies } from "../../slices/buffered-replies.ts";
import type { LongReply, Steps } from "../../slices/steps.ts";
import { type Call, type Command, ONE_KEY } from "../command.ts";
import { draw, drawnOf } from "../draw.ts";
import { findHash, replyValue } from "../hash-value.ts";
import { readWanted, replyRandom } from "../random-elements.ts";
import { CapturedHash } from "./long-hash.ts";
import { FEW_FIELDS, STEP_FIELDS } from "./told.ts";

export const hrandfield: Command = {
  name: "hrandfield",
  arity: -2,
  syntax: "key [count [WITHVALUES]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "hash",
  since: "6.2.0",
  complexity: "O(N), N being the number of fields that are answered",
  summary: "Returns random fields of a hash.",
  run(call) {
    if (call.store.types !== undefined) replyRandom(call, KIND.hash);
    else if (call.args.length === 2) replyOne(call);
    else replySeveral(call);
  },
};

function replyOne(call: Call): void {
  const hash = findHash(call);
  if (hash === undefined) call.reply.null();
  else call.reply.latin1(hash.fieldAt(call.store.randomBelow(hash.size)));
}

function replySeveral(call: Call): void {
  const { reply, store } = call;
  const { count, withValues } = readWanted(call, "withvalues");
  const hash = findHash(call);
  const size = hash?.size ?? 0;
  const length = drawnOf(size, count);
  const places = draw(size, length, count < 0, (bound) => store.randomBelow(bound));
  if (length > FEW_FIELDS) {
    call.goOn(new RandomFields(hash!, places, length, withValues));
    return;
  }
  if (withValues) reply.pairs(length);
  else reply.array(length);
  for (const place of places) {
    if (withValues) reply.pair();
    reply.latin1(hash!.fieldAt(place));
    if (withValues) replyValue(reply, hash!.valueAt(place));
  }
}

/** The reply where many fields are answered, in steps. */
class RandomFields extends CapturedHash {
  readonly #places: Iterable<number>;
  readonly #length: number;
  readonly #withValues: boolean;
  readonly #found = new BufferedReplies();

  constructor(hash: HashObject, places: Iterable<number>, length: number, withValues: boolean) {
    super(hash);
    this.#places = places;
    this.#length = length;
    this.#withValues = withValues;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  protected *tell(reply: LongReply): Steps {
    const found = this.#found;
    const { items } = this;
    let count = 0;
    for (const place of this.#places) {
      if (this.#withValues && reply.protocol === 3) found.raw(PAIR);
      found.latin1(items.at(place * 2) as string);
      if (this.#withValues) replyValue(found, items.at(place * 2 + 1));
      reply.checkLimit(found.bytes);
      if (++count % STEP_FIELDS === 0) yield;
    }
    yield* found.writeTo(reply, () => {
      if (this.#withValues) reply.pairs(this.#length);
      else reply.array(this.#length);
    });
  }
}

/** The header of a field with its value in RESP 3. */
const PAIR = new TextEncoder().encode("*2\r\n");
