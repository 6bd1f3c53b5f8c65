/**
 * Runs a blocking command, such as BLPOP, on a strict database. Whenever it is the client's turn
 * (see WaitingLines), the command is proposed to the Raft log again. Each attempt sees the data at
 * its position in the log, so no two clients can take the same element.
 */
import type { Runtime } from "../../base/runtime.ts";
import { BlockedWait, UNBLOCKED_REPLY } from "../../engine/blocked-wait.ts";
import type { BlockedClients, Client } from "../../engine/client.ts";
import type { LaterReply, LateWrite } from "../../engine/kernel-driver.ts";
import type { WaiterId, WaitingLines } from "../machine/waiting-lines.ts";
import type { StrictMember } from "../member.ts";
import type { Done } from "./proposals.ts";

export interface BlockedParts {
  readonly lines: WaitingLines;
  readonly runtime: Pick<Runtime, "after">;
  readonly clients: BlockedClients;
  readonly member: Pick<StrictMember, "outageReason">;
  /** See Client.onBlocked. */
  readonly blocked?: Client["onBlocked"];
  /** Returns the reply for a StrictError, and rethrows any other error. */
  errorReply(error: unknown): Uint8Array;
  /** Reports an error reply that was not produced by applying the log. */
  failed(line: Uint8Array): void;
  /**
   * Runs the command `words` through the log. Without `words`, only announces to the other members
   * that the client has stopped waiting. Rejects with StrictError.
   */
  attempt(waiter: WaiterId, words: readonly Uint8Array[] | undefined): Promise<Done>;
}

export class BlockedClient {
  readonly reply: LaterReply;
  readonly #parts: BlockedParts;
  readonly #waiter: WaiterId;
  readonly #wait: BlockedWait;

  /** `id` is the client ID. */
  constructor(parts: BlockedParts, id: number, words: readonly Uint8Array[]) {
    this.#parts = parts;
    this.#wait = new BlockedWait(parts, id);
    this.#waiter = parts.lines.enter(() => this.#wait.call());
    this.reply = this.#run(id, words);
  }

  async #run(id: number, words: readonly Uint8Array[]): LaterReply {
    const { clients, lines, member } = this.#parts;
    try {
      const queued = lines.window.take(this.#waiter.number, false);
      if (queued !== undefined) {
        await queued;
        // An element popped for a client that has disconnected would be lost.
        if (clients.get(id)?.isFinishing !== false) return (reply) => reply.nullArray();
      }
      const { replies, waitRequest } = await this.#attempt(words);
      if (waitRequest === undefined) return raw(replies);
      this.#parts.blocked?.(waitRequest);
      const found = await this.#retry(waitRequest.args ?? words, waitRequest.timeoutMs);
      if (found !== undefined) return raw(found);
      if (this.#wait.end !== "error") return (reply) => reply.nullArray();
      this.#parts.failed(UNBLOCKED_REPLY);
      return raw(UNBLOCKED_REPLY);
    } catch (error) {
      // Without a majority, the attempts of all other blocked clients fail too, and report that.
      if (member.outageReason !== undefined) lines.callAll();
      return raw(this.#parts.errorReply(error));
    } finally {
      lines.window.release(this.#waiter.number);
      if (lines.leave(this.#waiter)) void this.#announceLeaving();
    }
  }

  /** Runs an attempt in the window slot that this client holds, and releases the slot. */
  async #attempt(words: readonly Uint8Array[] | undefined): Promise<Done> {
    try {
      return await this.#parts.attempt(this.#waiter, words);
    } finally {
      this.#parts.lines.window.release(this.#waiter.number);
    }
  }

  async #announceLeaving(): Promise<void> {
    const queued = this.#parts.lines.window.take(this.#waiter.number, false);
    if (queued !== undefined) await queued;
    // If the announcement is lost, the other members skip this client when its turn comes.
    await this.#attempt(undefined).catch(() => undefined);
  }

  /** Retries the command until it finds data. Returns undefined if the wait was ended. */
  #retry(words: readonly Uint8Array[], timeoutMs: number): Promise<Uint8Array | undefined> {
    const attempt = async () => {
      const { replies, waitRequest } = await this.#attempt(words);
      return waitRequest === undefined ? replies : undefined;
    };
    const takeSlot = () => this.#parts.lines.window.take(this.#waiter.number, true);
    return this.#wait.run(timeoutMs, attempt, takeSlot);
  }
}

const raw =
  (bytes: Uint8Array): LateWrite =>
  (reply) =>
    reply.raw(bytes);
