// Decodes the elements of a collection in a snapshot record. The layouts are described in
// assembly/kernel/disk/elements.ts and assembly/kernel/merge/state-format.ts.

import { RingletError } from "../base/errors.ts";
import { fromLatin1 } from "../base/latin1.ts";
import { ELEMENT_AT, LIST_RUN_AT } from "../base/layouts/collections.ts";
import { AUX, FRAME_AT } from "../base/layouts/frames.ts";
import { STATE_AT, STATE_ELEMENT_AT, STATE_ELEMENT_FLAG } from "../base/layouts/merge-states.ts";
import { FRAME_FLAG, type WriteFrame } from "../link/frame.ts";
import { moduleFormatOf } from "../rdb/module-values.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { ELEMENT, ELEMENT_BYTES } from "../store/replication/element-frames.ts";
import { typeOfKind } from "../store/types/registry.ts";

/**
 * A collection's elements in the order of a Redis reply: fields with values for a hash, and members
 * with scores for a sorted set. A stream has the names and values that the kernel stores.
 */
export interface CollectionElements {
  readonly type: string;
  readonly items: readonly Uint8Array[];
  /** The expiry of each hash field in ms since the epoch, or 0. */
  readonly expiries: readonly number[];
}

const SCORE_BYTES = 8;
const NOTHING = new Uint8Array(0);

/** An element as the kernel stores it. A score is an f64, and a list element has only a name. */
export interface PlainElement {
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  /** The expiry of a hash field in ms since the epoch, or 0. */
  readonly expiry: number;
}

/** Decodes a collection, or a part of one. Throws RingletError BAD_FRAME if it is malformed. */
export function readElements(frame: Uint8Array, write: WriteFrame): CollectionElements {
  const kind = write.value[0]!;
  const module = moduleFormatOf(kind);
  const items: Uint8Array[] = [];
  const expiries: number[] = [];
  for (const { name, value, expiry } of plainElements(frame, write)) {
    check(module?.isValid({ name, value }) ?? true);
    items.push(name);
    if (kind === KIND.hash || kind === KIND.stream) items.push(value);
    if (kind === KIND.hash) expiries.push(expiry);
    if (kind !== KIND.zset) continue;
    items.push(scoreText(new DataView(value.buffer, value.byteOffset).getFloat64(0, true)));
  }
  return { type: typeOfKind(kind)!.name, items, expiries };
}

/** Yields the elements of a collection, or of a part of one. Throws RingletError BAD_FRAME. */
export function* plainElements(
  frame: Uint8Array,
  { flags, value }: WriteFrame,
): Generator<PlainElement, void, void> {
  const data = new DataView(value.buffer, value.byteOffset, value.length);
  const aux = frame[FRAME_AT.aux];
  const kind = value[0]!;
  check(aux === AUX.whole || aux === AUX.changed);
  check((flags & FRAME_FLAG.object) !== 0 && value.length > ELEMENT_BYTES.head);
  check(kind !== KIND.string && typeOfKind(kind) !== undefined);
  let at: number = ELEMENT_BYTES.head;
  const take = (length: number): Uint8Array => {
    check(length <= value.length - at);
    at += length;
    return value.subarray(at - length, at);
  };
  while (at < value.length) {
    const start = at;
    if (kind === KIND.list) {
      check(take(ELEMENT_BYTES.run)[0] === ELEMENT.run);
      const count = data.getUint32(start + LIST_RUN_AT.count, true);
      check(
        data.getBigUint64(start + LIST_RUN_AT.to, true) -
          data.getBigUint64(start + LIST_RUN_AT.from, true) ===
          BigInt(count),
      );
      for (let left = count; left > 0; left--) {
        take(4);
        yield { name: take(data.getUint32(at - 4, true)), value: NOTHING, expiry: 0 };
      }
      continue;
    }
    const what = take(ELEMENT_BYTES.set)[0]!;
    check(what === ELEMENT.set || (what === ELEMENT.expiring && kind === KIND.hash));
    const name = take(data.getUint32(start + ELEMENT_AT.nameLength, true));
    const held = take(data.getUint32(start + ELEMENT_AT.valueLength, true));
    check(kind !== KIND.zset || held.length === SCORE_BYTES);
    let expiry = 0;
    if (what === ELEMENT.expiring) {
      take(ELEMENT_BYTES.expiry);
      expiry = Number(data.getBigUint64(at - ELEMENT_BYTES.expiry, true));
    }
    yield { name, value: held, expiry };
  }
}

/**
 * Yields the live elements of a merge state as plain ones. `isWanted` selects them by their offsets.
 * Throws RingletError BAD_FRAME.
 */
export function* liveElements(
  state: Uint8Array,
  isWanted?: (at: number) => boolean,
): Generator<PlainElement, void, void> {
  const data = new DataView(state.buffer, state.byteOffset, state.length);
  check(state.length >= STATE_AT.elements);
  let at: number = STATE_AT.elements;
  const take = (length: number): number => {
    check(length <= state.length - at);
    at += length;
    return at - length;
  };
  for (let left = data.getUint32(STATE_AT.count, true); left > 0; left--) {
    const start = take(STATE_ELEMENT_AT.name);
    const flags = state[start + STATE_ELEMENT_AT.flags]!;
    const name = state.subarray(
      take(data.getUint32(start + STATE_ELEMENT_AT.nameLength, true)),
      at,
    );
    const value = state.subarray(
      take(data.getUint32(start + STATE_ELEMENT_AT.valueLength, true)),
      at,
    );
    const hasExpiry = (flags & STATE_ELEMENT_FLAG.hasExpiry) !== 0;
    const expiry = hasExpiry ? Number(data.getBigUint64(take(ELEMENT_BYTES.expiry), true)) : 0;
    if (flags & STATE_ELEMENT_FLAG.hasExtra) take(data.getUint32(take(4), true));
    if (state[start + STATE_ELEMENT_AT.isLive] === 0 || isWanted?.(start) === false) continue;
    check(state[0] !== KIND.zset || value.length === SCORE_BYTES);
    // The name of a list element is its place.
    yield state[0] === KIND.list
      ? { name: value, value: NOTHING, expiry }
      : { name, value, expiry };
  }
  check(at === state.length);
}

function scoreText(score: number): Uint8Array {
  check(!Number.isNaN(score));
  const text = Number.isFinite(score) ? String(score) : score > 0 ? "+inf" : "-inf";
  return fromLatin1(text);
}

function check(condition: boolean): asserts condition {
  if (condition) return;
  throw new RingletError("BAD_FRAME", "the elements of a collection are invalid");
}
