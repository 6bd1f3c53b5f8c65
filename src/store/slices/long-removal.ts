// Prepares the removal of very many elements from a ring's collection. The command only selects the
// elements and stamps the key (assembly/kernel/types/long-removal.ts). Their tombstones are then encoded
// in steps, as state frames that every replica can merge one at a time.

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { REMOVAL_MODE, SELECTION } from "../../base/layouts/collections.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, view } from "../../link/frame.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { KIND } from "../kernel/kernel-types.ts";
import { stateFrames, takeEncoded } from "../replication/state-frames.ts";
import type { Computation } from "./computation.ts";
import { HeldElements, TELL, tellSome } from "./held-elements.ts";

interface RemovalExports {
  setRemovalMode(mode: number): number;
  isSlicedPop(count: number): number;
  selectCopy(targetDatabase: number): number;
  defersPop(rank: number, count: number, keyIndex: number, what: number): number;
  encodeRemoval(
    first: number,
    count: number,
    done: number,
    stamp: bigint,
    node: number,
    match: number,
    matchLength: number,
  ): number;
  encodedTombstones(): number;
}

export const removalKernelOf = ({ kernel }: EmbeddedStore): RemovalExports =>
  kernel as unknown as RemovalExports;

/** The commands that can be long writes: removals, and the copy of a large Bloom filter. */
const LONG_WRITES: ReadonlySet<string> = new Set([
  "copy",
  ...["ltrim", "lrem", "lpop", "rpop", "lmpop", "blmpop", "spop", "xadd", "xtrim"],
  ...["zremrangebyrank", "zremrangebyscore", "zremrangebylex"],
  ...["zpopmin", "zpopmax", "zmpop", "bzmpop"],
]);

/** The elements that a command has selected. */
export interface Selection {
  readonly count: number;
  /** The first rank. The ranks wrap around at the end of the collection. */
  readonly first: number;
  /** For a pop: the position of its key among the command's keys. */
  readonly keyPosition: number;
  /** The TELL flags of a pop's reply, or the target database of a copy. */
  readonly what: number;
}

/** The result of a command that was not run, because it changes too much data for a single step. */
export const DECLINED = Symbol("declined");

/** Runs the command `name`, unless it is a long write. */
export function unlessLongWrite<T>(
  store: EmbeddedStore,
  name: string,
  run: () => T,
): T | typeof DECLINED {
  if (!LONG_WRITES.has(name) || !store.ordersWrites) return run();
  const { result, selection } = withMode(store, REMOVAL_MODE.decline, run);
  return selection === undefined ? result : DECLINED;
}

/** Runs a command. A long removal leaves its elements in place, and a long pop omits them from its reply. */
export const deferringWrite = <T>(store: EmbeddedStore, run: () => T) =>
  withMode(store, REMOVAL_MODE.defer, run);

function withMode<T>(
  store: EmbeddedStore,
  mode: number,
  run: () => T,
): { result: T; selection: Selection | undefined } {
  const kernel = removalKernelOf(store);
  const at = kernel.setRemovalMode(mode) >>> 2;
  try {
    const result = run();
    const { words } = store.memory;
    const count = words[at + SELECTION.count]!;
    if (count === 0) return { result, selection: undefined };
    const first = words[at + SELECTION.first]!;
    const keyPosition = words[at + SELECTION.keyPosition]!;
    const what = words[at + SELECTION.what]!;
    return { result, selection: { count, first, keyPosition, what } };
  } finally {
    kernel.setRemovalMode(REMOVAL_MODE.atOnce);
  }
}

export interface SelectedElements extends Selection {
  readonly database: number;
  readonly key: Uint8Array;
  /** For LREM: only the selected elements with this value are removed. */
  readonly match: Uint8Array | undefined;
}

/** Encodes a long write. It must be created in the same step as the selection, and be released. */
export interface SliceEncoder {
  /** The state frames, which all have the stamp of the command. */
  readonly frames: Uint8Array[];
  /** The rest of a pop's reply. */
  readonly popped?: readonly Uint8Array[];
  /** True if steps() has ended early. The frames must be discarded, and the command must run again. */
  readonly isAbandoned?: boolean;
  /** Fills `frames` and `popped`. Throws OutOfMemory. */
  steps(): Computation<void>;
  trimRange?(): Uint8Array | undefined;
  release(): void;
}

export class RemovalEncoder implements SliceEncoder {
  readonly frames: Uint8Array[] = [];
  readonly popped: Uint8Array[] = [];
  readonly #store: EmbeddedStore;
  readonly #selected: SelectedElements;
  /** A state frame without elements. It ends with their number. */
  readonly #header: Uint8Array;
  readonly #version: bigint;
  #held: HeldElements;

