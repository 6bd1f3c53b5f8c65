/**
 * Round trips that bring Pub/Sub up to date with another member. After an exchange, that member
 * knows this node's subscriptions, and its earlier messages have been delivered here.
 *
 * At most one exchange with a member is under way, and all callers meanwhile share the next one. A
 * member that is overdue is not waited for again until it has answered.
 */
import { inNextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";

/** The longest wait for one member, in ms. */
export const EXCHANGE_WAIT_MS = 500;

export type ExchangeRuntime = Pick<Runtime, "after" | "endOfTurn" | "nextTurn">;

/** The callers that wait for one exchange. */
interface Callers {
  readonly promise: Promise<void>;
  release(): void;
}

export class Exchanges {
  readonly #runtime: ExchangeRuntime;
  readonly #exchange: () => Promise<void>;
  #running: Callers | undefined;
  #next: Callers | undefined;
  #isOverdue = false;

  /** `exchange` makes one round trip. It must settle when the link closes. */
  constructor(runtime: ExchangeRuntime, exchange: () => Promise<void>) {
    this.#runtime = runtime;
    this.#exchange = exchange;
  }

  /** Resolves after an exchange that starts after the call. Undefined if the member is overdue. */
  next(): Promise<void> | undefined {
    if (this.#isOverdue) return undefined;
    if (this.#next === undefined) {
      this.#next = newCallers();
      if (this.#running === undefined) this.#runtime.endOfTurn(() => this.#start());
    }
    return this.#next.promise;
  }

  #start(): void {
    const callers = this.#next;
    this.#running = callers;
    this.#next = undefined;
    if (callers === undefined) return;
    // If this process was paused, the response may be waiting in the socket.
    const timer = this.#runtime.after(EXCHANGE_WAIT_MS, () =>
      inNextTurn(this.#runtime, () => {
        if (this.#running === callers) this.#giveUp();
      }),
    );
    const end = (): void => {
      timer.cancel();
      this.#isOverdue = false;
      callers.release();
      this.#start();
    };
    this.#exchange().then(end, end);
  }

  #giveUp(): void {
    this.#isOverdue = true;
    this.#running?.release();
    this.#next?.release();
    this.#next = undefined;
  }
}

function newCallers(): Callers {
  let release = (): void => {};
  const promise = new Promise<void>((resolve) => {
    release = resolve;
  });
  return { promise, release };
}
