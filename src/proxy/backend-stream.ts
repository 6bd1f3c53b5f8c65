// In proxy mode, sits between a client's stream and the node's own connection handler (the door).
// Runs of ordinary requests go to the backend unchanged, and their replies go straight back. Only
// the requests that the node answers itself reach the door.

import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { ClientRequests, RequestClient, RequestRun, Wait } from "./backend-client.ts";
import { HeldRequests } from "./held-requests.ts";

const TEXT = new TextEncoder();

/** The door's connection handler, which answers the requests that are not forwarded. */
export interface LocalConnection extends StreamHandler {
  /** True while one of the client's commands is blocked in this handler. */
  readonly waiting: boolean;
  /** True if the client receives unsolicited messages. */
  isSubscribed: boolean;
  /** True while the BackendStream is holding back commands of the client. */
  isHeldByProxy: boolean;
  /** True if the connection should close once the received commands are answered. */
  readonly isFinishing: boolean;
  /** True if the node is shutting down, so that further input must not run. */
  readonly isStopping: boolean;
  /** Ends a blocking command for a shutdown. Returns true if its reply must be awaited. */
  unblockBackend?(): boolean;
  /** Count input and output bytes that bypassed this handler. */
  countRelayedInput(bytes: number): void;
  countRelayedOutput(bytes: number): void;
  /** Adjusts the count of input bytes that the BackendStream is holding. */
  holdInput(bytes: number): void;
  /** Closes the connection because the client does not read its replies. */
  cutOff(): void;
  readonly relayBudget?: RelayBudget | undefined;
}

/** Delays the requests that are expected to have a large reply, so that small ones can pass them. */
export interface RelayBudget {
  /**
   * Returns true if the requests must wait, and then calls `goOn` later. `hasEarlier` is true if
   * earlier replies are still missing.
   */
  defers(requests: Uint8Array, hasEarlier: boolean, goOn: () => void): boolean;
  /** Reports that all replies have arrived. */
  answered(): void;
}

export interface BackendStreamParts<Run extends RequestRun> {
  readonly stream: ByteStream;
  /** Creates the protocol-specific request handler. */
  readonly requests: (client: RequestClient) => ClientRequests<Run>;
  readonly limits: {
    /** The reply backlog in bytes above which the client's further requests wait. */
    readonly outputLimitBytes: number;
    /** The additional backlog allowed for in-flight requests before the client is disconnected. */
    readonly inFlightBudgetBytes: number;
    readonly maxRequestBytes: number;
  };
  /** Runs a task later in the current event loop turn. */
  readonly later: (task: () => void) => void;
}

