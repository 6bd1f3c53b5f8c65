// Divides indexing and queries into steps.

/** The work of one step. One unit takes about as long as reading one posting. */
const STEP_UNITS = 16_384;

/** The units of work for an operation such as changing a posting list or testing a pattern. */
export const OPERATION_UNITS = 32;

/** Counts the work of a computation, so that many short loops yield as often as one long loop. */
export class Pace {
  #units = 0;

  /** Adds work, and returns true if the computation should yield now. */
  isDue(units: number): boolean {
    this.#units += units;
    if (this.#units < STEP_UNITS) return false;
    this.#units = 0;
    return true;
  }
}
