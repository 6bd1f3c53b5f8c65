/** When a member does what it was told: once for all that a turn of the event loop has brought, or several turns. */
import type { Runtime } from "../base/runtime.ts";

/** The clients of the member. */
export interface Arrivals {
  /** Whether so much comes in each turn that its very end is worth waiting for. */
  readonly isCrowded: boolean;
  /** A turn has ended; whether so much more is about to come that the next one is worth waiting for, too. */
  lingers(clock: Pick<Runtime, "monotonic">): boolean;
}

type Turns = Pick<Runtime, "endOfTurn" | "monotonic" | "nextTurn">;

export class TurnEnd {
  readonly #runtime: Turns;
  readonly #arrivals: Arrivals;
  readonly #task: () => void;
  #isAwaited = false;

  constructor(runtime: Turns, arrivals: Arrivals, task: () => void) {
    this.#runtime = runtime;
    this.#arrivals = arrivals;
    this.#task = task;
  }

  /** Has the task run then. */
  await(): void {
    if (this.#isAwaited) return;
    this.#isAwaited = true;
    const runtime = this.#runtime;
    if (runtime.nextTurn !== undefined && this.#arrivals.isCrowded) runtime.nextTurn(this.#linger);
    else runtime.endOfTurn(this.#end);
  }

  readonly #linger = (): void => {
    if (this.#arrivals.lingers(this.#runtime)) this.#runtime.nextTurn!(this.#linger);
    else this.#end();
  };

  readonly #end = (): void => {
    this.#isAwaited = false;
    this.#task();
  };
}
