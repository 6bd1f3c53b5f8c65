/**
 * Completes the short writes (quorum/short-writes.ts) that arrive from other datacenters. If this
 * node does not hold an omitted value, it fetches the sender's current record, which includes the
 * write. The other writes of the same transaction or script wait for it. If that fails, this node
 * catches up as after any missed write.
 *
 * The format of REQUEST_KIND.records:
 *   request    a list of keys, each after a u8 database
 *   response   a list of WRITE frames for one or more of the first keys; empty for a missing key
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Runtime } from "../../base/runtime.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { badFrame, decodeBatch, decodeWrite, FRAME_BYTES, view } from "../../link/frame.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { RecordFeed } from "../../store/replication/record-feed.ts";
import { recordFrames } from "../../store/replication/record-frames.ts";
import { stateFrames } from "../../store/replication/state-frames.ts";
import { executedFrames, NO_BALLOT } from "../quorum/executed-frames.ts";
import type { RestoredBatch } from "../quorum/host-frames.ts";
import { maxBatchBytes } from "../quorum/replication-frames.ts";
import { omittedBytes, restoreValue, withWrites } from "../quorum/short-writes.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import { oldestOf } from "./oldest.ts";

export interface OmittedValuesParts {
  readonly ring: Pick<RingPort, "topology" | "request" | "onRequest"> & {
    readonly isClosed: boolean;
  };
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly windowOf: WindowOf;
  readonly timeoutMs: number;
  readonly maxFrameBytes: number;
  /** Called before writes are applied later than their link has delivered them. */
  beforeLateWrites(): void;
  /** Forwards a frame to the other replicas in this datacenter. */
  passOn(frame: Uint8Array): void;
  /** Reports that this node may be missing a write with this stamp. */
  refused(stamp: bigint): void;
  /** Returns true until the writes that were reported with refused() have been copied. */
  awaitsRefused(): boolean;
}

/** The writes of one command, transaction or script, which have the same stamp. */
interface Change {
  readonly stamp: bigint;
  writes: Uint8Array[];
}

/** Changes whose values are fetched together. */
interface Page {
  readonly link: number;
  /** When the first change arrived, in ms of Runtime.monotonic(). */
  readonly arrivedAt: number;
  readonly changes: Change[];
  /** The expected size of the values, and the size of the waiting writes. */
  valueBytes: number;
  waitingBytes: number;
}

/** The limit on the writes that wait for values. Further changes are left to catching up. */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
/** The size above which a response takes no further record. */
const MAX_RESPONSE_BYTES = 1024 * 1024;
const NO_RECORD = new Uint8Array(0);

export class OmittedValues {
  readonly #parts: OmittedValuesParts;
  readonly #feed: RecordFeed;
  /** For each link, the latest page that has not been requested yet. */
  readonly #open = new Map<number, Page>();
  readonly #fetches = new Map<Page, Promise<void>>();
  #waitingBytes = 0;
  /** True if a write was left to catching up, which may not have brought it yet. */
  #hasGivenUp = false;
  /** For each link, the arrival time of the oldest write that may have been left to catching up. */
  readonly #givenUpSince = new Map<number, number>();

