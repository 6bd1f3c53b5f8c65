// The wait of a blocked client in a replicated keyspace, where each attempt to run its command is a
// request to other members.

import { afterTimeout, type TimeoutRuntime } from "../base/application-time.ts";
import { type BlockedClients, UNBLOCKED } from "./client.ts";

/** The error reply after CLIENT UNBLOCK … ERROR. */
export const UNBLOCKED_REPLY = new TextEncoder().encode(`-${UNBLOCKED}\r\n`);

export interface BlockedWaitParts {
  readonly runtime: TimeoutRuntime;
  readonly clients: BlockedClients;
}

export class BlockedWait {
  readonly #parts: BlockedWaitParts;
  readonly #id: number;
  #end: "timeout" | "error" | undefined;
  #isCalled = false;
  #wake = (): void => {};

  /** `id` is the client ID. */
  constructor(parts: BlockedWaitParts, id: number) {
    this.#parts = parts;
    this.#id = id;
  }

  /** The reason why the wait ended. Undefined while the client is still blocked. */
  get end(): "timeout" | "error" | undefined {
    return this.#end;
  }

  /** Gives the client a turn. If an attempt is in flight, the turn follows that attempt. */
  call(): void {
    this.#isCalled = true;
    this.#wake();
  }

  /** Ends the wait, because of a timeout, CLIENT UNBLOCK or a disconnect. */
  readonly cancel = (reason: "timeout" | "error" = "timeout"): true => {
    this.#parts.clients.setWaiting(this.#id, undefined);
    this.#end ??= reason;
    this.#wake();
    return true;
  };

  /**
   * Blocks the client, and runs `attempt` in each of its turns until that returns a reply. Returns
   * undefined after a timeout, CLIENT UNBLOCK or a disconnect. A wait ends only between attempts,
   * because an element that an attempt pops must reach the client.
   *
   * `prepare` may delay an attempt. The wait can still end during that delay.
   */
  async run(
    timeoutMs: number,
    attempt: () => Promise<Uint8Array | undefined>,
    prepare: () => Promise<void> | undefined,
  ): Promise<Uint8Array | undefined> {
    const { clients, runtime } = this.#parts;
    const mark = (giveUp?: () => void) =>
      clients.setWaiting(this.#id, this.cancel, giveUp, timeoutMs);
    mark(this.cancel);
    const timer =
      timeoutMs === 0 ? undefined : afterTimeout(runtime, timeoutMs, () => this.cancel());
    try {
      for (await this.#turn(); this.#end === undefined; await this.#turn()) {
        const prepared = prepare();
        if (prepared !== undefined) await prepared;
        // After a stall, the client may have disconnected long ago.
        const checked = clients.get(this.#id)?.origin?.untilChecked();
        if (checked !== undefined) await checked;
        if (this.#end !== undefined) break;
        this.#isCalled = false;
        // A connection that is finishing must stay open for the reply of this attempt.
        mark();
        const reply = await attempt();
        if (reply !== undefined) return reply;
        if (this.#end === undefined) mark(this.cancel);
      }
      return undefined;
    } finally {
      timer?.cancel();
      clients.setWaiting(this.#id, undefined);
    }
  }

  async #turn(): Promise<void> {
    if (this.#isCalled || this.#end !== undefined) return;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }
}
