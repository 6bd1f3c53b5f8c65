// Sends commands without waiting for their replies, checks every reply, and limits the bytes in
// flight. Imports, restores and migrations write through subclasses, which decide what an error means.

import type { RingletError } from "../../base/errors.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { weightOf, word } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { errorOf, itemsOf } from "./reply-values.ts";

/** A connection to the server that runs the commands: the node itself, or its backend. */
export interface CommandConnection {
  /**
   * Sends a command after the earlier ones. Error replies go to `answered`. `failed` is called if
   * no reply arrives.
   */
  send(
    command: readonly RequestArgument[],
    answered: (reply: RespValue) => void,
    failed: (error: RingletError) => void,
  ): void;
  hangUp(): void;
}

/** The text of an error reply, or the reason why no reply has arrived. */
export type SendError = string | RingletError;

export const reasonOf = (error: SendError): string =>
  typeof error === "string" ? error : error.message;

/** By default, a pipeline is full when this many bytes of commands are in flight. */
export const WINDOW_BYTES = 1024 * 1024;

/** A pipeline never sends a command twice. Only one caller at a time may wait for it. */
export abstract class Pipeline<Failure> {
  /** The first failure. */
  failure: Failure | undefined;
  protected readonly connection: CommandConnection;
  /** The total size of all commands that have been sent. */
  protected sentBytes = 0;
  protected windowBytes = WINDOW_BYTES;
  #waiting = 0;
  #waitingBytes = 0;
  #onReply: (() => void) | undefined;

  constructor(connection: CommandConnection) {
    this.connection = connection;
  }

  /** True if the caller must await halfSettled() and check `failure` before it sends more. */
  get isFull(): boolean {
    return this.#waitingBytes >= this.windowBytes || this.failure !== undefined;
  }

  /**
   * Sends a command. `subject` is the command that a failure names. If no reply arrives, `answered`
   * receives the reason as an error reply.
   */
  send(command: Command, subject = command, answered?: (reply: RespValue) => void): void {
    const bytes = weightOf(command);
    const over = (reply: RespValue, error: SendError | undefined) => {
      this.#check(error, subject);
      answered?.(reply);
      this.#end(bytes);
    };
    this.#begin(bytes);
    this.connection.send(
      command,
      (reply) => over(reply, this.errorIn(reply, subject)),
      (error) => over({ type: "error", text: error.message }, error),
    );
  }

  /** Sends commands as one transaction. `answered` receives no replies if it has failed. */
  sendAtomically(
    commands: readonly (readonly [command: Command, subject?: Command])[],
    answered?: (replies: readonly RespValue[]) => void,
  ): void {
    const [, firstSubject] = commands[0]!;
    this.send([word("MULTI")], firstSubject);
    for (const [command, subject] of commands) this.send(command, subject);
    this.send([word("EXEC")], firstSubject, (reply) => {
      for (const [at, item] of itemsOf(reply).entries()) {
        const [command, subject = command] = commands[at]!;
        this.#check(this.errorIn(item, subject), subject);
      }
      answered?.(itemsOf(reply));
    });
  }

  /** Resolves when no command is in flight. */
  settled(): Promise<void> {
    return this.#until(() => this.#waiting === 0);
  }

  /** Waits for about half of the replies, so that the node has work until further commands arrive. */
  halfSettled(): Promise<void> {
    return this.#until(() => this.#waitingBytes <= this.windowBytes / 2);
  }

  /** Returns the failure that an error causes, or undefined if the error is harmless. */
  protected abstract failureOf(error: SendError, subject: Command): Failure | undefined;

  protected errorIn(reply: RespValue, _subject: Command): string | undefined {
    return errorOf(reply);
  }

  /** Counts commands that bypass send(). Returns the function to call once, after their last reply. */
  protected track(bytes: number): (failed?: { command: Command; error: SendError }) => void {
    this.#begin(bytes);
    return (failed) => {
      if (failed !== undefined) this.#check(failed.error, failed.command);
      this.#end(bytes);
    };
  }

  #check(error: SendError | undefined, subject: Command): void {
    if (error !== undefined) this.failure ??= this.failureOf(error, subject);
  }

  #begin(bytes: number): void {
    this.#waiting++;
    this.#waitingBytes += bytes;
    this.sentBytes += bytes;
  }

  #end(bytes: number): void {
    this.#waiting--;
    this.#waitingBytes -= bytes;
    this.#onReply?.();
  }

  async #until(isDone: () => boolean): Promise<void> {
    if (isDone()) return;
    await new Promise<void>((resolve) => (this.#onReply = () => void (isDone() && resolve())));
    this.#onReply = undefined;
  }
}
