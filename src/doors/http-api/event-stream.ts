/**
 * Delivers Pub/Sub messages as server-sent events, at /subscribe/CHANNEL/… and
 * /psubscribe/PATTERN/…. Events use Upstash's format, which EventSource in browsers also reads:
 *
 *   data: subscribe,CHANNEL,1
 *   data: message,CHANNEL,TEXT
 *   data: pmessage,PATTERN,CHANNEL,TEXT
 */

import type { Runtime, Timer } from "../../base/runtime.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { MemoryClient } from "../../client/memory-client.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { EventFormat } from "./event-formats.ts";

/** The content type of an event stream. */
export const EVENT_STREAM_TYPE = "text/event-stream";
/**
 * Interval between keep-alive comments, in ms. Proxies close connections that are idle for a
 * minute.
 */
const COMMENT_MS = 25_000;

const TEXT = /* @__PURE__ */ new TextEncoder();

export class EventStream {
  readonly body: ReadableStream<Uint8Array>;
  readonly #client: MemoryClient;
  readonly #format: EventFormat;
  readonly #timer: Timer;
  #controller!: ReadableStreamDefaultController<Uint8Array>;

  /**
   * Forwards the messages that `client` receives. The client must use RESP3 and must not have
   * subscribed yet.
   */
  constructor(client: MemoryClient, runtime: Pick<Runtime, "every">, format: EventFormat) {
    this.#client = client;
    this.#format = format;
    this.body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#controller = controller;
        },
        pull: () => this.#noteUnread(),
        cancel: () => client.hangUp(),
      },
      { highWaterMark: 0, size: ({ length }) => length },
    );
    for (const kind of ["message", "pmessage"]) {
      client.listen(kind, {
        pushed: (items) => this.sendEvent([kind, ...items.map(bulkText)]),
        ended: () => this.#end(),
      });
    }
    this.#timer = runtime.every(COMMENT_MS, () => this.#send(":\n\n"));
  }

  /** Sends an event. */
  sendEvent(words: readonly string[]): void {
    this.#send(this.#format(words));
  }

  #send(text: string): void {
    this.#controller.enqueue(TEXT.encode(text));
    this.#noteUnread();
  }

  /** Reports the unread bytes to the node, which disconnects the client if there are too many. */
  #noteUnread(): void {
    this.#client.noteUnread(Math.max(0, -(this.#controller.desiredSize ?? 0)));
  }

  #end(): void {
    this.#timer.cancel();
    try {
      if (this.#client.bufferedBytes === 0) this.#controller.close();
      else this.#controller.error(new Error("the client is not reading its events"));
    } catch {
      // The client has already disconnected.
    }
  }
}

/**
 * Returns true if a command is SUBSCRIBE or PSUBSCRIBE, which are answered with an event stream.
 */
export const isSubscription = ([name]: readonly CommandArgument[]): boolean =>
  /^p?subscribe$/i.test(name instanceof Uint8Array ? decodeUtf8(name) : String(name));

const bulkText = (value: RespValue): string =>
  value.type === "bulk" ? decodeUtf8(value.bytes) : "";
