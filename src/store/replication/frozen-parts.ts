// Encodes a collection as several frames that all show it at one moment, while clients change it.

import { ByteWriter } from "../../base/byte-writer.ts";
import {
  COLLECTION,
  ELEMENT_AT,
  ELEMENT_BYTES,
  ELEMENTS_AT,
} from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { STATE_AT } from "../../base/layouts/merge-states.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, encodeWrite, FRAME_FLAG } from "../../link/frame.ts";
import { headerIn } from "../bloom/filter-reader.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { KIND } from "../kernel/kernel-types.ts";
import { peekRecord, stampOfRecord } from "../records.ts";
import { HeldElements } from "../slices/held-elements.ts";
import { encodeElements, isLargeFilter } from "./filter-frames.ts";
import { nodeOf, timeOf } from "./stamp.ts";
import { stateFrames } from "./state-frames.ts";

/** The size of a part, unless a single element is larger. */
export const PART_BYTES = 256 * 1024;
const PAGE_BYTES = 65536;

/** Returns true if the live elements of a key are too large for one frame. */
export function needsParts(store: EmbeddedStore, database: number, key: Uint8Array): boolean {
  const table = store.databases[database]!;
  const entry = peekRecord(store, database, store.place(key));
  const bytes = entry !== 0 && table.isObject(entry) ? table.objectBytes(entry) : 0;
  return bytes > PART_BYTES || (bytes > 0 && isLargeFilter(store, database, key));
}

/**
 * The live elements of a collection at the moment of freeze(). It must be released.
 *
 * The parts are state frames, or plain frames of which only the first creates the key. The header of
 * a Bloom filter is in the last plain part, so that no receiver answers from some of the blocks.
 */
export class FrozenParts {
  /** A frame without elements, with which each part starts. */
  readonly head: Uint8Array;
  /** True if parts() has ended early, because the kernel needed the memory of the old elements. */
  isLost = false;
  readonly #store: EmbeddedStore;
  readonly #asState: boolean;
  readonly #size: number;
  readonly #held: HeldElements | undefined;
  readonly #openKey: () => void;
  readonly #filterHeader: Uint8Array | undefined;

  private constructor(
    store: EmbeddedStore,
    database: number,
    key: Uint8Array,
    head: Uint8Array,
    asState: boolean,
  ) {
    const table = store.databases[database]!;
    const open = () => new Elements(store, database, store.place(key));
    const entry = table.peek(store.place(key));
    const bytes = entry === 0 ? 0 : table.objectBytes(entry);
    const elements = open();
    this.head = head;
    this.#store = store;
    this.#asState = asState;
    this.#size = elements.size;
    this.#openKey = open;
    this.#filterHeader = !asState && elements.kind === FILTER.kind ? headerIn(elements) : undefined;
    this.#held = elements.size === 0 ? undefined : HeldElements.hold(store, bytes);
  }

  /** Returns undefined unless the key holds a collection, which may be empty in a merge state. */
  static freeze(
    store: EmbeddedStore,
    database: number,
    key: Uint8Array,
    asState: boolean,
  ): FrozenParts | undefined {
    // Opening the key removes what has expired.
    const { kind } = new Elements(store, database, store.place(key));
    if (kind === KIND.string || (kind === 0 && !asState)) return undefined;
    const head = asState
      ? stateFrames(store, database, key, { names: [] })?.[0]
      : plainHead(store, database, key, kind);
    return head && new FrozenParts(store, database, key, head, asState);
  }

  /** False if no client may run between two parts, as with a collection of a few long elements. */
  get isHeld(): boolean {
    return this.#held !== undefined;
  }

  /** Yields at least one frame. The caller must then check `isLost`. Throws OutOfMemory. */
  *parts(): Generator<Uint8Array, void, void> {
    if (this.#size === 0) yield this.head;
    const header = this.#filterHeader;
    const valueAt = this.head.length - (this.#asState ? STATE_AT.elements : ELEMENT_BYTES.head);
    let aux: number = AUX.whole;
    const plain = (frame: Uint8Array, isLast: boolean) => {
      setU32(frame, 0, frame.length);
      frame[FRAME_AT.aux] = aux;
      frame[valueAt + ELEMENTS_AT.hasMore] = isLast ? 0 : 1;
      aux = AUX.changed;
      return frame;
    };
    for (let rank = 0; rank < this.#size;) {
      if (this.#held === undefined) this.#openKey();
      this.isLost = this.#held?.open() === false;
      if (this.isLost) return;
      const { frame, count } = this.#encode(rank);
      rank += count;
      if (this.#asState) {
        setU32(frame, valueAt + STATE_AT.count, count);
        yield frame;
      } else if (header === undefined) yield plain(frame, rank === this.#size);
      else {
        const blocks = withoutHeader(frame, this.head.length);
        if (blocks.length > this.head.length) yield plain(blocks, false);
      }
    }
    if (header === undefined) return;
    const value = encodeElements(new ByteWriter(), [{ name: new Uint8Array(0), value: header }]);
    yield plain(encodeWrite({ ...decodeWrite(this.head), value }), true);
  }

  release(): void {
    this.#held?.release();
  }

  #encode(rank: number): { frame: Uint8Array; count: number } {
    const { kernel, types, memory } = this.#store;
    for (let room = PART_BYTES; ;) {
      const pages = Math.ceil(room / PAGE_BYTES);
      const area = kernel.takePages(pages, 1) >>> 0;
      if (area === 0) throw this.#store.outOfMemory();
      try {
        const count = types.collectionPart(rank, Number(this.#asState), area, room);
        room = types.collectionPartBytes() >>> 0;
        if (count === 0) continue;
        const frame = concat([this.head, memory.bytes.subarray(area, area + room)]);
        setU32(frame, 0, frame.length);
        return { frame, count };
      } finally {
        kernel.freePages(area, pages);
      }
    }
  }
}

function plainHead(store: EmbeddedStore, database: number, key: Uint8Array, kind: number) {
  const table = store.databases[database]!;
  const entry = table.peek(store.place(key));
  const written = stampOfRecord(store, entry);
  const value = new Uint8Array(ELEMENT_BYTES.head);
  value[0] = kind;
  value[ELEMENTS_AT.encoding] =
    (store.memory.bytes[table.valuePointer(entry)]! >>> COLLECTION.flagsShift) &
    COLLECTION.flagsMask;
  value[ELEMENTS_AT.isLarge] = 1;
  return encodeWrite({
    database,
    key,
    value,
    flags: FRAME_FLAG.object,
    stamp: timeOf(written),
    node: nodeOf(written),
    expiry: BigInt(table.expiry(entry)),
  });
}

/** Removes the element without a name from a part of a Bloom filter, whose elements start at `at`. */
function withoutHeader(frame: Uint8Array, from: number): Uint8Array {
  for (let at = from; at < frame.length;) {
    const nameLength = u32At(frame, at + ELEMENT_AT.nameLength);
    const end = at + ELEMENT_BYTES.set + nameLength + u32At(frame, at + ELEMENT_AT.valueLength);
    if (nameLength === 0) return concat([frame.subarray(0, at), frame.subarray(end)]);
    at = end;
  }
  return frame;
}
