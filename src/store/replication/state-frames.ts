// Reads the merge state of a ring's key as state frames (assembly/kernel/merge/state-format.ts).

import { STATE_AT, STATE_ELEMENT_AT, STATE_ELEMENT_FLAG } from "../../base/layouts/merge-states.ts";
import { decodeWrite, frameLength } from "../../link/frame.ts";
import type { Table } from "../table.ts";

/** The size above which a state is split into several frames. */
const MAX_STATE_BYTES = 16 * 1024 * 1024;
const LATEST = 2n ** 64n - 1n;

/** Selects the part of a state that is encoded. The header is always included. */
export interface StatePart {
  /** The names of the elements. By default, all elements are included. */
  readonly names?: Iterable<Uint8Array> | undefined;
  /** The oldest and the newest stamp of the elements. */
  readonly since?: bigint;
  readonly until?: bigint;
  readonly maxBytes?: number | undefined;
}

/**
 * Returns the state frames of a key, which can be applied in any order. Returns undefined if the
 * key has no merge state. Throws OutOfMemory.
 */
export function stateFrames(
  store: Table,
  database: number,
  key: Uint8Array,
  { names, since = 0n, until = LATEST, maxBytes = MAX_STATE_BYTES }: StatePart = {},
): Uint8Array[] | undefined {
  if (!store.hasRingKernel) return undefined;
  const { kernel } = store;
  const { pointer, length } = store.place(key);
  const count = kernel.encodeState(database, pointer, length, maxBytes);
  if (count < 0) return undefined;
  if (names === undefined) kernel.encodeStamped(0, count, since, until);
  for (const name of names ?? []) kernel.encodeNamed(store.place(name).pointer, name.length);
  const hasFailed = kernel.encodingFailed() !== 0;
  const frames = takeEncoded(store);
  if (hasFailed) throw store.outOfMemory();
  return splitFrames(frames);
}

/** Returns the number of elements and tombstones at a key, or -1 if it has no merge state. */
export function knownElements(store: Table, database: number, key: Uint8Array): number {
  const { pointer, length } = store.place(key);
  const count = store.kernel.encodeState(database, pointer, length, 0);
  store.kernel.encodedClear();
  return count;
}

/** Returns a copy of the frames that the kernel has encoded, and frees them there. */
export function takeEncoded({ kernel, memory }: Pick<Table, "kernel" | "memory">): Uint8Array {
  const start = kernel.encodedStart() >>> 0;
  const length = kernel.encodedLength() >>> 0;
  const frames = length === 0 ? NO_FRAMES : memory.bytes.slice(start, start + length);
  kernel.encodedClear();
  return frames;
}

const NO_FRAMES = new Uint8Array(0);

/** Returns a view of each of several consecutive frames. */
export function splitFrames(frames: Uint8Array): Uint8Array[] {
  const each: Uint8Array[] = [];
  for (let at = 0; at < frames.length; at += each.at(-1)!.length) {
    each.push(frames.subarray(at, at + frameLength(frames, at)));
  }
  return each;
}

/** Returns the names of the elements in a state frame that the kernel has accepted. */
export function namesIn(frame: Uint8Array): Uint8Array[] {
  const { value } = decodeWrite(frame);
  const data = new DataView(value.buffer, value.byteOffset, value.length);
  const names: Uint8Array[] = [];
  for (let at = STATE_AT.elements; at < value.length;) {
    const flags = value[at + STATE_ELEMENT_AT.flags]!;
    const name = at + STATE_ELEMENT_AT.name;
    const nameEnd = name + data.getUint32(at + STATE_ELEMENT_AT.nameLength, true);
    names.push(value.subarray(name, nameEnd));
    at =
      nameEnd +
      data.getUint32(at + STATE_ELEMENT_AT.valueLength, true) +
      (flags & STATE_ELEMENT_FLAG.hasExpiry ? 8 : 0);
    if (flags & STATE_ELEMENT_FLAG.hasExtra) at += 4 + data.getUint32(at, true);
  }
  return names;
}
