/** Presents an authenticated session between two instances as the byte stream of a channel. */
import type { LinkSession } from "../../link/link.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { type SessionHandler, sendMessage } from "../instance-links.ts";
import { MAX_UNSENT_BYTES } from "./channel.ts";

export class SessionStream implements ByteStream, SessionHandler {
  readonly remoteAddress: string;
  readonly localAddress = "";
  /** Called once: with true before the first input, or with false if the peer closes without any. */
  onAnswer: ((hasAnswered: boolean) => void) | undefined;
  readonly #session: LinkSession;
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
    this.#flush();
  }

  #flush(): void {
    const session = this.#session;
    while (this.#queue.length !== 0 && session.bufferedBytes <= MAX_UNSENT_BYTES) {
      const part = this.#queue.shift()!;
      this.#queuedBytes -= part.length;
      sendMessage(session, part);
    }
    if (this.#isEnding && this.#queuedBytes === 0) this.destroy();
    if (this.#awaitsDrain || session.bufferedBytes === 0) return;
    this.#awaitsDrain = true;
    session.whenDrained(() => {
      this.#awaitsDrain = false;
      this.#flush();
      if (this.#queuedBytes === 0) this.#handler?.drained();
    });
  }

  pause(): void {
    this.#session.pause();
  }

  resume(): void {
    this.#session.resume();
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
    this.#handler?.received(body);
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
