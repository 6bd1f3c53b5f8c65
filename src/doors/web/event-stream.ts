/**
 * Messages of channels as server-sent events: /subscribe/CHANNEL/…, and /psubscribe/PATTERN/… for patterns. Each event is a line as
 * Upstash has it, which browsers (EventSource) read, too:
 *
 *   data: subscribe,CHANNEL,1        data: message,CHANNEL,TEXT        data: pmessage,PATTERN,CHANNEL,TEXT
 */
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { MemoryClient } from "../../client/memory-client.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { EventFormat } from "./event-formats.ts";

/** The type of such an answer. */
export const EVENT_STREAM_TYPE = "text/event-stream";
/** Proxies close what is silent for a minute, in ms. */
const COMMENT_MS = 25_000;

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

export class EventStream {
  readonly body: ReadableStream<Uint8Array>;
  readonly #client: MemoryClient;
  readonly #format: EventFormat;
  readonly #timer: Timer;
  #controller!: ReadableStreamDefaultController<Uint8Array>;

  /** Has `client`, which speaks protocol 3 and has not subscribed yet, tell what it hears. */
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
        pushed: (items) => this.tell([kind, ...items.map(textOf)]),
        ended: () => this.#end(),
      });
    }
    this.#timer = runtime.every(COMMENT_MS, () => this.#send(":\n\n"));
  }

  /** Sends an event. */
  tell(words: readonly string[]): void {
    this.#send(this.#format(words));
  }

  #send(text: string): void {
    this.#controller.enqueue(TEXT.encode(text));
    this.#noteUnread();
  }

  /** The node sees what the client has not taken, and cuts it off where that is too much. */
  #noteUnread(): void {
    this.#client.unreadBytes = Math.max(0, -(this.#controller.desiredSize ?? 0));
  }

  #end(): void {
    this.#timer.cancel();
    try {
      if (this.#client.unreadBytes === 0) this.#controller.close();
      else this.#controller.error(new Error("the client is not reading its events"));
    } catch {
      // The client has hung up.
    }
  }
}

/** Whether a command of a path is answered by such a stream. */
export const isSubscription = ([name]: readonly CommandArgument[]): boolean =>
  /^p?subscribe$/i.test(name instanceof Uint8Array ? UTF8.decode(name) : String(name));

const textOf = (value: RespValue): string =>
  value.type === "bulk" ? UTF8.decode(value.bytes) : "";
