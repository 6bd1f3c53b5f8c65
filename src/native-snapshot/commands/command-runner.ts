// Runs pipelined commands over a client connection, and records their failures.

import type { RingletError } from "../../base/errors.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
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

/** A failed command and the reason. */
export interface CommandFailure {
  readonly name: string;
  readonly reason: string;
}

export class CommandRunner {
  readonly #connection: CommandConnection;
  #waiting = 0;
  #settle: (() => void) | undefined;
  /** The first failure after which no more commands should be sent. */
  failure: CommandFailure | undefined;
  /**
   * The number of commands that failed because their key is gone, and (next field) the first of
   * them.
   */
  refused = 0;
  refusal: CommandFailure | undefined;

  constructor(connection: CommandConnection) {
    this.#connection = connection;
  }

  /** Sends a command. Use settled() to wait for it. */
  run(command: readonly RequestArgument[], answered?: (reply: RespValue) => void): void {
    this.#waiting++;
    const over = (reason: string | undefined) => {
      if (reason !== undefined) this.#failed({ name: argumentText(command[0]!), reason });
      this.#waiting--;
      if (this.#waiting === 0) this.#settle?.();
    };
    this.#connection.send(
      command,
      (reply) => {
        answered?.(reply);
        over(errorOf(reply));
      },
      (error) => over(error.message),
    );
  }

  /** Like run(), in a transaction. `answered` receives no replies if the transaction has failed. */
  runAtomically(
    commands: readonly (readonly RequestArgument[])[],
    answered: (replies: readonly RespValue[]) => void,
  ): void {
    this.run(["MULTI"]);
    for (const command of commands) this.run(command);
    this.run(["EXEC"], (reply) => {
      for (const [at, item] of itemsOf(reply).entries()) {
        const reason = errorOf(item);
        if (reason !== undefined) this.#failed({ name: argumentText(commands[at]![0]!), reason });
      }
      answered(itemsOf(reply));
    });
  }

  /** Resolves when every command sent so far has finished or failed. */
  async settled(): Promise<void> {
    if (this.#waiting === 0) return;
    await new Promise<void>((resolve) => {
      this.#settle = resolve;
    });
    this.#settle = undefined;
  }

  /**
   * Sends a command and resolves to its reply, which may be an error reply. Rejects with
   * RingletError if no reply arrives.
   */
  ask(command: readonly RequestArgument[]): Promise<RespValue> {
    return new Promise((resolve, reject) => this.#connection.send(command, resolve, reject));
  }

  close(): void {
    this.#connection.hangUp();
  }

  #failed(failure: CommandFailure): void {
    // An existing search index is kept, so that a snapshot can be sent again.
    if (failure.reason.endsWith("Index already exists")) return;
    if (!MISSING_KEY_ERROR.test(failure.reason)) {
      this.failure ??= failure;
      return;
    }
    this.refused++;
    this.refusal ??= failure;
  }
}

/**
 * Errors caused by a key that has expired since the command was logged. They are not fatal, just as
 * when a server loads its own file.
 */
const MISSING_KEY_ERROR = /^(ERR no such key|NOGROUP|ERR The XGROUP subcommand requires the key)/;

const argumentText = (argument: RequestArgument): string =>
  argument instanceof Uint8Array ? decodeUtf8(argument) : String(argument);
