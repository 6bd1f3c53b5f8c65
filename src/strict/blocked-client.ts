/**
 * A client whose command waits until there is something at its keys (BLPOP …). The command goes into the log again when it is its turn (see
 * WaitingLines), so it finds what is there then, and what it takes nobody else gets.
 */
import type { Runtime } from "../base/runtime.ts";
import type { ClientRegistry } from "../doors/resp/clients.ts";
import type { LaterReply, LateWrite } from "../doors/resp/feeder.ts";
import { UNBLOCKED } from "../doors/resp/waiting.ts";
import type { KeyWish } from "../store/waits/key-wish.ts";
import type { Done, Units } from "./units.ts";
import { RETRY_MS, type WaiterId, type WaitingLines } from "./waiting-lines.ts";

export interface BlockedParts {
  readonly lines: WaitingLines;
  readonly units: Pick<Units, "errorReplies">;
  readonly runtime: Pick<Runtime, "after">;
  readonly clients: Pick<ClientRegistry, "setWaiting">;
  /** The client gets an error that the log has not made. */
  failed(line: Uint8Array): void;
  /** Has the command run by the log, with these arguments; without any, the others only hear that it waits no more. Rejects with StrictError. */
  attempt(waiter: WaiterId, words: readonly Uint8Array[] | undefined): Promise<Done>;
}

const UNBLOCKED_REPLY = new TextEncoder().encode(`-${UNBLOCKED}\r\n`);

export class BlockedClient {
  readonly reply: LaterReply;
  readonly #parts: BlockedParts;
  readonly #waiter: WaiterId;
  /** Why it waits no more; undefined: it does. */
  #end: "timeout" | "error" | undefined;
  #isCalled = false;
  #wake = (): void => {};

  /** `id`: of the client. */
  constructor(parts: BlockedParts, id: number, words: readonly Uint8Array[]) {
    this.#parts = parts;
    this.#waiter = parts.lines.enter(() => {
      this.#isCalled = true;
      this.#wake();
    });
    this.reply = this.#run(id, words);
  }

  async #run(id: number, words: readonly Uint8Array[]): LaterReply {
    const { attempt, lines } = this.#parts;
    try {
      const { replies, wish } = await attempt(this.#waiter, words);
      if (wish === undefined) return raw(replies);
      const found = await this.#wait(id, wish.args ?? words, wish);
      if (found !== undefined) return raw(found);
      if (this.#end !== "error") return (reply) => reply.nullArray();
      this.#parts.failed(UNBLOCKED_REPLY);
      return raw(UNBLOCKED_REPLY);
    } catch (error) {
      return raw(this.#parts.units.errorReplies(error, 1));
    } finally {
      // If that is lost, the others pass it over when its turn has come.
      if (lines.leave(this.#waiter)) attempt(this.#waiter, undefined).catch(() => undefined);
    }
  }

  /** Undefined: it was ended, which happens between two attempts only: what one of them takes must reach the client. */
  async #wait(
    id: number,
    words: readonly Uint8Array[],
    { timeoutMs }: KeyWish,
  ): Promise<Uint8Array | undefined> {
    const { attempt, clients, runtime } = this.#parts;
    const end = (reason: "timeout" | "error" = "timeout"): boolean => {
      clients.setWaiting(id, undefined);
      this.#end ??= reason;
      this.#wake();
      return true;
    };
    clients.setWaiting(id, end, end);
    const timer = timeoutMs === 0 ? undefined : runtime.after(timeoutMs, () => end());
    try {
      for (await this.#turn(); this.#end === undefined; await this.#turn()) {
        this.#isCalled = false;
        const { replies, wish } = await attempt(this.#waiter, words);
        if (wish === undefined) return replies;
      }
      return undefined;
    } finally {
      timer?.cancel();
      clients.setWaiting(id, undefined);
    }
  }

  async #turn(): Promise<void> {
    if (this.#isCalled || this.#end !== undefined) return;
    await new Promise<void>((resolve) => {
      const timer = this.#parts.runtime.after(RETRY_MS, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
    this.#wake = () => {};
  }
}

const raw =
  (bytes: Uint8Array): LateWrite =>
  (reply) =>
    reply.raw(bytes);
