/**
 * Provides the digests of a table for the cuts of its archive, with about 1% of a core. A small table
 * is digested at the cut. A larger one is digested in the background, and a later cut completes that.
 */
import { despiteTrap } from "../../base/despite-trap.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { MS_WORK, type TableDigest, TableDigester } from "../../digest/table-digest.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

const CUT_WORK = 4 * MS_WORK;
/** The pause after a digest, as a multiple of the time that it took. */
const REST_FACTOR = 100;
/** The pause between two steps in the background, in ms. */
const STEP_PAUSE_MS = 2;
/** How long a complete digest is kept up to date for a cut, in ms. */
const READY_MS = 3000;

export class ArchiveDigests {
  /** True if the last cut with changes has no digest, or a snapshot has been read since. */
  isDue = false;
  readonly #runtime: Runtime;
  readonly #wholeStore: () => EmbeddedStore | undefined;
  #digester: TableDigester | undefined;
  #timer: Timer | undefined;
  /** When the digester was first complete, on the monotonic clock. */
  #readyAt: number | undefined;
  #notBefore = 0;

  /** `wholeStore` returns the table if it is between two transactions. */
  constructor(runtime: Runtime, wholeStore: () => EmbeddedStore | undefined) {
    this.#runtime = runtime;
    this.#wholeStore = wholeStore;
  }

  /** True if a digest is due, and a cut would make progress with it. */
  get wantsCut(): boolean {
    if (!this.isDue) return false;
    return this.#digester === undefined ? this.#hasRested : this.#readyAt !== undefined;
  }

  get #hasRested(): boolean {
    return this.#runtime.monotonic() >= this.#notBefore;
  }

  /** Returns the digest of the table as it is now, if one is due and takes little time. */
  take(isLast: boolean): TableDigest | undefined {
    const store = this.#wholeStore();
    if (this.#digester?.isOverdue) this.cancel();
    if (store === undefined || !this.isDue) return undefined;
    if (this.#digester === undefined && !this.#hasRested && !isLast) return undefined;
    this.#digester ??= new TableDigester(store);
    const digest = this.#digester.step(CUT_WORK);
    if (digest !== undefined) this.isDue = false;
    const goesOn =
      digest === undefined && this.#digester.follow((task) => this.#runtime.endOfTurn(task));
    if (goesOn) this.#stepLater();
    else this.cancel();
    return digest;
  }

  cancel(): void {
    const digester = this.#digester;
    if (digester === undefined) return;
    this.#timer?.cancel();
    this.#timer = this.#digester = this.#readyAt = undefined;
    this.#notBefore = this.#runtime.monotonic() + (REST_FACTOR * digester.work) / MS_WORK;
    despiteTrap(() => digester.close());
  }

  #stepLater(): void {
    this.#timer ??= this.#runtime.after(STEP_PAUSE_MS, () => {
      this.#timer = undefined;
      despiteTrap(() => this.#step());
    });
  }

  #step(): void {
    const isWhole = this.#wholeStore() !== undefined;
    const digester = this.#digester;
    if (digester === undefined) return;
    const now = this.#runtime.monotonic();
    if (isWhole && digester.step(MS_WORK) !== undefined) this.#readyAt ??= now;
    if (digester.isOverdue || now - (this.#readyAt ?? now) > READY_MS) this.cancel();
    else this.#stepLater();
  }
}
