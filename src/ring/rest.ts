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
  /** True if the current tick may omit the checks that do not depend on the clients of strict databases. */
  isOnForRing = false;
  readonly #conditions: (() => boolean)[] = [];
  #areStrictClientsIdle = (): boolean => true;
  #steadyTicks = 0;
  /** The number of consecutive ticks without a command of a strict database. */
  #idleTicks = 0;

  /** True during a rest of the ring, also on the ticks that run all checks. */
  get isSteady(): boolean {
    return this.#steadyTicks > STEADY_TICKS;
  }

  /** Allows a rest only while `isIdle` returns true. It is called on every tick, so keep it cheap. */
  requires(isIdle: () => boolean): void {
    this.#conditions.push(isIdle);
  }

  /** Ends the rest whenever the result of `read` changes. */
  watches(read: () => unknown): void {
    this.requires(unchanged(read));
  }

  /** Like watches(), for the number of commands of strict databases. The ring continues to rest. */
  watchesStrictCommands(count: () => number): void {
    this.#areStrictClientsIdle = unchanged(count);
  }

  /** Ends the rest at once. */
  readonly interrupt = (): void => {
    this.#steadyTicks = 0;
    this.isOn = false;
    this.isOnForRing = false;
  };

  /** Must be called at the start of each tick. */
  tick(): void {
    // Call all conditions, so that each one that watches a value has seen the current value.
    let isSteady = true;
    for (const isIdle of this.#conditions) isSteady = isIdle() && isSteady;
    this.#steadyTicks = isSteady ? this.#steadyTicks + 1 : 0;
    this.#idleTicks = this.#areStrictClientsIdle() ? this.#idleTicks + 1 : 0;
    this.isOnForRing = this.isSteady && this.#steadyTicks % FULL_TICK_EVERY !== 0;
    this.isOn = this.isOnForRing && this.#idleTicks > STEADY_TICKS;
  }
}

/** Returns a function that returns true if `read` has the same result as in the previous call. */
function unchanged(read: () => unknown): () => boolean {
  let before: unknown;
  return () => {
    const value = read();
    const isSame = value === before;
    before = value;
    return isSame;
  };
}
