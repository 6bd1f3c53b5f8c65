/**
 * Applies snapshots to strict databases. Records are appended to the Raft log unchanged, in
 * batches, and every member applies them by stamp like a standalone node (see TableSnapshot).
 */

import { keySlot } from "../base/key-slot.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import type { Runtime } from "../base/runtime.ts";
import { sleep } from "../base/sleep.ts";
import { concat } from "../codec/concat.ts";
import { decodeWrite, FRAME, frameHead } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { DeletedKeys } from "./deleted-keys.ts";
import { EntropyError } from "./entropy-error.ts";
import { FlushedRecords } from "./flushed-records.ts";
import { continuesValue } from "./marks.ts";
import { requireDatabaseOf, requireTypeOf } from "./needed-formats.ts";
import { type StreamBytes, type StreamSink, someCounts, type TakenStream } from "./snapshot.ts";
import { checkRecord, readFrames } from "./snapshot-body.ts";
import { nextTurn } from "./turns.ts";
import { asRecords, inValueBatches, keyText, ValueWatch } from "./value-parts.ts";

export interface RecordsLog {
  /** This member's table, or undefined if it has none yet. */
  readonly store?: EmbeddedStore | undefined;
  /** Returns true if a database is replicated through the log. */
  covers(database: number): boolean;
  /** Set if the databases have shards. A member applies only the records of its own shard. */
  readonly shards?: { owns(slot: number): boolean } | undefined;
  /** Applies concatenated frames on all members. Rejects with EntropyError ENTROPY_NOT_APPLIED. */
  takeRecords(frames: Uint8Array): Promise<Pick<TakenStream, "applied" | "refused">>;
}

/** The size up to which a value is one entry of the log. A much larger entry can cause an election. */
const ENTRY_BYTES = 2 * 1024 * 1024;
/** An entry is proposed up to this many times, so that an import survives an election. */
const MAX_ATTEMPTS = 5;
const RETRY_MS = 500;
const UNAVAILABLE = /^the snapshot import failed: (UNKNOWN )?CLUSTERDOWN /;

export class LogSnapshot implements StreamSink {
  readonly #log: RecordsLog;
  readonly #runtime: Runtime;

  constructor(log: RecordsLog, runtime: Runtime) {
    this.#log = log;
    this.#runtime = runtime;
  }

  async take(stream: StreamBytes): Promise<TakenStream> {
    const taken = { records: 0, applied: 0, refused: 0, elsewhere: 0 };
    for await (const frames of readFrames(stream)) {
      for (const frame of frames) {
        checkRecord(frame);
        requireDatabaseOf(frame, this.#log.store?.databases.length ?? DATABASES);
        if (!this.#log.covers(frameHead(frame).database)) continue;
        requireTypeOf(this.#log.store, frame);
        if (!continuesValue(frame)) taken.records++;
      }
      await nextTurn(this.#runtime);
    }
    const { store } = this.#log;
    const deleted = store && new DeletedKeys(store, this.#runtime);
    const hasFloors = store !== undefined && store.logVersion < LOG_VERSION.forgetsFloors;
    const flushed = hasFloors ? new FlushedRecords(store, this.#runtime.now()) : undefined;
    const values = new ValueWatch();
    for await (const batch of inValueBatches(readFrames(stream), ENTRY_BYTES)) {
      const covered = batch.frames.filter((frame) => this.#log.covers(frameHead(frame).database));
      const held = covered.filter((frame) => this.#owns(frame));
      const own = flushed?.filter(held) ?? held;
      taken.elsewhere += asRecords(batch, covered.length - held.length);
      if (own.length === 0) continue;
      deleted?.watch(own);
      const { applied, refused, isRepeated } = await this.#append(concat(own)).catch((error) => {
        if (!(error instanceof EntropyError) || batch.value === undefined) throw error;
        const note = `Until then, ${keyText(batch.value)} may be incomplete`;
        throw new EntropyError(error.code, `${error.message}. ${note}`, { cause: error });
      });
      deleted?.applied(own);
      // An attempt whose outcome is unknown may have stored the first parts of a value.
      const mayHaveBegun = isRepeated && !values.hasBegun(batch);
      values.applied(store, batch, mayHaveBegun ? own.length : applied);
      taken.applied += asRecords(batch, applied);
      taken.refused += asRecords(batch, refused);
    }
    return {
      ...taken,
      ...someCounts({ deleted: deleted?.end() ?? 0, hidden: flushed?.count ?? 0 }),
    };
  }

  /** Records are applied by stamp, so an entry whose outcome is unknown can be repeated. */
  async #append(frames: Uint8Array) {
    for (let attempt = 1; ; attempt++) {
      try {
        return { ...(await this.#log.takeRecords(frames)), isRepeated: attempt > 1 };
      } catch (error) {
        const isUnavailable = error instanceof EntropyError && UNAVAILABLE.test(error.message);
        if (!isUnavailable || attempt === MAX_ATTEMPTS) throw error;
      }
      await sleep(this.#runtime, RETRY_MS);
    }
  }

  #owns(frame: Uint8Array): boolean {
    const { shards } = this.#log;
    if (shards === undefined || frameHead(frame).type !== FRAME.write) return true;
    return shards.owns(keySlot(decodeWrite(frame).key));
  }
}
