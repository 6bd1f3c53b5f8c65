// Commands on their way to a node, and who waits for which reply: replies come in the order of the commands.

import { callEach, throwLater } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { joined } from "../codec/concat.ts";
import { checkRequest, type RequestArgument, type RequestLimits } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { notSent } from "./not-sent.ts";
import { type ReplyMaker, ReplyReader } from "./reply-reader.ts";

/** An argument of a command: text goes as UTF-8, numbers and booleans as their text, and bytes, whatever holds them, as they are. */
export type CommandArgument = RequestArgument;

export interface Waiter {
  readonly answered: (value: RespValue) => void;
  readonly failed: (error: RingletError) => void;
  readonly long?: LongReplyTaker | undefined;
  /** Arguments in front of those of the caller. */
  readonly ahead?: number | undefined;
  /** Pushes that answer it in the place of a reply: see confirmationsOf(). */
  readonly confirmations?: number | undefined;
}

/** How many pushes answer a command that subscribes to something: one for each name. Undefined: a reply does. */
export function confirmationsOf(command: readonly CommandArgument[]): number | undefined {
  const [name] = command;
  const subscribes = typeof name === "string" && name.length < 13 && SUBSCRIBES.test(name);
  return subscribes ? Math.max(1, command.length - 1) : undefined;
}

const SUBSCRIBES = /^[ps]?(?:un)?subscribe$/i;

/** Takes a reply with very many elements, of which something is made while it comes, in the place of answered(). */
export interface LongReplyTaker {
  readonly maker: ReplyMaker<unknown>;
  made(reply: unknown): void;
}

/** Who takes the pushes of one topic of RESP 3. */
export interface PushListener {
  /** `items`: what stands behind the topic. Strings are views of what has come. */
  readonly pushed: (items: readonly RespValue[]) => void;
  /** The connection is closed: nothing more comes. */
  readonly ended: (error: RingletError) => void;
}

/** Waiters that have been answered, from which on they are let go. */
const COMPACT_FROM = 256;
/** Bytes of requests that go as one chunk, unless one of them is longer. */
const CHUNK_BYTES = 1024 * 1024;

/** A client of one connection, whatever that goes over. */
export abstract class PipelinedClient {
  readonly #codec: ClientCodec;
  readonly #reader: ReplyReader;
  /** Requests that have not left, and replies that have come in part. */
  #requests: Uint8Array[] = [];
  #replies: Uint8Array[] = [];
  #replyBytes = 0;
  #neededBytes = 0;
  /** Those whose requests have left, from #answered on, and those of #requests, in their order. */
  #waiters: Waiter[] = [];
  #answered = 0;
  /** Pushes that have come of those that answer the next command. */
  #confirmed = 0;
  /** By topic. */
  readonly #listeners = new Map<string, PushListener>();
  /** Those that nothing behind them may leave before they are answered, and whether one of them has left. */
  readonly #gates = new Set<Uint8Array>();
  #isHeld = false;
  #isScheduled = false;
  /** Why it is closed. */
  #end: RingletError | undefined;

  constructor(codec: ClientCodec) {
    this.#codec = codec;
    this.#reader = new ReplyReader(codec);
  }

  /** Whether requests can leave now; schedule() is called when they can again. */
  protected abstract get isReady(): boolean;
  /** What the node takes, as far as it is known here. */
  protected abstract get limits(): RequestLimits;
  protected abstract deliver(requests: Uint8Array): void;
  /** What those hear whose connection is gone. */
  protected abstract lost(): RingletError;
  /** The client has closed; who waited knows it, and why. */
  protected abstract gone(error: RingletError): void;

  get isClosed(): boolean {
    return this.#end !== undefined;
  }

