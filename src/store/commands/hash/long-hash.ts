// Replies that tell all of a hash. Where there is much of it, they are made in steps, of the hash
// as it was when the command came.

import type { HashObject, HashValue } from "../../objects/hash.ts";
import type { Capture } from "../../slices/capture.ts";
import type { LongReply, LongWork, Steps } from "../../slices/steps.ts";
import type { Call } from "../command.ts";
import { findHash, replyValue } from "../hash-value.ts";
import { tellElements } from "../tell-elements.ts";
import { FEW_FIELDS, STEP_FIELDS, type Told } from "./told.ts";

/** Replies all fields of the hash at the key that argument 1 is, their values, or both. */
export function replyAll(call: Call, told: Told): void {
  if (call.store.types !== undefined) {
    tellElements(call);
    return;
  }
  const { reply } = call;
  const hash = findHash(call);
  const size = hash?.size ?? 0;
  if (size > FEW_FIELDS) {
    call.goOn(new AllFields(hash!, told));
    return;
  }
  if (told === "pairs") reply.map(size);
  else reply.array(size);
  for (let place = 0; place < size; place++) {
    if (told !== "values") reply.latin1(hash!.fieldAt(place));
    if (told !== "fields") replyValue(reply, hash!.valueAt(place));
  }
}

/** Work on the fields of a hash as it is when this is made. */
export abstract class CapturedHash implements LongWork {
  protected readonly items: Capture<HashValue>;
  readonly #hash: HashObject;

  constructor(hash: HashObject) {
    this.#hash = hash;
    this.items = hash.capture();
  }

  get isPressed(): boolean {
    return this.items.isPressed;
  }

  /** Fields that there were. */
  protected get size(): number {
    return this.items.size / 2;
  }

  *steps(reply: LongReply): Steps {
    try {
      yield* this.tell(reply);
    } finally {
      this.#hash.release(this.items);
    }
  }

  protected abstract tell(reply: LongReply): Steps;
}

class AllFields extends CapturedHash {
  readonly #told: Told;

  constructor(hash: HashObject, told: Told) {
    super(hash);
    this.#told = told;
  }

  protected *tell(reply: LongReply): Steps {
    const { items, size } = this;
    const told = this.#told;
    const first = told === "values" ? 1 : 0;
    const step = told === "pairs" ? 1 : 2;
    let bytes = HEADER_BYTES;
    for (let at = first; at < items.size; at += step) {
      bytes += bulkBytes(items.at(at).length);
      if (at % COUNTED_ITEMS < step) yield;
    }
    reply.expect(bytes);
    if (told === "pairs") reply.map(size);
    else reply.array(size);
    for (let at = first; at < items.size; at += step) {
      replyValue(reply, items.at(at));
      if (at % (STEP_FIELDS * 2) >= step) continue;
      items.needOnlyFrom(at + 1);
      yield;
    }
  }
}

/** Items whose lengths one step counts. */
const COUNTED_ITEMS = 5000;
/** Most bytes of the line that says how many there are. */
const HEADER_BYTES = 16;

/** Bytes of a bulk string with so many bytes. */
function bulkBytes(length: number): number {
  return 5 + String(length).length + length;
}