  constructor(parts: OmittedValuesParts) {
    this.#parts = parts;
    this.#feed = new RecordFeed(parts.store, (stamp) => this.#giveUp(stamp));
    parts.ring.onRequest(REQUEST_KIND.records, ({ link, body }) =>
      parts.windowOf(link).answer(this.#serve(body)),
    );
  }

  /**
   * Returns the part of a BATCH with short writes that can be applied now. The rest is applied and
   * passed on when its values have arrived. Throws RingletError BAD_FRAME.
   */
  restore(link: number, batch: Uint8Array): RestoredBatch {
    const writes = decodeBatch(batch).writes.map((write) => this.#restored(write));
    const waiting = new Map<bigint, Change>();
    for (const stamp of writes.filter(isShort).map(stampOf)) {
      waiting.set(stamp, { stamp, writes: [] });
    }
    if (waiting.size === 0) return { batch: withWrites(batch, writes), isComplete: true };
    const ready: Uint8Array[] = [];
    for (const write of writes) {
      const change = waiting.get(stampOf(write));
      if (change === undefined) ready.push(write);
      else change.writes.push(write.slice());
    }
    for (const change of waiting.values()) {
      if (this.#waitingBytes < MAX_WAITING_BYTES) this.#enqueue(link, change);
      else this.#giveUp(change.stamp);
    }
    this.#noteGivenUp(link, this.#parts.runtime.monotonic());
    return { batch: ready.length === 0 ? undefined : withWrites(batch, ready), isComplete: false };
  }

  /** Implements RingPort.whenValuesFetched(). */
  whenFetched(): Promise<boolean> | undefined {
    this.#forgetCopied();
    if (this.#fetches.size === 0 && !this.#hasGivenUp) return undefined;
    return Promise.allSettled(this.#fetches.values()).then(() => !this.#hasGivenUp);
  }

  /** The oldest stamp of the writes that are waiting for their values. */
  get waitingSince(): bigint | undefined {
    let oldest: bigint | undefined;
    for (const { changes } of this.#fetches.keys()) {
      for (const { stamp } of changes) oldest = oldestOf(oldest, stamp);
    }
    return oldest;
  }

  /**
   * Returns the arrival time of the oldest unapplied write from a link, in ms of Runtime.monotonic().
   * Returns Infinity if all of its writes have been applied.
   */
  unappliedSince(link: number): number {
    this.#forgetCopied();
    let since = this.#givenUpSince.get(link) ?? Infinity;
    for (const page of this.#fetches.keys()) {
      if (page.link === link) since = Math.min(since, page.arrivedAt);
    }
    return since;
  }

  #noteGivenUp(link: number, arrivedAt: number): void {
    if (!this.#hasGivenUp) return;
    this.#givenUpSince.set(link, Math.min(arrivedAt, this.#givenUpSince.get(link) ?? Infinity));
  }

  /** Forgets the writes that were left to catching up, once it has finished. */
  #forgetCopied(): void {
    this.#hasGivenUp &&= this.#parts.awaitsRefused();
    if (!this.#hasGivenUp) this.#givenUpSince.clear();
  }

  #giveUp(stamp: bigint): void {
    this.#hasGivenUp = true;
    this.#parts.refused(stamp);
  }

  /** Returns a write with its value if this node has that value, and otherwise the short write. */
  #restored(write: Uint8Array): Uint8Array {
    try {
      return restoreValue(this.#parts.store, write) ?? write;
    } catch (error) {
      if (error instanceof RingletError) return write;
      throw error;
    }
  }

  #enqueue(link: number, change: Change): void {
    const { runtime, windowOf } = this.#parts;
    const { pageBytes } = windowOf(link);
    const open = this.#open.get(link);
    const hasSpace = open !== undefined && open.valueBytes < pageBytes;
    const page = hasSpace
      ? open
      : { link, arrivedAt: runtime.monotonic(), changes: [], valueBytes: 0, waitingBytes: 0 };
    page.changes.push(change);
    for (const write of change.writes) {
      page.valueBytes += isShort(write) ? write.length + omittedBytes(write) : 0;
      page.waitingBytes += write.length;
      this.#waitingBytes += write.length;
    }
    if (hasSpace) return;
    this.#open.set(link, page);
    const done = this.#complete(link, page, Math.max(pageBytes, page.valueBytes)).finally(() => {
      this.#waitingBytes -= page.waitingBytes;
      this.#fetches.delete(page);
      this.#noteGivenUp(link, page.arrivedAt);
    });
    this.#fetches.set(page, done);
  }

  async #complete(link: number, page: Page, expectedBytes: number): Promise<void> {
    const { ring, windowOf } = this.#parts;
    try {
      await windowOf(link).send(
        expectedBytes,
        () => this.#fetch(link, page),
        (bytes) => bytes,
      );
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
    }
    if (ring.isClosed) return;
    this.#parts.beforeLateWrites();
    for (const { stamp, writes } of page.changes) {
      const whole = writes.filter((write) => !isShort(write));
      if (whole.length < writes.length) this.#giveUp(stamp);
      if (whole.length > 0) this.#apply(stamp, whole);
    }
  }

