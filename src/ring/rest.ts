/**
 * Decides which ticks of a member may omit the checks that only look for changes. Deadlines, expiry,
 * hints, repair and failure detection run on every tick.
 */

/** The number of consecutive steady ticks after which a member rests. */
const STEADY_TICKS = 20;
/** A resting member still runs all checks on one of this many ticks. */
const FULL_TICK_EVERY = 5;

export class Rest {
  /** True if the current tick may omit the checks. */
  isOn = false;
  readonly #conditions: (() => boolean)[] = [];
  #steadyTicks = 0;

  /** Allows a rest only while `isIdle` returns true. It is called on every tick, so keep it cheap. */
  requires(isIdle: () => boolean): void {
    this.#conditions.push(isIdle);
  }

  /** Ends the rest whenever the result of `read` changes. */
  watches(read: () => unknown): void {
    let before: unknown;
    this.requires(() => {
      const value = read();
      const isSame = value === before;
      before = value;
      return isSame;
    });
  }

  /** Ends the rest at once. */
  readonly interrupt = (): void => {
    this.#steadyTicks = 0;
    this.isOn = false;
  };

  /** Must be called at the start of each tick. */
  tick(): void {
    // Call all conditions, so that each one that watches a value has seen the current value.
    let isSteady = true;
    for (const isIdle of this.#conditions) isSteady = isIdle() && isSteady;
    this.#steadyTicks = isSteady ? this.#steadyTicks + 1 : 0;
    this.isOn = this.#steadyTicks > STEADY_TICKS && this.#steadyTicks % FULL_TICK_EVERY !== 0;
  }
}
