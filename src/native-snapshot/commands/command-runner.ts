// Runs the commands of a snapshot over a client connection, and records their failures.

import { decodeUtf8 } from "../../base/utf8.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { Pipeline, reasonOf, type SendError } from "./pipeline.ts";
import type { Command } from "./read-commands.ts";

/** A failed command and the reason. */
export interface CommandFailure {
  readonly name: string;
  readonly reason: string;
}

export class CommandRunner extends Pipeline<CommandFailure> {
  /**
   * The number of commands that failed because their key is gone, and (next field) the first of
   * them.
   */
  refused = 0;
  refusal: CommandFailure | undefined;

  /**
   * Sends a command and resolves to its reply, which may be an error reply. Rejects with
   * RingletError if no reply arrives.
   */
  ask(command: readonly RequestArgument[]): Promise<RespValue> {
    return new Promise((resolve, reject) => this.connection.send(command, resolve, reject));
  }

  close(): void {
    this.connection.hangUp();
  }

  protected failureOf(error: SendError, [name]: Command): CommandFailure | undefined {
    const failure = { name: decodeUtf8(name!), reason: reasonOf(error) };
    // An existing search index is kept, so that a snapshot can be sent again.
    if (failure.reason.endsWith("Index already exists")) return undefined;
    if (!MISSING_KEY_ERROR.test(failure.reason)) return failure;
    this.refused++;
    this.refusal ??= failure;
    return undefined;
  }
}

/**
 * Errors caused by a key that has expired since the command was logged. They are not fatal, just as
 * when a server loads its own file.
 */
const MISSING_KEY_ERROR = /^(ERR no such key|NOGROUP|ERR The XGROUP subcommand requires the key)/;