  /** Replaces the short writes of a page by whole records. Returns the bytes that it has received. */
  async #fetch(link: number, page: Page): Promise<number> {
    const { ring, timeoutMs } = this.#parts;
    if (this.#open.get(link) === page) this.#open.delete(link);
    const sender = ring.topology.memberAt(link);
    if (sender === undefined || ring.isClosed) {
      throw new RingletError("LINK_DOWN", "the sender of a write can no longer be asked");
    }
    const wanted: { readonly change: Change; readonly at: number }[] = [];
    for (const change of page.changes) {
      // An earlier page or another write may have brought the value meanwhile.
      change.writes = change.writes.map((write) => this.#restored(write));
      for (const [at, write] of change.writes.entries()) {
        if (isShort(write)) wanted.push({ change, at });
      }
    }
    let bytes = 0;
    // The window measures the duration as a round trip, so even an empty list is requested.
    do {
      const keys = wanted.map(({ change, at }) => keyOf(change.writes[at]!));
      const request = new FieldWriter().list(keys).done();
      const response = await ring.request(sender, REQUEST_KIND.records, request, timeoutMs);
      bytes += request.length + response.length;
      const records = new FieldReader(response).list();
      if (records.length === 0) break;
      for (const [i, { change, at }] of wanted.splice(0, records.length).entries()) {
        // The sender may have lost, evicted or handed over the key.
        const record = records[i]!;
        if (record.length >= FRAME_BYTES.key && stampOf(record) >= change.stamp) {
          change.writes[at] = record;
        }
      }
    } while (wanted.length > 0);
    return bytes;
  }

  #apply(since: bigint, writes: readonly Uint8Array[]): void {
    const { ring, maxFrameBytes, passOn } = this.#parts;
    const frames = concat(writes);
    try {
      if (!this.#feed.applyOwn(frames)) throw badFrame("WRITE", frames);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.#giveUp(since);
      // The other replicas may have the memory that this node lacks.
      if (!(error instanceof OutOfMemory)) return;
    }
    const origin = { since, node: ring.topology.self.index, ballot: NO_BALLOT, spread: false };
    const maxBytes = maxBatchBytes(maxFrameBytes);
    for (const batch of executedFrames([frames], { ...origin, maxBytes })) passOn(batch);
  }

  #serve(body: Uint8Array): Uint8Array {
    const { store, maxFrameBytes } = this.#parts;
    const maxBytes = Math.min(MAX_RESPONSE_BYTES, maxFrameBytes / 2);
    const records: Uint8Array[] = [];
    let bytes = 0;
    for (const entry of new FieldReader(body).list()) {
      const [database = DATABASES] = entry;
      if (database >= DATABASES) {
        throw new RingletError("BAD_REQUEST", "a request for records is malformed");
      }
      const key = entry.subarray(1);
      // If a collection has replaced the string, its header holds all that is left of the write.
      const [record = NO_RECORD] =
        stateFrames(store, database, key, { names: [] }) ?? recordFrames(store, database, key);
      bytes += record.length;
      if (bytes > maxBytes && records.length > 0) break;
      records.push(record);
    }
    return new FieldWriter().list(records).done();
  }
}

const isShort = (write: Uint8Array): boolean => omittedBytes(write) !== 0;

const stampOf = (write: Uint8Array): bigint => view(write).getBigUint64(FRAME_AT.stamp, true);

function keyOf(write: Uint8Array): Uint8Array {
  const { database, key } = decodeWrite(write);
  return concat([Uint8Array.of(database), key]);
}
