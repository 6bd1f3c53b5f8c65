// Computes the logical digest of a value in a table, in one step or in many.

import { fromLatin1 } from "../base/latin1.ts";
import { KIND } from "../base/layouts/collections.ts";
import { DIGEST_WORK } from "../base/layouts/digests.ts";
import { FILTER } from "../base/layouts/filters.ts";
import { Group } from "../commands/stream/groups.ts";
import { ZERO_ID } from "../commands/stream/ids.ts";
import { readItems } from "../commands/stream/items.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import { headerIn } from "../store/bloom/filter-reader.ts";
import { Elements, OpenElements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { expiryTime } from "../store/far-expiry.ts";
import { stampOfRecord } from "../store/records.ts";
import { nodeOf } from "../store/replication/stamp.ts";
import { HeldElements } from "../store/slices/held-elements.ts";
import type { ModuleElement } from "../store/types/value-type.ts";
import { DigestBuilder } from "./digest-builder.ts";
import type { ContentDigest, StoredDigest } from "./key-digest.ts";

/** The work of one step, in bytes. See DIGEST_WORK. */
export const STEP_WORK = 512 * 1024;
/** The host takes this many times as long as the kernel. */
const HOST_FACTOR = 4;
/** The number of elements that the host reads at a time, at first and at most. */
const FIRST_ELEMENTS = 4;
const MAX_ELEMENTS = 250;
/** A collection of up to this many short elements is digested in one step. */
const FEW_ELEMENTS = 250;

type DigestSteps<Result> = Generator<undefined, Result, void>;

/** Returns the digest of a key, or undefined if it does not exist. Does not count as an access. */
export function digestNow(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): StoredDigest | undefined {
  const found = lookUp(store, database, key);
  return found && { ...found.record, ...contentNow(store, found) };
}

/** Digests a key in steps, as it was when begin() was called. */
export class KeyDigester {
  readonly #store: EmbeddedStore;
  readonly #found: FoundKey;
  /** The result if it was computed at once. */
  readonly #content: ContentDigest | undefined;
  #held: HeldElements | undefined;

  private constructor(store: EmbeddedStore, found: FoundKey) {
    this.#store = store;
    this.#found = found;
    const { bytes, size } = found;
    const isLong = size > FEW_ELEMENTS || (size > 1 && bytes * HOST_FACTOR > STEP_WORK);
    this.#held = isLong && bytes > 0 ? HeldElements.hold(store, bytes) : undefined;
    this.#content = this.#held === undefined ? contentNow(store, found) : undefined;
  }

  /** Returns undefined if the key does not exist. The caller must run steps() or call release(). */
  static begin(store: EmbeddedStore, database: number, key: Uint8Array): KeyDigester | undefined {
    const found = lookUp(store, database, key);
    return found && new KeyDigester(store, found);
  }

  /** False if steps() returns without yielding. */
  get isLong(): boolean {
    return this.#content === undefined;
  }

  /** Returns undefined if the kernel has dropped the held value to free memory. */
  *steps(): DigestSteps<StoredDigest | undefined> {
    const { kind, record } = this.#found;
    if (this.#content !== undefined) return { ...record, ...this.#content };
    try {
      for (const steps = digestOfOpen(this.#store, kind); this.#held?.open(); yield) {
        const step = steps.next();
        if (step.done) return { ...record, ...step.value };
      }
      return undefined;
    } finally {
      this.release();
    }
  }

  release(): void {
    this.#held?.release();
    this.#held = undefined;
  }
}

interface FoundKey {
  /** Valid until the next write. */
  readonly entry: number;
  readonly kind: number;
  /** The number of elements, and the bytes outside the record. Both are 0 for a string. */
  readonly size: number;
  readonly bytes: number;
  readonly record: Pick<StoredDigest, "expiry" | "stamp" | "node">;
}

/** Finds a key, and opens it if it is a collection. */
function lookUp(store: EmbeddedStore, index: number, key: Uint8Array): FoundKey | undefined {
  const database = store.databases[index] ?? store.staging;
  const placed = store.place(key);
  const { kind, size } = new Elements(store, index, placed);
  if (kind === 0) return undefined;
  const entry = store.kernel.hostFind(index, placed.pointer, placed.length, 0) >>> 0;
  const record = {
    expiry: expiryTime(database.expiry(entry)),
    stamp: database.stamp(entry),
    node: nodeOf(stampOfRecord(store, entry)),
  };
  return { entry, kind, size, bytes: database.objectBytes(entry), record };
}

function contentNow(store: EmbeddedStore, { entry, kind }: FoundKey): ContentDigest {
  if (kind === KIND.string) return digestOfString(store, entry);
  for (const steps = digestOfOpen(store, kind); ;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Digests the entry of a string. */
export function digestOfString(store: EmbeddedStore, entry: number): ContentDigest {
  const to = store.reserveScratch(8);
  if (store.types.storeDigest(entry, to) !== 0) {
    return { digest: store.memory.data.getBigUint64(to, true), fieldExpiry: 0 };
  }
  const builder = new DigestBuilder();
  builder.string(store.databases[0]!.value(entry));
  return builder.result;
}

/**
 * Digests the collection that is open in the kernel. The same state of the collection must be open
 * whenever a step runs.
 */
export function* digestOfOpen(store: EmbeddedStore, kind: number): DigestSteps<ContentDigest> {
  const builder = new DigestBuilder();
  const open = new OpenElements(store, kind, store.types.collectionSize() >>> 0);
  if (kind <= KIND.list) yield* addInKernel(store, open.size, builder);
  else if (kind === KIND.stream) yield* addStream(StreamValue.ofOpen(store), open, builder);
  else {
    const header = kind === FILTER.kind ? headerIn(open) : undefined;
    if (header !== undefined) builder.moduleElement(kind, { name: NO_NAME, value: header });
    yield* visit(open, 0, (element) => builder.moduleElement(kind, element));
  }
  return builder.result;
}

const NO_NAME = new Uint8Array(0);

function* addInKernel({ types }: EmbeddedStore, size: number, builder: DigestBuilder) {
  for (let rank = 0; rank < size;) {
    if (rank > 0) yield;
    const digest = types.digestElements(rank, STEP_WORK);
    builder.add({ digest, fieldExpiry: types.digestFieldExpiry() });
    rank = types.digestReached() >>> 0;
  }
}

function* addStream(stream: StreamValue, open: OpenElements, builder: DigestBuilder) {
  const { lastId, length } = stream.facts;
  builder.streamLastId(fromLatin1(lastId));
  let visited = 0;
  for (const group of Group.all(stream)) {
    const name = fromLatin1(group.name);
    builder.group(name, fromLatin1(group.lastId));
    for (const consumer of group.consumers) builder.consumer(name, fromLatin1(consumer.name));
    for (const { id, consumer, deliveries } of group.pendingFrom(ZERO_ID)) {
      builder.pending(name, fromLatin1(id), fromLatin1(consumer), deliveries);
      if (++visited % (2 * MAX_ELEMENTS) === 0) yield;
    }
  }
  yield* visit(open, open.size - length, ({ name, value }) =>
    builder.streamEntry(name, readItems(value)),
  );
}

/** Visits the elements from a rank on. Each is a view that is valid only during the call. */
function* visit(open: OpenElements, first: number, add: (element: ModuleElement) => void) {
  const limit = STEP_WORK / HOST_FACTOR;
  let count = FIRST_ELEMENTS;
  let work = 0;
  for (let rank = first; rank < open.size;) {
    if (work >= limit) {
      work = 0;
      yield;
    }
    const before = work;
    rank += open.readAs(rank, count, ({ bytes }, name, value, end) => {
      add({ name: bytes.subarray(name, value), value: bytes.subarray(value, end) });
      work += end - name + HOST_FACTOR * DIGEST_WORK.element;
    }).length;
    count = Math.min(MAX_ELEMENTS, Math.ceil((count * limit) / (work - before)));
  }
}