export class BackendStream<Run extends RequestRun>
  implements ByteStream, StreamHandler, RequestClient
{
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly #parts: BackendStreamParts<Run>;
  readonly #stream: ByteStream;
  #door!: LocalConnection;
  readonly #held: HeldRequests;
  #wait: Wait | undefined;
  readonly #requests: ClientRequests<Run>;
  /** The number of bytes still to discard from a rejected request. */
  #skipped = 0;
  /**
   * Set once reading has stopped. This text is sent after the last reply, and then the stream ends.
   */
  #closingText: string | undefined;
  #ended = false;
  isClosed = false;
  #pausedByDoor = false;
  #paused = false;

  constructor(parts: BackendStreamParts<Run>) {
    this.#parts = parts;
    this.#stream = parts.stream;
    this.remoteAddress = parts.stream.remoteAddress;
    this.localAddress = parts.stream.localAddress;
    this.#requests = parts.requests(this);
    this.#held = new HeldRequests(
      (bytes, left) => this.#requests.rest(bytes, left),
      (bytes) => this.#door.holdInput(bytes),
    );
  }

  // ---- ByteStream, used by the door ----

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  get writeProgress(): number {
    return this.#stream.writeProgress ?? 0;
  }

  get heldBytes(): number {
    return this.#stream.heldBytes ?? 0;
  }

  start(handler: LocalConnection): void {
    this.#door = handler;
    this.#stream.start(this);
  }

  write(bytes: Uint8Array): void {
    this.#stream.write(bytes);
    if (this.#wait === "door") this.#parts.later(() => this.goOn("door"));
  }

  pause(): void {
    this.#pausedByDoor = true;
    this.#updateReading();
  }

  resume(): void {
    this.#pausedByDoor = false;
    this.#updateReading();
  }

  explain(why: ClosingReason): void {
    this.#stream.explain?.(why);
  }

  end(): void {
    this.endWith("");
  }

  destroy(): void {
    this.#stream.destroy();
  }

  // ---- RequestClient, used by the request handler ----

  get isFull(): boolean {
    return this.#stream.bufferedBytes > this.#parts.limits.outputLimitBytes;
  }

  get isSubscribed(): boolean {
    return this.#door.isSubscribed;
  }
  set isSubscribed(isSubscribed: boolean) {
    this.#door.isSubscribed = isSubscribed;
  }

  // ---- Input from the client ----

  received(bytes: Uint8Array): void {
    if (this.isClosed || this.#closingText !== undefined || this.#door.isStopping) return;
    this.#door.countRelayedInput(bytes.length);
    const skipped = Math.min(this.#skipped, bytes.length);
    this.#skipped -= skipped;
    const rest = skipped === 0 ? bytes : bytes.subarray(skipped);
    if (this.#held.bytes === 0 && this.#wait === undefined) {
      this.#consume(rest);
      return;
    }
    if (rest.length !== 0) this.#held.push(rest);
    if (this.#wait !== undefined) this.#updateReading();
    else this.#runHeld();
  }

  ended(): void {
    this.#ended = true;
    // Like the backend itself, treat a half-close during a blocking command or a pause as a disconnect.
    if (this.#requests.isBlocking || this.#requests.isRaw || this.#wait === "pause")
      this.#stream.destroy();
    else this.endWhenDone();
  }

  drained(): void {
    this.#door.drained();
    this.goOn("output");
  }

  closed(error?: Error): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#requests.drop();
    this.#held.clear();
    this.#door.closed(error);
  }

  #runHeld(): void {
    const found = this.#held.look();
    switch (found.status) {
      case "incomplete":
        this.#checkLength();
        return;
      case "error":
        if (!this.#requests.refuseLong()) return;
        this.#held.drop(found.end);
        if (this.#held.bytes !== 0) this.#runHeld();
        return;
      case "long":
        if (!this.#requests.passLong(this.#held, found.end)) return;
        this.#held.drop(found.end);
        if (this.#held.bytes !== 0) this.#runHeld();
        return;
      case "bytes":
        this.#held.clear();
        this.#consume(found.bytes);
    }
  }

  #consume(bytes: Uint8Array): void {
    const requests = this.#requests;
    const { length } = bytes;
    let at = 0;
    let limit = length;
    while (at < length) {
      if (this.#wait !== undefined) {
        this.#keep(bytes, at);
        return;
      }
      if (this.isClosed || this.#closingText !== undefined) return;
      const run = requests.read(bytes, at, limit);
      const { status, end, stopEnd, wanted, resumeAt, left } = run;
      if (end > at) {
        if (!this.#pass(bytes.subarray(at, end), run)) {
          this.#keep(bytes, at);
          return;
        }
        at = end;
      }
      switch (status) {
        case "end":
          limit = length;
          break;
        case "incomplete":
          if (limit < length) {
            limit = length;
            break;
          }
          this.#keep(bytes, at);
          this.#held.expect(wanted, resumeAt - at, left);
          this.#held.continues = requests.continuationOf?.(bytes.subarray(at));
          this.#checkLength();
          return;
        case "stop":
          if (!requests.perform(bytes.subarray(at, stopEnd), run)) {
            this.#keep(bytes, at);
            return;
          }
          at = Math.min(stopEnd, length);
          this.#skipped = stopEnd - at;
          // Parsing restarts here, so limit it to a window instead of rescanning all input each
          // time.
          limit = Math.min(length, at + WINDOW_BYTES);
          break;
        case "error":
          if (!requests.perform(bytes.subarray(at), run)) this.#keep(bytes, at);
          return;
      }
    }
  }

  /** Forwards or answers a run of ordinary requests. Returns false if they must wait. */
  #pass(bytes: Uint8Array, run: Run): boolean {
    const requests = this.#requests;
    const budget = requests.isRaw ? undefined : this.#door.relayBudget;
    if (budget?.defers(bytes, requests.outstanding !== 0, this.#endBudgetWait)) {
      this.waitFor("budget");
      return false;
    }
    const isPassed = requests.pass(bytes, run);
    if (requests.outstanding === 0) budget?.answered();
    return isPassed;
  }

  readonly #endBudgetWait = (): void => this.goOn("budget");

  /** Buffers the input that has not been forwarded. */
  #keep(bytes: Uint8Array, at: number): void {
    if (at === bytes.length || this.isClosed) return;
    this.#held.push(bytes.subarray(at));
    if (this.#wait !== undefined) this.#updateReading();
  }

  #checkLength(): void {
    if (this.#held.needed > this.#parts.limits.maxRequestBytes)
      this.endWith(this.#requests.tooLong);
  }

  answerHere(bytes: Uint8Array): void {
    // The door counts these bytes itself.
    this.#door.countRelayedInput(-bytes.length);
    this.#door.received(bytes);
    if (!this.isClosed && this.#door.waiting) this.waitFor("door");
  }

  reply(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.#stream.write(bytes);
    this.#door.countRelayedOutput(bytes.length);
    const { outputLimitBytes, inFlightBudgetBytes } = this.#parts.limits;
    if (this.#stream.bufferedBytes > outputLimitBytes + inFlightBudgetBytes) this.#door.cutOff();
  }

  // ---- Waiting and closing ----

  waitFor(wait: Wait): undefined {
    this.#wait = wait;
    this.#door.isHeldByProxy = true;
    this.#updateReading();
  }

  /** Resumes the buffered requests if the client was waiting for `over` and that wait has ended. */
  goOn(over: Wait): void {
    if (this.#wait !== over || this.isClosed) return;
    if (over === "door" && this.#door.waiting) return;
    if (over === "replies" && this.#requests.outstanding !== 0) return;
    this.#wait = undefined;
    if (this.#held.bytes !== 0) this.#runHeld();
    if (this.#wait !== undefined) return;
    this.#door.isHeldByProxy = false;
    this.#updateReading();
    this.endWhenDone();
  }

  #updateReading(): void {
    const isEnough = this.#wait !== undefined && this.#held.bytes > MAX_BUFFERED_BYTES;
    const paused = this.#pausedByDoor || isEnough;
    if (paused === this.#paused || this.isClosed) return;
    this.#paused = paused;
    if (paused) this.#stream.pause();
    else this.#stream.resume();
  }

  /**
   * Stops reading. Once all requests are answered, sends `words` (if not empty) and ends the
   * stream.
   */
  endWith(words: string): void {
    this.#closingText ??= words;
    this.endWhenDone();
  }

  endWhenDone(): void {
    if (this.isClosed) return;
    const { outstanding, isBlocking } = this.#requests;
    if (outstanding === 0) this.#door.relayBudget?.answered();
    const isIdle = outstanding === 0 || (isBlocking && this.#door.unblockBackend?.() !== true);
    if (this.#closingText !== undefined) {
      if (!isIdle) return;
      if (this.#closingText !== "") this.reply(TEXT.encode(this.#closingText));
      this.#closingText = "";
      this.#requests.drop();
      this.#stream.end();
    } else if ((this.#ended || this.#door.isFinishing) && isIdle && this.#wait === undefined) {
      this.#door.ended();
    }
  }
}

/** The number of bytes to parse first after a request that needed special handling. */
const WINDOW_BYTES = 16 * 1024;
/** The number of bytes to buffer after a waiting command before reading pauses. */
const MAX_BUFFERED_BYTES = 64 * 1024;
