// A client that waits in a command: until it is answered, until a time, or until another client lets it go on.

import type { Runtime, Timer } from "../base/runtime.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { UNBLOCKED } from "../engine/client.ts";
import type { LaterReply, LateWrite } from "../engine/kernel-driver.ts";
import type { ClientRegistry } from "./clients.ts";
import type { SessionCall } from "./session-command.ts";

export interface WaitingParts {
  readonly clients: Pick<ClientRegistry, "setWaiting">;
  readonly runtime: Pick<Runtime, "after">;
  /** Of the client. */
  readonly id: number;
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Writes what it is answered when the time is over. */
  readonly timedOut: LateWrite;
  /** It waits no more, whatever the reason. */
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
    clients.setWaiting(id, release, () => this.answer(() => {}));
    this.#timer = timeoutMs === 0 ? undefined : runtime.after(timeoutMs, () => release("timeout"));
  }

  get isAnswered(): boolean {
    return this.#isAnswered;
  }

  /** Lets it go on with this answer, unless it has had one. */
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
 * Has the client wait for `timeoutMs` (0: for ever), and answer what `write` writes then. CLIENT UNBLOCK ends it sooner, as if
 * the time had passed or with an error.
 */
export function waitFor(
  { host, session }: SessionCall,
  timeoutMs: number,
  write: (reply: RespWriter) => void,
): LaterReply {
  const { clients, runtime } = host;
  const { id } = session.facts;
  return new WaitingClient({ clients, runtime, id, timeoutMs, timedOut: write }).reply;
}

function writeUnblocked(reply: RespWriter): void {
  reply.error(UNBLOCKED);
}