  /**
   * Sends a command at the end of this turn's work, with all others of it; each is answered in its order. One that cannot be sent fails
   * alone and at once, with the code BAD_ARGUMENT or TOO_LONG, and the others do not hear of it.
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

  /** The same, and what is sent later leaves when it was answered. */
  sendAhead(
    command: readonly CommandArgument[],
    answered: Waiter["answered"],
    failed: Waiter["failed"],
  ): void {
    const before = this.#requests.length;
    const goOn = (value: RespValue) => {
      this.#isHeld = false;
      this.schedule();
      answered(value);
    };
    this.send(command, goOn, failed);
    if (this.#requests.length > before) this.#gates.add(this.#requests.at(-1)!);
  }

  /** A command cannot be sent. */
  protected refuse(error: RingletError, failed: Waiter["failed"]): void {
    failed(error);
  }

  /** The same for a command that is written already, and stays as it is. */
  sendWritten(request: Uint8Array, waiter: Waiter): void {
    if (this.#end !== undefined) {
      waiter.failed(this.#end);
      return;
    }
    this.#waiters.push(waiter);
    this.#requests.push(request);
    this.schedule();
  }

  /** Has nothing leave on a connection that is new; returns what ends that. */
  hold(): () => void {
    this.#isHeld = true;
    return () => {
      this.#isHeld = false;
      this.schedule();
    };
  }

  /**
   * Has `listener` take the pushes whose first item is `topic`, in the place of who took them; undefined: nobody does. A push that nobody
   * takes is dropped, so listen before the command is sent that asks for them.
   */
  listen(topic: string, listener: PushListener | undefined): void {
    if (this.#end !== undefined) listener?.ended(this.#end);
    else if (listener === undefined) this.#listeners.delete(topic);
    else this.#listeners.set(topic, listener);
  }

  /** Closes the connection; what waits fails. */
  hangUp(): void {
    this.fail(this.lost());
  }

  /** Closes the connection; what waits fails with `error`. */
  fail(error: RingletError): void {
    if (this.isClosed) return;
    this.#end = error;
    const waiting = this.#waiters.slice(this.#answered).map(({ failed }) => failed);
    const listening = [...this.#listeners.values()].map(({ ended }) => ended);
    this.#waiters = [];
    this.#requests = [];
    this.#replies = [];
    this.#listeners.clear();
    callEach([...waiting, ...listening], error);
    this.gone(error);
  }

  /** Commands of one turn go together, and never from within the work of the node. */
  protected schedule(): void {
    if (this.#isScheduled || !this.isReady || this.#requests.length === 0) return;
    this.#isScheduled = true;
    Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#deliverAll();
    });
  }

  /** Delivers what can leave now. */
  #deliverAll(): void {
    while (!this.isClosed && this.isReady && !this.#isHeld) {
      const requests = this.#nextRequests();
      if (requests.length === 0) return;
      this.deliver(joined(requests));
    }
  }

  /** Those that go as one chunk. */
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

  /** Has those fail, each alone, that have not left and are longer than the node takes. */
  protected refuseLong(limits: RequestLimits): void {
    const kept: Uint8Array[] = [];
    const waiters = this.#waiters.splice(this.#waiters.length - this.#requests.length);
    const refused: (() => void)[] = [];
    for (const [at, request] of this.#requests.entries()) {
      const waiter = waiters[at]!;
      try {
        checkRequest(request, limits, waiter.ahead);
        kept.push(request);
        this.#waiters.push(waiter);
      } catch (error) {
        refused.push(() => waiter.failed(notSent(error)));
      }
    }
    this.#requests = kept;
    for (const refuse of refused) refuse();
  }

  /** Takes bytes of replies, which are the caller's again when this returns. */
  protected take(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.#replies.push(bytes.slice());
    this.#replyBytes += bytes.length;
    if (this.#replyBytes >= this.#neededBytes) this.#readReplies();
  }

  #readReplies(): void {
    const bytes = joined(this.#replies);
    const makerOf = (ahead: number) => this.#waiters[this.#answered + ahead]?.long?.maker;
    const { values, end, status, wanted } = this.#reader.read(bytes, makerOf);
    const rest = bytes.subarray(end);
    this.#replies = rest.length === 0 ? [] : [rest];
    this.#replyBytes = rest.length;
    this.#neededBytes = rest.length + wanted;
    for (const value of values) {
      try {
        if (value.type === "push") this.#takePush(value);
        else if (value.type === "made") this.#waiters[this.#answered++]?.long?.made(value.reply);
        else this.#waiters[this.#answered++]?.answered(value);
      } catch (error) {
        // The replies behind it belong to others.
        throwLater(error);
      }
      if (this.isClosed) return;
    }
    if (status === "error") {
      this.fail(new RingletError("BAD_REPLY", "the node has sent something that is not a reply"));
      return;
    }
    if (this.#answered < COMPACT_FROM) return;
    this.#waiters = this.#waiters.slice(this.#answered);
    this.#answered = 0;
  }

  #takePush(value: RespValue & { readonly type: "push" }): void {
    const [topic, ...items] = value.items;
    if (topic?.type !== "bulk") return;
    const name = UTF8.decode(topic.bytes);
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

const UTF8 = new TextDecoder();

/** A connection that is to become what its callers want. */
export type FreshConnection = Pick<PipelinedClient, "send" | "sendAhead" | "fail">;

/** A connection to the node. */
export interface NodeConnection
  extends Pick<PipelinedClient, "isClosed" | "hold" | "listen" | "hangUp" | "fail"> {
  /** `hasTimeout`: the caller limits the wait, so a connection that reconnects sets no limit. */
  send(...args: [...Parameters<PipelinedClient["send"]>, hasTimeout?: boolean]): void;
  /** Nobody waits any more for what `answered` was to be called with: a command that has not left need not. */
  abandon?(answered: (value: RespValue) => void): void;
}
