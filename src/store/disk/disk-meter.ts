/** Measures the writes and syncs of a data directory. It causes no I/O of its own. */
import { LATENCY_BOUNDS_SECONDS } from "../../base/histogram.ts";
import type { Runtime } from "../../base/runtime.ts";

/** A sync that takes longer counts as delayed, as in Redis. In ms. */
export const SLOW_SYNC_MS = 2000;

/** Measures one open file. */
export interface FileMeter {
  /** Runs `write`, which appends `bytes` or throws. */
  append(bytes: number, write: () => void): void;
  /** Returns the function to call when the sync has ended. */
  beginSync(): (isOk: boolean) => void;
  close(): void;
}

const newCounters = () => ({
  writtenBytes: 0,
  unsyncedBytes: 0,
  syncs: 0,
  runningSyncs: 0,
  slowSyncs: 0,
  failures: 0,
});

export class DiskMeter {
  /** The counters of the Raft log of the strict databases. PersistedTable counts its own files. */
  readonly strictLog = newCounters();
  /** The durations of all syncs. */
  readonly syncs = { cells: [0, ...LATENCY_BOUNDS_SECONDS.map(() => 0)], sumSeconds: 0 };
  /** The total time for which writes have blocked the process, in ms. */
  blockedMs = 0;
  readonly #clock: Pick<Runtime, "monotonic">;
  /** The syncs in progress, oldest first. */
  readonly #running = new Set<{ readonly since: number }>();
  #longestMs: number | undefined;

  constructor(clock: Pick<Runtime, "monotonic">) {
    this.#clock = clock;
  }

  /** The age of the oldest sync in progress in ms, or 0 if there is none. */
  get pendingMs(): number {
    for (const { since } of this.#running) return this.#clock.monotonic() - since;
    return 0;
  }

  /** Returns the longest of the syncs that have ended since the last call, in ms. */
  takeLongestMs(): number | undefined {
    const ms = this.#longestMs;
    this.#longestMs = undefined;
    return ms;
  }

  /** `name` is empty for the directory itself. */
  file(name: string): FileMeter {
    const counters = name.startsWith("strict-log-") ? this.strictLog : newCounters();
    let [written, synced] = [0, 0];
    const settle = (bytes: number) => {
      counters.unsyncedBytes -= Math.max(0, bytes - synced);
      synced = Math.max(synced, bytes);
    };
    return {
      append: (bytes, write) => {
        const start = this.#clock.monotonic();
        try {
          write();
        } catch (error) {
          counters.failures++;
          throw error;
        } finally {
          this.blockedMs += this.#clock.monotonic() - start;
        }
        written += bytes;
        counters.writtenBytes += bytes;
        counters.unsyncedBytes += bytes;
      },
      beginSync: () => {
        const sync = { since: this.#clock.monotonic(), written };
        this.#running.add(sync);
        counters.runningSyncs++;
        return (isOk) => {
          const ms = this.#clock.monotonic() - sync.since;
          this.#running.delete(sync);
          this.#count(ms);
          counters.runningSyncs--;
          counters[isOk ? "syncs" : "failures"]++;
          if (ms > SLOW_SYNC_MS) counters.slowSyncs++;
          if (isOk) settle(sync.written);
        };
      },
      close: () => settle(written),
    };
  }

  #count(ms: number): void {
    const cell = LATENCY_BOUNDS_SECONDS.findIndex((bound) => ms / 1000 <= bound);
    this.syncs.cells[cell === -1 ? LATENCY_BOUNDS_SECONDS.length : cell]!++;
    this.syncs.sumSeconds += ms / 1000;
    this.#longestMs = Math.max(this.#longestMs ?? 0, ms);
  }
}
