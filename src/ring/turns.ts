/**
 * Flushes the frames queued for other nodes once per event loop turn, and then releases the replies
 * to clients.
 */
import type { Runtime } from "../base/runtime.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { DnodeKernel } from "./dynomite/dnode-kernel.ts";
import type { Hints } from "./hints/hints.ts";
import type { Retry } from "./quorum/host-quorums.ts";
import type { Outboxes } from "./quorum/outboxes.ts";
import type { QuorumRequests } from "./quorum/quorum-requests.ts";
import type { ReplyGates } from "./quorum/reply-gate.ts";

/** Reruns a client command that the kernel has started, and resolves to the encoded reply. */
export type RetryHandler = (retry: Retry) => Promise<Uint8Array>;

export interface TurnsParts {
  readonly runtime: Pick<Runtime, "endOfTurn" | "monotonic">;
  readonly store: EmbeddedStore;
  readonly outboxes: Outboxes;
  readonly hints: Hints;
  readonly dnode: DnodeKernel;
  readonly quorums: QuorumRequests;
  readonly replies: ReplyGates;
  /** Returns undefined until a handler for host commands has been set. */
  readonly retryHandler: () => RetryHandler | undefined;
  readonly isClosed: () => boolean;
}

export class Turns {
  readonly #parts: TurnsParts;
  #isScheduled = false;

  constructor(parts: TurnsParts) {
    this.#parts = parts;
  }

  /** Schedules a flush at the end of this turn. Call after anything has run. */
  touch(): void {
    const { runtime, store } = this.#parts;
    store.kernel.ringSetClock(runtime.monotonic());
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    runtime.endOfTurn(() => this.#end());
  }

  /** Sends the frames queued for other nodes immediately. */
  flush(): void {
    const { outboxes, hints, dnode } = this.#parts;
    outboxes.flushAll();
    hints.take();
    dnode.flushAll();
  }

  #end(): void {
    const { store, outboxes, hints, dnode, quorums, replies } = this.#parts;
    this.#isScheduled = false;
    outboxes.flushBusy();
    hints.take();
    dnode.flushAll();
    store.kernel.turnFlushed();
    for (const retry of quorums.takeEvents()) this.#runAgain(retry);
    replies.release();
    store.afterCommand();
  }

  #runAgain(retry: Retry): void {
    const { replies, retryHandler, isClosed } = this.#parts;
    const failed = (error: unknown): Uint8Array =>
      new TextEncoder().encode(
        `-ERR internal error: ${String(error).replace(/[\r\n]+/g, " ")}\r\n`,
      );
    const run = retryHandler()?.(retry) ?? Promise.reject(new Error("nothing runs commands again"));
    run.catch(failed).then((reply) => {
      if (isClosed()) return;
      replies.fulfil(retry, reply);
      this.touch();
    });
  }
}
