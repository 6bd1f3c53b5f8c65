/**
 * A Pub/Sub subscription that reconnects automatically. Messages that are published while it is
 * disconnected are lost.
 */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { Message, Subscriptions } from "./messages.ts";
import type { NodeConnection } from "./pipelined-client.ts";
import { replyError } from "./plain-reply.ts";
import { ReadQueue } from "./read-queue.ts";
import { type OpenedConnection, StandingConnection } from "./standing-connection.ts";
import { isPermanent } from "./stream-client.ts";

export interface SubscriptionParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  /** Opens a dedicated connection. Throws RingletError if no connection can be opened. */
  readonly connect: () => NodeConnection;
  /** Called once when the subscription ends. */
  readonly closed: (subscription: Subscription) => void;
}

/** Limits on unread messages. Exceeding either ends the subscription with SUBSCRIBER_SLOW. */
const MAX_WAITING = 100_000;
const MAX_WAITING_BYTES = 32 * 1024 * 1024;

/** A Pub/Sub subscription. Read its messages with `for await` or with onMessage(). */
export class Subscription implements AsyncIterableIterator<Message> {
  /**
   * Resolves when the node has confirmed the subscription. Messages published after that are
   * delivered. Rejects with RingletError if the subscription fails or is closed first.
   */
  readonly ready: Promise<void>;
  readonly #parts: SubscriptionParts;
  readonly #wanted: Subscriptions;
  readonly #queue = new ReadQueue<Message>();
  readonly #listeners = new Set<(message: Message) => void>();
  #waitingBytes = 0;
  readonly #connection: StandingConnection;
  #isClosed = false;
  #settle: { resolve(): void; reject(error: RingletError): void } | undefined;
  readonly #abort = () => this.close();

  constructor(parts: SubscriptionParts, wanted: Subscriptions) {
    this.#parts = parts;
    this.#wanted = wanted;
    const { runtime, connect } = parts;
    this.#connection = new StandingConnection({
      runtime,
      connect,
      begin: (opened) => this.#begin(opened),
      lost: (error) => this.#lost(error),
      failed: (error) => this.#end(error),
    });
    this.ready = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    // Avoid an unhandled rejection. Callers that do not await `ready` get the error from the
    // iterator.
    this.ready.catch(() => {});
    onAbort(wanted.signal, this.#abort);
    if (wanted.signal?.aborted) this.close();
    else this.#connection.open();
  }

  /** True if the subscription has ended. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Calls `listener` for every message, starting with any unread messages. Use this instead of
   * iterating. Returns a function that removes the listener.
   */
  onMessage(listener: (message: Message) => void): () => void {
    this.#listeners.add(listener);
    this.#waitingBytes = 0;
    for (const message of this.#queue.takeAll()) callEach([listener], message);
    return () => this.#listeners.delete(listener);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns the next message. If the subscription has failed, rejects once with RingletError. */
  async next(): Promise<IteratorResult<Message>> {
    const result = await this.#queue.next();
    if (result.done !== true) this.#waitingBytes -= result.value.message.length;
    return result;
  }

  async return(): Promise<IteratorResult<Message>> {
    this.close();
    return { value: undefined, done: true };
  }

  /** Unsubscribes and discards unread messages. */
  close(): void {
    this.#queue.takeAll();
    this.#end();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #end(failure?: RingletError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    offAbort(this.#wanted.signal, this.#abort);
    this.#parts.closed(this);
    this.#connection.hangUp();
    this.#settle?.reject(failure ?? new RingletError("CLOSED", "the subscription was closed"));
    this.#queue.end(failure);
  }

  #begin(opened: OpenedConnection): void {
    opened.listen("message", ([channel, text]) => this.#take({ channel: channel!, text: text! }));
    opened.listen("pmessage", ([pattern, channel, text]) =>
      this.#take({ pattern: pattern!, channel: channel!, text: text! }),
    );
    const { channels, patterns } = this.#wanted;
    let left = 0;
    for (const [name, names] of [
      ["SUBSCRIBE", channels],
      ["PSUBSCRIBE", patterns],
    ] as const) {
      if (names.length === 0) continue;
      left++;
      opened.send([name, ...names], (value) => {
        if (value.type === "error") this.#lost(replyError(value.text));
        else if (--left === 0) this.#begun();
      });
    }
  }

  #begun(): void {
    this.#connection.proven();
    this.#settle?.resolve();
    this.#settle = undefined;
  }

  #take(received: {
    readonly channel: RespValue;
    readonly text: RespValue;
    readonly pattern?: RespValue;
  }): void {
    const { pattern } = received;
    const message = {
      channel: decodeUtf8(bytesOf(received.channel)),
      message: bytesOf(received.text).slice(),
      ...(pattern === undefined ? {} : { pattern: decodeUtf8(bytesOf(pattern)) }),
    };
    if (this.#listeners.size !== 0) {
      callEach(this.#listeners, message);
      return;
    }
    this.#waitingBytes += message.message.length;
    this.#queue.push(message);
    if (this.#queue.size <= MAX_WAITING && this.#waitingBytes <= MAX_WAITING_BYTES) return;
    const text = `more than ${MAX_WAITING} messages or ${MAX_WAITING_BYTES} bytes were unread, so the subscription was closed; later messages are lost. Read messages faster, or use onMessage()`;
    this.#end(new RingletError("SUBSCRIBER_SLOW", text));
  }

  #lost(error: RingletError): void {
    this.#connection.hangUp();
    if (isPermanent(error)) this.#end(error);
    else this.#connection.retry();
  }
}

const bytesOf = (value: RespValue): Uint8Array => (value.type === "bulk" ? value.bytes : NOTHING);

const NOTHING = new Uint8Array(0);