  constructor(store: EmbeddedStore, selected: SelectedElements) {
    this.#store = store;
    this.#selected = selected;
    this.#header = stateFrames(store, selected.database, selected.key, { names: [] })![0]!;
    this.#version = this.#currentVersion();
    this.#held = this.#hold();
  }

  *steps(): Computation<void> {
    const { count, what } = this.#selected;
    for (let done = 0; done < count; yield) done = this.#encodeTombstones(done);
    if (what === 0) return;
    for (let done = 0; done < count; yield) done += this.#encodePopped(done);
  }

  /**
   * Describes the trim of a stream for slicesOfTrim(), in the step of the selection. Returns undefined
   * for other types. Throws OutOfMemory.
   */
  trimRange(): Uint8Array | undefined {
    const { database, key, first, count } = this.#selected;
    const elements = new Elements(this.#store, database, this.#store.place(key));
    if (elements.kind !== KIND.stream) return undefined;
    const start = elements.at(first).name;
    // The lowest name after an ID is that ID followed by a zero byte.
    const end = concat([elements.at(first + count - 1).name, Uint8Array.of(0)]);
    return new FieldWriter().bytes(this.#header).bytes(start).bytes(end).done();
  }

  release(): void {
    this.#held.release();
  }

  #encodeTombstones(done: number): number {
    const store = this.#store;
    const kernel = removalKernelOf(store);
    const { first, count, match } = this.#selected;
    const { stamp, node } = decodeWrite(this.#header);
    const value = this.#open(match);
    const next = kernel.encodeRemoval(first, count, done, stamp, node, value, match?.length ?? 0);
    const frame = takeSlice(store, this.#header);
    if (frame !== undefined) this.frames.push(frame);
    return next;
  }

  #encodePopped(done: number): number {
    const { first, count, what } = this.#selected;
    const { size } = this.#held;
    const output = { encoded: (part: Uint8Array) => this.popped.push(part) };
    const left = count - done;
    this.#open();
    if (what & TELL.backwards) return tellSome(this.#store, output, size - 1 - done, left, what);
    const rank = (first + done) % size;
    return tellSome(this.#store, output, rank, Math.min(left, size - rank), what);
  }

  /** Opens the collection as the command saw it. Returns the address of `value`, or 0 without one. */
  #open(value?: Uint8Array): number {
    if (this.#held.isLost) {
      if (this.#currentVersion() !== this.#version) throw this.#store.outOfMemory();
      this.#held = this.#hold();
    }
    if (value !== undefined) return this.#held.openWith(value);
    this.#held.open();
    return 0;
  }

  #hold(): HeldElements {
    const { database, key } = this.#selected;
    new Elements(this.#store, database, this.#store.place(key));
    return HeldElements.hold(this.#store)!;
  }

  #currentVersion(): bigint {
    const { pointer, length } = this.#store.place(this.#selected.key);
    return this.#store.kernel.keyVersion(this.#selected.database, pointer, length, 0);
  }
}

/** Encodes the tombstones for a trimRange(). Nothing else may use the table meanwhile. Throws OutOfMemory. */
export function* slicesOfTrim(store: EmbeddedStore, range: Uint8Array): Generator<Uint8Array> {
  const reader = new FieldReader(range);
  const header = reader.bytes();
  const { database, key, stamp, node } = decodeWrite(header);
  if (new Elements(store, database, store.place(key)).kind !== KIND.stream) return;
  const rankOf = (name: Uint8Array) =>
    store.types.streamRank(store.place(name).pointer, name.length);
  const first = rankOf(reader.bytes());
  const count = rankOf(reader.bytes()) - first;
  for (let done = 0; done < count;) {
    done = removalKernelOf(store).encodeRemoval(first, count, done, stamp, node, 0, 0);
    yield takeSlice(store, header)!;
  }
}

/** Returns a state frame with the tombstones of the last encodeRemoval(), unless there are none. */
function takeSlice(store: EmbeddedStore, header: Uint8Array): Uint8Array | undefined {
  const hasFailed = store.kernel.encodingFailed() !== 0;
  const tombstones = takeEncoded(store);
  if (hasFailed) throw store.outOfMemory();
  if (tombstones.length === 0) return undefined;
  const frame = concat([header, tombstones]);
  view(frame).setUint32(0, frame.length, true);
  view(frame).setUint32(header.length - 4, removalKernelOf(store).encodedTombstones(), true);
  return frame;
}
