/** A call of the client API, from sending its commands until its promise is settled. */
import { afterTimeout, type TimeoutRuntime } from "../base/application-time.ts";
import { RingletError } from "../base/errors.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import type { Timer } from "../base/runtime.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { AnySetOptions, ExecuteOptions } from "./call-options.ts";
import { commandRejection } from "./command-error.ts";
import { type Conversion, conversionOf } from "./json-replies.ts";
import type { LongReplyTaker, NodeConnection, Waiter } from "./pipelined-client.ts";
import { PLAIN_REPLIES, plainReply, type Reply } from "./plain-reply.ts";
import { type AnyFormat, formatReply } from "./reply-format.ts";
import type { ReplyMaker } from "./reply-reader.ts";
import type { Commands } from "./transaction.ts";
import type { Yielder } from "./yielder.ts";

/**
 * What a call of one command resolves to.
 * - "reply": the reply.
 * - "value": the reply, or undefined if it is null.
 * - "isSet": true unless the reply is null.
 * - "nothing": undefined.
 */
export type Result = "reply" | "value" | "isSet" | "nothing";

/** Returns what set() resolves to. */
export function resultOfSet({ nx, xx, get }: AnySetOptions): Result {
  if (get) return "value";
  return nx === undefined && xx === undefined ? "nothing" : "isSet";
}

/** A call of several commands resolves to an array of their replies, including error replies. */
export class Call implements Waiter, LongReplyTaker {
  readonly promise: Promise<unknown>;
  /** The format in which take() expects replies. */
  readonly format: AnyFormat;
  /** Converts a reply from bytes, if the format is "json" and the reply has names. */
  readonly #conversion: Conversion | undefined;
  /** The name of the last command. */
  readonly #name: unknown;
  readonly #result: Result;
  readonly #yielder: Yielder | undefined;
  #resolve!: (value: unknown) => void;
  /** The replies so far, if the call has several commands. */
  #replies: unknown[] | undefined;
  #commandCount = 1;
  #isOver = false;
  #timer: Timer | undefined;
  #hold: Timer | undefined;
  #removeListener: (() => void) | undefined;
  #abandon: (() => void) | undefined;
  #ended: ((isAnswered: boolean) => void) | undefined;

  constructor(commands: Commands, result: Result, format: AnyFormat, yielder: Yielder | undefined) {
    this.#name = commands[commands.length - 1]![0];
    this.#conversion = format === "json" ? conversionOf(commands.at(-1)) : undefined;
    this.format = this.#conversion === undefined ? format : "bytes";
    this.#result = result;
    this.#yielder = yielder;
    this.promise = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** Makes the call fail when `signal` is aborted, or after `timeoutMs`. */
  limit({ signal, timeoutMs }: ExecuteOptions, runtime: TimeoutRuntime): void {
    if (signal !== undefined) {
      const abort = () => {
        const text = "the command was aborted; it may have been run";
        this.failed(new RingletError("ABORTED", text, { cause: signal.reason }));
      };
      onAbort(signal, abort);
      this.#removeListener = () => offAbort(signal, abort);
    }
    if (timeoutMs === undefined) return;
    this.#timer = afterTimeout(runtime, timeoutMs, () => {
      const text = `the command timed out after ${timeoutMs} ms; it may have been run`;
      this.failed(new RingletError("TIMEOUT", text));
    });
  }

  /** Keeps the process alive until the call has ended. See Runtime.holdProcess(). */
  holdWith(hold: () => Timer): void {
    if (!this.#isOver) this.#hold = hold();
  }

  /**
   * Sends the commands. `ended` is given for a dedicated connection, and is called as soon as the
   * wait is over.
   */
  send(
    connection: NodeConnection,
    commands: Commands,
    ended?: (isAnswered: boolean) => void,
  ): void {
    this.#ended = ended;
    this.#commandCount = commands.length;
    if (commands.length > 1) this.#replies = [];
    // There can be thousands of dedicated connections, so they get no request buffer.
    if (ended !== undefined || connection.sendCall?.(commands, this) !== true) {
      this.#sendWithCallbacks(connection, commands);
    }
  }

  #sendWithCallbacks(connection: NodeConnection, commands: Commands): void {
    const answered = (value: RespValue) => this.answered(value);
    const failed = (error: RingletError) => this.failed(error);
    const hasTimeout = this.#timer !== undefined;
    this.#abandon = () => connection.abandon?.(answered);
    if (commands.length > 1) connection.sendTogether(commands, answered, failed, this, hasTimeout);
    else connection.send(commands[0]!, answered, failed, this, hasTimeout);
  }

  get long(): LongReplyTaker {
    return this;
  }

  get maker(): ReplyMaker<Reply> {
    return PLAIN_REPLIES;
  }

  answered(value: RespValue): void {
    this.made(plainReply(value));
  }

  made(reply: Reply): void {
    if (reply instanceof RingletError && this.#replies === undefined) {
      this.#fail(true, reply);
      return;
    }
    let formatted: unknown;
    try {
      formatted = formatReply(reply, this.format);
    } catch (error) {
      this.#fail(true, error);
      return;
    }
    this.take(formatted, reply === null);
  }

  /** Takes a reply that is already in `format`. `isNull` tells a null reply from JSON's null. */
  take(taken: unknown, isNull: boolean): void {
    const reply = this.#conversion === undefined ? taken : this.#conversion(taken as Reply);
    const replies = this.#replies;
    if (replies === undefined) this.#end(true, this.#resolve, this.#resultOf(reply, isNull));
    else if (replies.push(reply) === this.#commandCount) this.#end(true, this.#resolve, replies);
  }

  #resultOf(reply: unknown, isNull: boolean): unknown {
    switch (this.#result) {
      case "reply":
        return reply;
      case "value":
        return isNull ? undefined : reply;
      case "isSet":
        return !isNull;
      case "nothing":
        return undefined;
    }
  }

  failed(error: RingletError): void {
    this.#fail(false, error);
  }

  #fail(isAnswered: boolean, error: unknown): void {
    this.#end(isAnswered, () => this.#resolve(commandRejection(error, this.#name)), undefined);
  }

  #end(isAnswered: boolean, settle: (outcome: unknown) => void, outcome: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#yielder === undefined) settle(outcome);
    else this.#yielder.settle(settle, outcome);
    if (!isAnswered) this.#abandon?.();
    this.#timer?.cancel();
    this.#hold?.cancel();
    this.#removeListener?.();
    this.#ended?.(isAnswered);
  }
}
