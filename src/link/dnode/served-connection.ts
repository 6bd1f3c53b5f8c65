/**
 * Serves an incoming dnode connection: passes each request to a handler and writes the replies in
 * request order.
 */
import { concat } from "../../codec/concat.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { AnswerMany } from "./bulk.ts";
import { DnodeInbound, type DnodeInboundOptions, type DnodeRequest } from "./inbound.ts";

/**
 * An encoded reply, which is empty if the peer expects no reply. "none" means that no reply is
 * possible, and the connection is closed instead.
 */
export type DnodeAnswer = Uint8Array | "none";

/**
 * Executes a peer's request. A returned promise must settle, because it blocks all later replies
 * until it does.
 */
export type ServeRequest = (request: DnodeRequest) => DnodeAnswer | Promise<DnodeAnswer>;

export interface ServedConnectionOptions extends Omit<DnodeInboundOptions, "answerMany"> {
  readonly stream: ByteStream;
  readonly serve: ServeRequest;
  /** Handles gossip. If omitted, gossip is ignored. */
  gossip?(text: Uint8Array, type: number): void;
  /** Executes simple requests in bulk. If omitted, all requests go to `serve`. */
  readonly answerMany?: AnswerMany | undefined;
  /**
   * Reading pauses while either the unsent replies or the unanswered requests exceed this many
   * bytes.
   */
  readonly maxWaitingBytes: number;
  /**
   * Called once, when the connection has closed. `code` is set if the peer's input caused the
   * close.
   */
  closed(connection: ServedConnection, code: string | undefined): void;
}

export class ServedConnection implements StreamHandler {
  readonly #options: ServedConnectionOptions;
  readonly #inbound: DnodeInbound;
  /** Total size of the requests that have no reply yet, in bytes. */
  #waitingBytes = 0;
  /** Replies that are ready to be written. */
  readonly #leaving: Uint8Array[] = [];
  #isPaused = false;
  /**
   * True if no more requests will be read. The connection closes once all requests have been
   * answered.
   */
  #isEnding = false;
  #code: string | undefined;
  #isOver = false;
  #hasSpoken = false;

  constructor(options: ServedConnectionOptions) {
    this.#options = options;
    const { answerMany, ...others } = options;
    this.#inbound = new DnodeInbound({
      ...others,
      answerMany:
        answerMany &&
        ((input) => answerMany(input, (answers) => this.#leaving.push(answers.slice()))),
    });
  }

  /** True if the peer has sent any data. */
  get hasSpoken(): boolean {
    return this.#hasSpoken;
  }

  received(bytes: Uint8Array): void {
    if (this.#isOver || this.#isEnding || bytes.length === 0) return;
    this.#hasSpoken = true;
    for (const event of this.#inbound.received(bytes)) {
      if (event.kind === "request") this.#serve(event.request);
      else if (event.kind === "gossip") this.#options.gossip?.(event.payload, event.type);
      else this.#endBecause(event.code);
    }
    this.#settle();
  }

  /** Handles the end of the peer's input. Outstanding requests are still answered. */
  ended(): void {
    this.#isEnding = true;
    this.#settle();
  }

  drained(): void {
    this.#settle();
  }

  closed(): void {
    this.#finish();
  }

  /** Closes the connection immediately. */
  destroy(): void {
    this.#options.stream.destroy();
    this.#finish();
  }

  #serve(request: DnodeRequest): void {
    const { ticket, payload } = request;
    const answer = this.#options.serve(request);
    if (!(answer instanceof Promise)) {
      this.#answer(ticket, answer);
      return;
    }
    this.#waitingBytes += payload.length;
    const answered = (late: DnodeAnswer) => {
      this.#waitingBytes -= payload.length;
      this.#answer(ticket, late);
      this.#settle();
    };
    answer.then(answered, () => answered("none"));
  }

  #answer(ticket: number, answer: DnodeAnswer): void {
    if (this.#isOver) return;
    const { send, isOver } = this.#inbound.answer(ticket, answer);
    if (send.length > 0) this.#leaving.push(send);
    if (isOver) this.#endBecause("NO_ANSWER");
  }

  #endBecause(code: string): void {
    this.#code ??= code;
    this.#isEnding = true;
  }

  /** Writes pending replies, applies backpressure, and closes the connection if no work remains. */
  #settle(): void {
    if (this.#isOver) return;
    const { stream, maxWaitingBytes, limits } = this.#options;
    if (this.#leaving.length > 0) stream.write(concat(this.#leaving.splice(0)));
    const mayAnswerMore = this.#inbound.outstanding > 0 && this.#code !== "NO_ANSWER";
    if (this.#isEnding && !mayAnswerMore) {
      stream.end();
      this.#finish();
      return;
    }
    const isFull =
      stream.bufferedBytes > maxWaitingBytes ||
      this.#waitingBytes > maxWaitingBytes ||
      this.#inbound.outstanding > limits.maxOutstanding / 2;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) stream.pause();
    else stream.resume();
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.closed(this, this.#code);
  }
}
