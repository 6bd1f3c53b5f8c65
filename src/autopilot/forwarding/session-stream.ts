/** Presents an authenticated session between two instances as the byte stream of a channel. */
import type { TurnBudget } from "../../base/turn-budget.ts";
import type { LinkSession } from "../../link/link.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { type SessionHandler, sendMessage } from "../instance-links.ts";
import { MAX_UNSENT_BYTES } from "./channel.ts";

/** Sending or relaying this much of long replies delays the other clients by about 10 ms. */
export const TURN_BYTES = 2 * 1024 * 1024;
/** The most that a session delivers before a pause takes effect. */
const CHUNK_BYTES = 64 * 1024;

export class SessionStream implements ByteStream, SessionHandler {
  readonly remoteAddress: string;
  readonly localAddress = "";
  /** Called once: with true before the first input, or with false if the peer closes without any. */
  onAnswer: ((hasAnswered: boolean) => void) | undefined;
  /** Returns the limit for the long output of all streams per turn of the event loop, if any. */
  sending: (() => TurnBudget | undefined) | undefined;
  /** If set, limits how much long input all streams together read per turn of the event loop. */
  reading: TurnBudget | undefined;
  readonly #session: LinkSession;
  /** The bytes sent since the last input or wait for a turn. A high count means a long reply. */
  #sentBytes = 0;
  /** The bytes received since the last write. A high count means a long reply. */
  #receivedBytes = 0;
  #awaitsSendingTurn = false;
  #awaitsReadingTurn = false;
  #isPaused = false;
  #handler: StreamHandler | undefined;
  /** Output waits here, because a session closes if its own queue grows too long. */
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #awaitsDrain = false;
  #isEnding = false;

  constructor(session: LinkSession, remoteAddress = session.remoteAddress) {
    this.#session = session;
    this.remoteAddress = remoteAddress;
  }

  get bufferedBytes(): number {
    return this.#queuedBytes + this.#session.bufferedBytes;
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
    if (!this.#session.isOpen) handler.closed();
  }

  /** Queues `bytes` without a copy, because a channel never reuses a frame. */
  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += MAX_UNSENT_BYTES) {
      this.#queue.push(bytes.subarray(at, at + MAX_UNSENT_BYTES));
    }
    this.#queuedBytes += bytes.length;
    this.#receivedBytes = 0;
    this.#flush();
  }

  #flush(): void {
    const session = this.#session;
    const budget = this.sending?.();
    while (this.#queue.length !== 0 && session.bufferedBytes <= MAX_UNSENT_BYTES) {
      if (budget !== undefined && this.#mustAwaitTurn(budget)) break;
      const part = this.#queue.shift()!;
      this.#queuedBytes -= part.length;
      this.#sentBytes += part.length;
      budget?.spend(part.length);
      sendMessage(session, part);
    }
    if (this.#isEnding && this.#queuedBytes === 0) this.destroy();
    if (this.#awaitsDrain || session.bufferedBytes === 0) return;
    this.#awaitsDrain = true;
    session.whenDrained(() => {
      this.#awaitsDrain = false;
      this.#sendMore();
    });
  }

  #sendMore(): void {
    this.#flush();
    if (this.#queuedBytes === 0) this.#handler?.drained();
  }

  /** Returns true if the output must wait for a turn. A stream may always send MAX_UNSENT_BYTES. */
  #mustAwaitTurn(budget: TurnBudget): boolean {
    if (this.#sentBytes < MAX_UNSENT_BYTES) return false;
    if (this.#awaitsSendingTurn) return true;
    if (budget.isAvailable) return false;
    this.#awaitsSendingTurn = true;
    budget.wait(() => {
      this.#awaitsSendingTurn = false;
      this.#sentBytes = 0;
      if (this.#session.isOpen) this.#sendMore();
    });
    return true;
  }

  pause(): void {
    this.#isPaused = true;
    this.#session.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#awaitsReadingTurn) this.#session.resume();
  }

  end(): void {
    this.#isEnding = true;
    this.#flush();
  }

  destroy(): void {
    this.onAnswer = undefined;
    this.#session.close("the client has gone");
  }

  received(body: Uint8Array): void {
    this.#reportAnswer(true);
    this.#sentBytes = 0;
    this.#receivedBytes += body.length;
    if (this.reading !== undefined && this.#receivedBytes > MAX_UNSENT_BYTES)
      this.#countLongInput(this.reading, body.length);
    this.#handler?.received(body);
  }

  #countLongInput(budget: TurnBudget, bytes: number): void {
    budget.spend(bytes);
    if (budget.isAvailable || this.#awaitsReadingTurn) return;
    this.#awaitsReadingTurn = true;
    this.#session.pause();
    budget.wait(() => {
      this.#awaitsReadingTurn = false;
      if (this.#isPaused) return;
      budget.spend(CHUNK_BYTES);
      this.#session.resume();
    });
  }

  closed(): void {
    this.#reportAnswer(false);
    this.#handler?.closed();
  }

  #reportAnswer(hasAnswered: boolean): void {
    const { onAnswer } = this;
    this.onAnswer = undefined;
    onAnswer?.(hasAnswered);
  }
}

/** A session that carries a client's bytes instead of a channel. */
export class ClientSessionStream extends SessionStream {
  override write(bytes: Uint8Array): void {
    super.write(new Uint8Array(bytes));
  }
}
