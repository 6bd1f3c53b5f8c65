/**
 * Keeps the event loop from falling asleep between requests that follow each other closely. Waking the process costs the client that sends the next
 * one more than a few idle turns cost here.
 */
import type { Runtime } from "../../base/runtime.ts";
import { afterTurn } from "./after-turn.ts";

/** Requests follow closely if the last one came at most so long ago, in ms: a node with fewer than 20,000 a second sleeps as ever. */
const CLOSE_MS = 0.05;
/** Turns without a request until it sleeps: about 20 µs. */
const IDLE_TURNS = 6;

export class StayAwake {
  readonly #clock: Pick<Runtime, "monotonic">;
  #lastAt = Number.NEGATIVE_INFINITY;
  #turnsLeft = 0;

  constructor(clock: Pick<Runtime, "monotonic">) {
    this.#clock = clock;
  }

  /** A request has come. */
  heard(): void {
    if (this.#turnsLeft === 0) {
      const before = this.#lastAt;
      this.#lastAt = this.#clock.monotonic();
      if (this.#lastAt - before >= CLOSE_MS) return;
      afterTurn(this.#turn);
    }
    this.#turnsLeft = IDLE_TURNS;
  }

  readonly #turn = (): void => {
    if (--this.#turnsLeft !== 0) afterTurn(this.#turn);
    else this.#lastAt = this.#clock.monotonic();
  };
}
