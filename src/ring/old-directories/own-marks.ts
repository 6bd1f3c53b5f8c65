/** Writes this node's marks: promptly after a change, and rarely while the node is idle. */
import { RingletError } from "../../base/errors.ts";
import type { Runtime } from "../../base/runtime.ts";
import {
  endOf,
  type History,
  type SeenMark,
  withMark,
} from "../../cluster/peers/directory-history.ts";
import type { Persistence } from "../../store/persistence.ts";
import { predatesMarks, readMarks, writeMarks } from "./records.ts";

export interface OwnMarksParts {
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly persistence: Persistence;
  readonly run: string;
  /** Returns the marks of the other members, which are stored together with the history. */
  seen(): readonly SeenMark[];
  /** Returns true if any member is connected. Otherwise, nobody would see a new mark. */
  isLinked(): boolean;
  /** Returns the interval between the marks of an idle node, in ms. */
  idleMs(): number;
  /** Sends the newest mark to the other members. */
  announce(): void;
}

/** The interval between marks while the data changes, in ms. */
const BUSY_MS = 1000;

export class OwnMarks {
  /** The history as it is on the disk. Undefined before load(). */
  history: History | undefined;
  /** True if this process has started the history, which therefore cannot be old. */
  isNew = false;
  /** See StoredMarks.isRefilling. */
  isRefilling = false;
  readonly #parts: OwnMarksParts;
  /** The value for History.since in the next write. */
  #since = 0;
  #writing: Promise<void> | undefined;
  /** The Runtime.monotonic() times of the last write, and of the last mark on the disk. */
  #wroteAt: number;
  #markedAt: number;
  #dueWrites = 0;
  #isUrgent = false;
  #isClosed = false;

  constructor(parts: OwnMarksParts) {
    this.#parts = parts;
    this.#wroteAt = parts.runtime.monotonic();
    this.#markedAt = this.#wroteAt;
  }

  /**
   * Reads or starts the history, and resolves to the stored marks of the other members. `dataEndsAt`
   * is the time of the newest stamp in the table, or 0.
   */
  async load(dataEndsAt: number): Promise<readonly SeenMark[]> {
    const { persistence, runtime } = this.#parts;
    const stored = await readMarks(persistence);
    if (stored !== undefined) {
      this.history = stored.history;
      this.isRefilling = stored.isRefilling === true;
      return stored.seen;
    }
    this.isNew = !(await predatesMarks(persistence));
    this.history = { since: this.isNew ? Math.floor(runtime.now()) : dataEndsAt, marks: [] };
    void this.flush();
    return [];
  }

  /** Schedules a mark. An urgent mark does not wait for the interval. */
  changed(isUrgent: boolean): void {
    // The second write stores the marks that the other members make for the same change.
    this.#dueWrites = 2;
    this.#isUrgent ||= isUrgent;
  }

  /** Declares that this directory succeeds all marks up to a time, from the next write on. */
  supersede(at: number): void {
    this.#since = Math.max(this.#since, Math.floor(at));
  }

  tick(): void {
    if (this.#writing !== undefined) return;
    const { runtime, idleMs } = this.#parts;
    const intervalMs = this.#dueWrites > 0 ? BUSY_MS : Math.max(BUSY_MS, idleMs());
    if (this.#isUrgent || runtime.monotonic() - this.#wroteAt >= intervalMs) void this.flush();
  }

  /** Writes a last mark. */
  async close(): Promise<void> {
    await this.flush();
    this.#isClosed = true;
    await this.#writing;
  }

  /** Writes and announces a mark after the write in progress. Concurrent callers share one write. */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.history === undefined || this.#isClosed) return;
    this.#writing ??= this.#write(this.history).finally(() => {
      this.#writing = undefined;
    });
    await this.#writing;
  }

  async #write({ since, marks }: History): Promise<void> {
    const { runtime, persistence, run, seen, isLinked, announce } = this.#parts;
    this.#wroteAt = runtime.monotonic();
    this.#dueWrites = Math.max(0, this.#dueWrites - 1);
    this.#isUrgent = false;
    let history: History = { since: Math.max(since, this.#since), marks };
    if (isLinked()) {
      const earliest = endOf(history) + Math.max(1, this.#wroteAt - this.#markedAt);
      history = withMark(history, { run, at: Math.floor(Math.max(earliest, runtime.now())) });
    }
    try {
      await writeMarks(persistence, { history, seen: seen() });
    } catch (error) {
      // A mark that is not announced does no harm, and the table reports a failing disk.
      if (error instanceof RingletError) return;
      throw error;
    }
    this.history = history;
    this.#markedAt = this.#wroteAt;
    announce();
  }
}
