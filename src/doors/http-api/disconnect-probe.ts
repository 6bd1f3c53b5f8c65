/**
 * Detects that an HTTP client has disconnected, in runtimes that report this only by failing a
 * write to the response body (Durable Objects).
 *
 * A blocking command probes its client before it removes an element. The first probe sends the
 * response headers early, and each probe writes padding. The reply follows in the same body.
 */
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import type { WebAnswer } from "./commands.ts";
import type { ReplyFormat } from "./formats.ts";
import { type WebBody, wholeBody } from "./written-reply.ts";

export interface DisconnectProbeParts {
  readonly openPipe: () => TransformStream<Uint8Array, Uint8Array>;
  readonly runtime: Pick<Runtime, "after">;
  readonly format: ReplyFormat;
  /** The request's signal. With `enable_request_signal`, sending the headers can abort it. */
  readonly signal: Pick<AbortSignal, "aborted">;
}

/** Time for a closed connection to reject the first write, so that the second fails, in ms. */
const RESET_MS = 25;

const TEXT = new TextEncoder();

export class DisconnectProbe {
  readonly #parts: DisconnectProbeParts;
  #writer: WritableStreamDefaultWriter<Uint8Array> | undefined;
  #respondEarly: (answer: WebAnswer) => void = () => {};
  #hasFailed = false;

  constructor(parts: DisconnectProbeParts) {
    this.#parts = parts;
  }

  /**
   * Resolves to the response: `answered` itself, unless a probe has to start the response first.
   */
  respond(answered: Promise<WebAnswer>): Promise<WebAnswer> {
    return new Promise((resolve, reject) => {
      this.#respondEarly = resolve;
      answered
        .then((answer) => {
          if (this.#writer === undefined) resolve(this.#piped(answer));
          else this.#finish(answer);
        })
        .catch((error: Error) => {
          if (this.#writer === undefined) reject(error);
          else this.#finish({ status: 503, body: "", error: `ERR ${error.message}` });
        });
    });
  }

  /** Probes the client. Never rejects, and stays pending while nobody reads the response body. */
  readonly isConnected = async (): Promise<boolean> => {
    const { openPipe, runtime, format, signal } = this.#parts;
    if (this.#writer === undefined) {
      const { readable, writable } = openPipe();
      this.#writer = writable.getWriter();
      this.#respondEarly({ status: 200, type: format.type, body: readable });
    }
    await this.#write(format.padding);
    await sleep(runtime, RESET_MS);
    await this.#write(format.padding);
    return !this.#hasFailed && !signal.aborted;
  };

  /** Passes an event stream through a pipe, so that a failed write ends the subscription. */
  #piped(answer: WebAnswer): WebAnswer {
    if (!(answer.body instanceof ReadableStream)) return answer;
    const { readable, writable } = this.#parts.openPipe();
    answer.body.pipeTo(writable).catch(() => {});
    return { ...answer, body: readable };
  }

  /** Completes an early response. Its status is already sent, so an error is only in the body. */
  #finish({ body, error }: WebAnswer): void {
    const { format } = this.#parts;
    void this.#write(
      error === undefined ? (body as WebBody) : format.one({ type: "error", text: error }),
    );
    this.#writer!.close().catch(() => {});
  }

  #write(body: WebBody): Promise<void> {
    const whole = wholeBody(body);
    return this.#writer!.write(typeof whole === "string" ? TEXT.encode(whole) : whole).catch(() => {
      this.#hasFailed = true;
    });
  }
}
