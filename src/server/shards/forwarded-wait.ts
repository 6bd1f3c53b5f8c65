/**
 * Runs a blocking command, such as BLPOP, at a member of its shard. The client's own member holds
 * the timeout, so the wait can move to another member after a shutdown or a split.
 */
import { afterTimeout, type TimeoutRuntime } from "../../base/application-time.ts";
import type { Timer } from "../../base/runtime.ts";
import { UNBLOCKED } from "../../engine/client.ts";
import { type LaterReply, type LateWrite, lateBytes } from "../../engine/kernel-driver.ts";
import type { ClientRegistry } from "../clients.ts";
import { type Call, decodeWait } from "./calls.ts";
import { outcomeLost, shardUnavailable } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { type Attempts, FIRST_ATTEMPT, type Router } from "./router.ts";

export interface ForwardedWaitParts {
  readonly router: Router;
  readonly clients: Pick<ClientRegistry, "get" | "setWaiting">;
  readonly runtime: TimeoutRuntime;
}

type End = "timeout" | "error" | "disconnect";

export class ForwardedWait {
  readonly reply: LaterReply;
  readonly #parts: ForwardedWaitParts;
  readonly #id: number;
  #exchange: Exchange | undefined;
  #timer: Timer | undefined;
  #isBlocked = false;
  #end: End | undefined;

  constructor(parts: ForwardedWaitParts, call: Call) {
    this.#parts = parts;
    this.#id = call.caller.id;
    this.reply = this.#run(call).finally(() => {
      this.#timer?.cancel();
      parts.clients.setWaiting(this.#id, undefined);
    });
  }

  async #run(first: Call): LaterReply {
    const { router, clients } = this.#parts;
    let call = first;
    for (let attempts: Attempts | undefined = FIRST_ATTEMPT; ;) {
      const shard = router.shardFor(call.slot);
      const exchange = router.open(shard, call, attempts);
      this.#exchange = exchange;
      let { kind, bytes } = await exchange.next();
      if (kind === "blocked") {
        const { timeoutMs, request } = decodeWait(bytes);
        // The request now names the position after which XREAD waits for entries.
        call = { ...call, body: request };
        attempts = FIRST_ATTEMPT;
        this.#block(timeoutMs);
        ({ kind, bytes } = await exchange.next());
      }
      if (kind === "done") return lateBytes(bytes);
      if (kind === "lost" && call.writes) return lateBytes(outcomeLost(exchange.member));
      if (this.#end === undefined) attempts = await router.pause(attempts);
      if (clients.get(this.#id) === undefined) this.#end = "disconnect";
      if (this.#end !== undefined) return this.#ended(this.#end);
      if (attempts === undefined) return lateBytes(shardUnavailable(shard.number));
    }
  }

  #block(timeoutMs: number): void {
    if (this.#isBlocked) return;
    this.#isBlocked = true;
    const { clients, runtime } = this.#parts;
    if (timeoutMs !== 0)
      this.#timer = afterTimeout(runtime, timeoutMs, () => this.#cancel("timeout"));
    const release = (reason: End) => {
      this.#cancel(reason);
      return true;
    };
    // The connection stays open, because the shard may have popped an element for it already.
    clients.setWaiting(this.#id, release, () => !release("disconnect"), timeoutMs);
  }

  #cancel(reason: End): void {
    this.#end ??= reason;
    this.#parts.clients.setWaiting(this.#id, undefined);
    this.#exchange!.cancel();
  }

  #ended(end: End): LateWrite {
    if (end === "timeout") return (reply) => reply.nullArray();
    if (end === "error") return (reply) => reply.error(UNBLOCKED);
    this.#parts.clients.get(this.#id)?.kill(true);
    return () => {};
  }
}
