// Pipelines commands over one connection and matches replies to callers. Replies arrive in the
// order of the commands.

import { callEach, throwLater } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { joined } from "../codec/concat.ts";
import { checkRequest, type RequestArgument, type RequestLimits } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { notSent } from "./not-sent.ts";
import { type ReplyMaker, ReplyReader } from "./reply-reader.ts";

/**
 * A command argument. Strings are sent as UTF-8, numbers and booleans as their string form, and
 * binary data unchanged.
 */
export type CommandArgument = RequestArgument;

export interface Waiter {
  readonly answered: (value: RespValue) => void;
  readonly failed: (error: RingletError) => void;
  readonly long?: LongReplyTaker | undefined;
  /** The number of arguments that the client prepended to the caller's command. */
  readonly ahead?: number | undefined;
  /** The number of pushes that answer this command instead of a reply. See confirmationsOf(). */
  readonly confirmations?: number | undefined;
  /**
   * Set if the request consists of several commands, which the node is known to accept. Only the
   * last reply goes to answered(), as null if it is a simple string or an integer. `count` is the
   * number of replies that still precede it.
   */
  readonly earlier?: { count: number; refused(text: string): void } | undefined;
  /**
   * Returns the length of the reply at an offset if it needs no parsing, or else 0. answered() then
   * gets null. A length beyond the end of `bytes` promises that the reply is incomplete, and the
   * client asks again when more has arrived. The client may parse a reply without asking.
   */
  readonly skip?: ((bytes: Uint8Array, at: number) => number) | undefined;
}

/**
 * Returns how many pushes confirm a subscribe or unsubscribe command: one per name. Returns
 * undefined for commands that get an ordinary reply.
 */
export function confirmationsOf(command: readonly CommandArgument[]): number | undefined {
  const [name] = command;
  const subscribes = typeof name === "string" && name.length < 13 && SUBSCRIBES.test(name);
  return subscribes ? Math.max(1, command.length - 1) : undefined;
}

const SUBSCRIBES = /^[ps]?(?:un)?subscribe$/i;

/**
 * Receives a large aggregate reply that was converted incrementally. Called instead of answered().
 */
export interface LongReplyTaker {
  readonly maker: ReplyMaker<unknown>;
  made(reply: unknown): void;
}

/** Receives the RESP3 pushes of one topic. */
export interface PushListener {
  /** Called with the elements after the topic. Strings are views into the receive buffer. */
  readonly pushed: (items: readonly RespValue[]) => void;
  /** Called when the connection has closed. No more pushes follow. */
  readonly ended: (error: RingletError) => void;
  /** Called when the connection has logged in with a new ticket, which can end the pushes. */
  readonly renewed?: () => void;
  /** Returns true while missing pushes do no harm, so that the member needs no pings. */
  readonly isIdle?: () => boolean;
}

/** The waiter list is compacted after this many waiters have been answered. */
const COMPACT_FROM = 256;
/** The maximum size of one write, unless a single request is larger. */
const CHUNK_BYTES = 1024 * 1024;
const LONG_LINE_BYTES = 64 * 1024;
const LF = 10;
const PLUS = 43;
const COLON = 58;

/** A client on a single connection. Subclasses provide the transport. */
export abstract class PipelinedClient {
  readonly #codec: ClientCodec;
  readonly #reader: ReplyReader;
  /** Requests that have not been sent yet, and partially received replies. */
  #requests: Uint8Array[] = [];
  #replies: Uint8Array[] = [];
  #replyBytes = 0;
  #neededBytes = 0;
  /**
   * Waiters in command order. From index #answered: first those of sent requests, then those of
   * #requests.
   */
  #waiters: Waiter[] = [];
  #answered = 0;
  /** The number of confirmation pushes received for the next command. */
  #confirmed = 0;
  /** Push listeners by topic. */
  readonly #listeners = new Map<string, PushListener>();
  /**
   * Requests that must be answered before any later request is sent. #isHeld is set while such a
   * request is in flight.
   */
  readonly #gates = new Set<Uint8Array>();
  #isHeld = false;
  #isScheduled = false;
  /** The reason why the connection was closed. */
  #end: RingletError | undefined;

  constructor(codec: ClientCodec) {
    this.#codec = codec;
    this.#reader = new ReplyReader(codec);
  }

