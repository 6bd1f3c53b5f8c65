// Decodes the elements of a collection from a snapshot record. Ring databases do not have these
// types. The layout is described in assembly/kernel/disk/elements.ts.

import { RingletError } from "../base/errors.ts";
import { FRAME_FLAG, type WriteFrame } from "../link/frame.ts";
import { KIND, TYPE_NAMES } from "../store/kernel/kernel-types.ts";
import { AUX_ELEMENTS, ELEMENT, ELEMENT_BYTES } from "../store/replication/element-frames.ts";

/**
 * A collection's elements in the order of a Redis reply: fields with values for a hash, and members
 * with scores for a sorted set. A stream has the names and values that the kernel stores.
 */
export interface CollectionElements {
  readonly type: (typeof TYPE_NAMES)[number];
  readonly items: readonly Uint8Array[];
  /** The hash fields that expire, with their expiry in ms since the epoch. */
  readonly expiring: readonly (readonly [field: Uint8Array, expiry: number])[];
}

const SCORE_BYTES = 8;

/** Decodes a complete collection. Throws RingletError BAD_FRAME if it is malformed. */
export function readElements(frame: Uint8Array, { flags, value }: WriteFrame): CollectionElements {
  const data = new DataView(value.buffer, value.byteOffset, value.length);
  const aux = new DataView(frame.buffer, frame.byteOffset).getUint16(6, true);
  check(aux === AUX_ELEMENTS.whole && (flags & FRAME_FLAG.object) !== 0 && value.length > 4);
  const kind = value[0]!;
  check(kind >= KIND.hash && kind <= KIND.stream);
  const items: Uint8Array[] = [];
  const expiring: [Uint8Array, number][] = [];
  let at = ELEMENT_BYTES.head;
  const take = (length: number): Uint8Array => {
    check(length <= value.length - at);
    at += length;
    return value.subarray(at - length, at);
  };
  while (at < value.length) {
    const start = at;
    if (kind === KIND.list) {
      check(take(ELEMENT_BYTES.run)[0] === ELEMENT.run);
      const count = data.getUint32(start + 17, true);
      check(
        data.getBigUint64(start + 9, true) - data.getBigUint64(start + 1, true) === BigInt(count),
      );
      for (let left = count; left > 0; left--) {
        take(4);
        items.push(take(data.getUint32(at - 4, true)));
      }
      continue;
    }
    const what = take(ELEMENT_BYTES.set)[0]!;
    check(what === ELEMENT.set || (what === ELEMENT.expiring && kind === KIND.hash));
    const nameBytes = data.getUint32(start + 1, true);
    const valueBytes = data.getUint32(start + 5, true);
    const name = take(nameBytes);
    items.push(name);
    const held = take(valueBytes);
    if (kind === KIND.hash || kind === KIND.stream) items.push(held);
    if (what === ELEMENT.expiring) {
      take(ELEMENT_BYTES.expiry);
      expiring.push([name, Number(data.getBigUint64(at - ELEMENT_BYTES.expiry, true))]);
    }
    if (kind !== KIND.zset) continue;
    check(valueBytes === SCORE_BYTES);
    items.push(scoreText(data.getFloat64(at - SCORE_BYTES, true)));
  }
  return { type: TYPE_NAMES[kind]!, items, expiring };
}

function scoreText(score: number): Uint8Array {
  check(!Number.isNaN(score));
  const text = Number.isFinite(score) ? String(score) : score > 0 ? "+inf" : "-inf";
  return new TextEncoder().encode(text);
}

function check(condition: boolean): asserts condition {
  if (condition) return;
  throw new RingletError("BAD_FRAME", "the elements of a collection are invalid");
}
