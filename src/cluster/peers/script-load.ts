/** Measures whether scripts keep this node busy. Other members do not take a busy node for slow. */

/** A node is busy if scripts have run for a quarter of a window of this length. In ms. */
const WINDOW_MS = 500;
/** A longer step of a script means that the process was not running. In ms. */
const MAX_STEP_MS = 20;

export class ScriptLoad {
  isBusy = false;
  #windowMs = 0;
  #ranMs = 0;
  #leftMs = 0;

  /** Records the progress of a script, which may run for another `leftMs`. */
  scriptRuns(leftMs: number): void {
    const stepMs = this.#leftMs - leftMs;
    if (stepMs > 0 && stepMs <= MAX_STEP_MS) this.#ranMs += stepMs;
    this.#leftMs = leftMs;
  }

  /** True if no script has run in this window, and the last window was not busy. */
  get isIdle(): boolean {
    return this.#ranMs === 0 && !this.isBusy;
  }

  /** Updates `isBusy` at the end of each window. */
  advance(passedMs: number): void {
    this.#windowMs += passedMs;
    if (this.#windowMs < WINDOW_MS) return;
    this.isBusy = this.#ranMs > this.#windowMs / 4;
    this.#windowMs = 0;
    this.#ranMs = 0;
  }
}