  /**
   * True if requests can be sent now. The subclass calls schedule() when this becomes true again.
   */
  protected abstract get isReady(): boolean;
  /** The node's request limits, as far as they are known. */
  protected abstract get limits(): RequestLimits;
  protected abstract deliver(requests: Uint8Array): void;
  /** Returns the error for callers whose connection was lost. */
  protected abstract lost(): RingletError;
  /** Called when the client has closed, after all waiters have been notified. */
  protected abstract gone(error: RingletError): void;

  get isClosed(): boolean {
    return this.#end !== undefined;
  }

  /**
   * Queues a command. All commands of the current task are sent together and answered in order. A
   * command that cannot be sent fails immediately with BAD_ARGUMENT or TOO_LONG, without affecting
   * the others.
   */
  send(
    command: readonly CommandArgument[],
    answered: Waiter["answered"],
    failed: Waiter["failed"],
    long?: LongReplyTaker,
  ): void {
    let request: Uint8Array;
    try {
      request = this.#codec.writeRequest(command, this.limits);
    } catch (error) {
      if (this.#end !== undefined) failed(this.#end);
      else this.refuse(notSent(error), failed);
      return;
    }
    const confirmations = confirmationsOf(command);
    this.sendWritten(request, { answered, failed, long, confirmations });
  }

  /**
   * Like send(), for commands that must be sent consecutively, and either all or not at all.
   * `answered` is called for each command, and `failed` may be called more than once.
   */
  sendTogether(
    commands: readonly (readonly CommandArgument[])[],
    answered: Waiter["answered"],
    failed: Waiter["failed"],
    long?: LongReplyTaker,
  ): void {
    let requests: Uint8Array[];
    try {
      requests = commands.map((command) => this.#codec.writeRequest(command, this.limits));
    } catch (error) {
      failed(this.#end ?? notSent(error));
      return;
    }
    this.sendAllWritten(requests, { answered, failed, long });
  }

  /** Like sendTogether(), for commands that are already encoded. */
  sendAllWritten(requests: readonly Uint8Array[], waiter: Waiter): void {
    for (const request of requests) this.sendWritten(request, waiter);
  }

  /** Like send(), but holds back later commands until this command has been answered. */
  sendAhead(
    command: readonly CommandArgument[],
    answered: Waiter["answered"],
    failed: Waiter["failed"],
  ): void {
    const before = this.#requests.length;
    const release = (value: RespValue) => {
      this.#isHeld = false;
      this.schedule();
      answered(value);
    };
    this.send(command, release, failed);
    if (this.#requests.length > before) this.#gates.add(this.#requests.at(-1)!);
  }

  /** Reports a command that cannot be sent. */
  protected refuse(error: RingletError, failed: Waiter["failed"]): void {
    failed(error);
  }

  /** Like send(), for a command that is already encoded. The bytes must not change afterwards. */
  sendWritten(request: Uint8Array, waiter: Waiter): void {
    if (this.#end !== undefined) {
      waiter.failed(this.#end);
      return;
    }
    this.#waiters.push(waiter);
    this.#requests.push(request);
    this.schedule();
  }

  /** Holds back all requests on a new connection. Returns a function that releases them. */
  hold(): () => void {
    this.#isHeld = true;
    return () => {
      this.#isHeld = false;
      this.schedule();
    };
  }

  /**
   * Sets the listener for pushes whose first element is `topic`, or removes it if `listener` is
   * undefined. Pushes without a listener are dropped, so call this before sending the command that
   * triggers them.
   */
  listen(topic: string, listener: PushListener | undefined): void {
    if (this.#end !== undefined) listener?.ended(this.#end);
    else if (listener === undefined) this.#listeners.delete(topic);
    else this.#listeners.set(topic, listener);
  }

  /** Closes the connection. Pending commands fail. */
  hangUp(): void {
    this.fail(this.lost());
  }

  /** Closes the connection. Pending commands fail with `error`. */
  fail(error: RingletError): void {
    if (this.isClosed) return;
    this.#end = error;
    const waiting = this.#waiters.slice(this.#answered).map((waiter) => waiter.failed.bind(waiter));
    const listening = [...this.#listeners.values()].map(({ ended }) => ended);
    this.#waiters = [];
    this.#requests = [];
    this.#replies = [];
    this.#listeners.clear();
    callEach([...waiting, ...listening], error);
    this.gone(error);
  }

  /**
   * Sends queued commands in a microtask. This batches them, and avoids re-entering an in-process
   * node while it is working.
   */
  protected schedule(): void {
    if (this.#isScheduled || !this.isReady || this.#requests.length === 0) return;
    this.#isScheduled = true;
    void SETTLED.then(this.#deliverAll);
  }

  /** Sends all requests that are not held back. */
  readonly #deliverAll = (): void => {
    this.#isScheduled = false;
    while (this.#requests.length !== 0 && this.isReady && !this.#isHeld) {
      const isSingle = this.#requests.length === 1 && this.#gates.size === 0;
      this.deliver(isSingle ? this.#requests.pop()! : this.join(this.#nextRequests()));
    }
    if (this.#requests.length === 0) this.delivered();
  };

  /** Concatenates the requests of one write. */
  protected join(requests: readonly Uint8Array[]): Uint8Array {
    return joined(requests);
  }

  /** Called when all queued requests have been sent. */
  protected delivered(): void {}

  /** Removes and returns the requests for the next write. */
  #nextRequests(): Uint8Array[] {
    let count = 0;
    let bytes = 0;
    for (const request of this.#requests) {
      bytes += request.length;
      if (count !== 0 && bytes > CHUNK_BYTES) break;
      count++;
      if (this.#gates.size === 0 || !this.#gates.delete(request)) continue;
      this.#isHeld = true;
      break;
    }
    if (count !== this.#requests.length) return this.#requests.splice(0, count);
    const requests = this.#requests;
    this.#requests = [];
    return requests;
  }

  /**
   * Fails each unsent request that exceeds `limits`, and the requests that were sent together with
   * it. Other requests stay queued.
   */
  protected refuseLong(limits: RequestLimits): void {
    const waiters = this.#waiters.splice(this.#waiters.length - this.#requests.length);
    const refused = new Map<Waiter, RingletError>();
    for (const [at, request] of this.#requests.entries()) {
      const waiter = waiters[at]!;
      try {
        if (waiter.earlier === undefined) checkRequest(request, limits, waiter.ahead);
      } catch (error) {
        refused.set(waiter, notSent(error));
      }
    }
    this.#requests = this.#requests.filter((_, at) => !refused.has(waiters[at]!));
    for (const waiter of waiters) if (!refused.has(waiter)) this.#waiters.push(waiter);
    for (const [waiter, error] of refused) waiter.failed(error);
  }

  /** The waiter for the next reply. Undefined if take() has received a part of that reply. */
  protected get nextWaiter(): Waiter | undefined {
    if (this.#replyBytes !== 0 || this.#reader.isInReply) return undefined;
    return this.#waiters[this.#answered];
  }

  /** Removes `nextWaiter`, whose reply the subclass has read. Call compact() after the last one. */
  protected skipWaiter(): void {
    if (this.#waiters.length === 1) this.#waiters.pop();
    else this.#answered++;
  }

  /** Drops the waiters that have been answered, if they are many or all. */
  protected compact(): void {
    const answered = this.#answered;
    if (answered === 0 || (answered < COMPACT_FROM && answered < this.#waiters.length)) return;
    this.#waiters = this.#waiters.slice(answered);
    this.#answered = 0;
  }

  /** Processes received bytes. The caller may reuse the buffer afterwards. */
  protected take(bytes: Uint8Array): void {
    if (this.isClosed) return;
    const rest = bytes.slice(this.#reader.continueString(bytes));
    if (rest.length === 0) return;
    this.#replies.push(rest);
    this.#replyBytes += rest.length;
    if (this.#replyBytes < this.#neededBytes) return;
    // Parsing a long line again for each chunk would take quadratic time.
    const isInLongLine = this.#neededBytes > LONG_LINE_BYTES && !bytes.includes(LF);
    if (!isInLongLine) this.#readReplies();
  }

  #readReplies(): void {
    const bytes = this.#skipEarlier(joined(this.#replies));
    if (!bytes || this.isClosed) return;
    const makerOf = (ahead: number) => this.#waiters[this.#answered + ahead]?.long?.maker;
    const { values, end, status, wanted } = this.#reader.read(bytes, makerOf);
    const rest = bytes.subarray(end);
    this.#replies = rest.length === 0 ? [] : [rest];
    this.#replyBytes = rest.length;
    this.#neededBytes = rest.length + wanted;
    for (const value of values) {
      try {
        const earlier = this.#waiters[this.#answered]?.earlier;
        if (value.type === "push") this.#takePush(value);
        else if (earlier?.count) {
          if (value.type === "error") earlier.refused(value.text);
          earlier.count--;
        } else if (value.type === "made") this.#waiters[this.#answered++]?.long?.made(value.reply);
        else this.#waiters[this.#answered++]?.answered(value);
      } catch (error) {
        // Keep going: the remaining replies belong to other callers.
        throwLater(error);
      }
      if (this.isClosed) return;
    }
    if (status === "error") {
      this.fail(new RingletError("BAD_REPLY", "the node sent an invalid reply"));
      return;
    }
    this.compact();
  }

  /**
   * Counts the simple and integer replies of Waiter.earlier, and those of Waiter.skip, without parsing
   * them. Returns the bytes to parse, or undefined if Waiter.skip waits for more.
   */
  #skipEarlier(bytes: Uint8Array): Uint8Array | undefined {
    let at = 0;
    for (;;) {
      const waiter = this.#waiters[this.#answered];
      if (waiter === undefined || this.#reader.isInReply) break;
      const { earlier } = waiter;
      if (earlier === undefined) {
        const length = waiter.skip?.(bytes, at);
        if (!length) break;
        if (at + length > bytes.length) {
          this.#replies = [bytes.subarray(at)];
          return;
        }
        at += length;
        this.#waiters[this.#answered++]!.answered({ type: "null" });
        continue;
      }
      let end = endOfSimpleReply(bytes, at);
      for (; end !== 0 && earlier.count > 0; earlier.count--) {
        at = end;
        end = endOfSimpleReply(bytes, at);
      }
      if (end === 0) break;
      at = end;
      this.#waiters[this.#answered++]!.answered({ type: "null" });
    }
    return at === 0 ? bytes : bytes.subarray(at);
  }

  #takePush(value: RespValue & { readonly type: "push" }): void {
    const [topic, ...items] = value.items;
    if (topic?.type !== "bulk") return;
    const name = decodeUtf8(topic.bytes);
    const waiter = this.#waiters[this.#answered];
    if (waiter?.confirmations === undefined || !SUBSCRIBES.test(name)) {
      this.#listeners.get(name)?.pushed(items);
      return;
    }
    if (++this.#confirmed < waiter.confirmations) return;
    this.#confirmed = 0;
    this.#answered++;
    waiter.answered(value);
  }
}

/** Returns the end of the simple string or integer at `start`, or 0 for any other or incomplete reply. */
function endOfSimpleReply(bytes: Uint8Array, start: number): number {
  if (start === bytes.length || (bytes[start] !== PLUS && bytes[start] !== COLON)) return 0;
  // For a line of a few bytes, a loop is several times as fast as indexOf().
  for (let at = start + 1; at < bytes.length; at++) if (bytes[at] === LF) return at + 1;
  return 0;
}

const SETTLED = Promise.resolve();

/** A new connection on which the handshake is performed. */
export type FreshConnection = Pick<PipelinedClient, "send" | "sendAhead" | "fail">;

/** A connection to the node. */
export interface NodeConnection
  extends Pick<PipelinedClient, "isClosed" | "hold" | "listen" | "hangUp" | "fail"> {
  /**
   * If `hasTimeout` is true, the caller limits the wait, so a reconnecting connection sets no limit
   * of its own.
   */
  send(...args: [...Parameters<PipelinedClient["send"]>, hasTimeout?: boolean]): void;
  sendTogether(
    ...args: [...Parameters<PipelinedClient["sendTogether"]>, hasTimeout?: boolean]
  ): void;
  /**
   * Like sendTogether(), but faster. Returns false, and queues nothing, if the commands are not
   * suitable. Only in-process connections have it.
   */
  sendCall?(commands: readonly (readonly CommandArgument[])[], call: Waiter): boolean;
  /** Only a connection that does not reconnect has it. */
  readonly sendWritten?: PipelinedClient["sendWritten"];
  /**
   * Signals that the caller of `answered` has stopped waiting. If its command has not been sent
   * yet, it may be dropped.
   */
  abandon?(answered: (value: RespValue) => void): void;
  /** Like a PING command, but does not wake a hibernating Durable Object. */
  ping?(answered: () => void): void;
}
