// Tracks a blocked client until it gets a reply, times out, or is released by CLIENT UNBLOCK.

import { afterTimeout, type TimeoutRuntime } from "../base/application-time.ts";
import type { Timer } from "../base/runtime.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { type Client, UNBLOCKED } from "../engine/client.ts";
import type { LaterReply, LateWrite } from "../engine/kernel-driver.ts";
import type { ClientRegistry } from "./clients.ts";

export interface WaitingParts {
  readonly clients: Pick<ClientRegistry, "setWaiting">;
  readonly runtime: TimeoutRuntime;
  /** The client ID. */
  readonly id: number;
  /** The timeout in ms. 0 waits forever. */
  readonly timeoutMs: number;
  /** Writes the reply on timeout. */
  readonly timedOut: LateWrite;
  /** Called when the wait ends for any reason. */
  readonly ended?: () => void;
}

export class WaitingClient {
  readonly reply: LaterReply;
  readonly #parts: WaitingParts;
  readonly #timer: Timer | undefined;
  #isAnswered = false;
  #resolve: (write: LateWrite) => void = () => {};

  constructor(parts: WaitingParts) {
    const { clients, runtime, id, timeoutMs, timedOut } = parts;
    this.#parts = parts;
    this.reply = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    const release = (reason: "timeout" | "error") => {
      this.answer(reason === "timeout" ? timedOut : writeUnblocked);
      return true;
    };
    clients.setWaiting(id, release, () => this.answer(() => {}), timeoutMs);
    this.#timer =
      timeoutMs === 0 ? undefined : afterTimeout(runtime, timeoutMs, () => release("timeout"));
  }

  get isAnswered(): boolean {
    return this.#isAnswered;
  }

  /** Unblocks the client with this reply. Does nothing if the client was already answered. */
  answer(write: LateWrite): void {
    if (this.#isAnswered) return;
    this.#isAnswered = true;
    const { clients, id, ended } = this.#parts;
    this.#timer?.cancel();
    clients.setWaiting(id, undefined);
    ended?.();
    this.#resolve(write);
  }
}

/**
 * Blocks the client for `timeoutMs` (0 means forever), and then replies with `write`. CLIENT
 * UNBLOCK ends the wait early, either like a timeout or with an error.
 */
export function waitFor(
  { host, session }: { host: Pick<WaitingParts, "clients" | "runtime">; session: Client },
  timeoutMs: number,
  write: (reply: RespWriter) => void,
): LaterReply {
  const { clients, runtime } = host;
  const { id } = session;
  return new WaitingClient({ clients, runtime, id, timeoutMs, timedOut: write }).reply;
}

function writeUnblocked(reply: RespWriter): void {
  reply.error(UNBLOCKED);
}
