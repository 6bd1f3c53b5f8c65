// Sends the commands of a KeyRun. Successful replies are only counted.

import type { RingletError } from "../../base/errors.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { readLoggedCommands } from "../aof/logged-commands.ts";
import type { KeyRun } from "./key-reader.ts";
import type { Client } from "./node-connection.ts";

/** The first command of a run that has failed, with its error reply or the loss of the connection. */
export interface RunFailure {
  readonly command: Command;
  readonly error: string | RingletError;
  /** The text of `error`. */
  readonly reason: string;
}

/** Calls `over` once, when all commands have been answered or the connection is lost. */
export function sendRun(
  client: Client,
  { requests, commands }: Pick<KeyRun, "requests" | "commands">,
  over: (failure: RunFailure | undefined) => void,
): void {
  let failure: RunFailure | undefined;
  const note = (error: RunFailure["error"] | undefined) => {
    if (error === undefined || failure !== undefined) return;
    const command = commandAt(requests, commands - 1 - earlier.count);
    failure = { command, error, reason: typeof error === "string" ? error : error.message };
  };
  const earlier = { count: commands - 1, refused: note };
  const end = (error: RunFailure["error"] | undefined) => {
    note(error);
    over(failure);
  };
  if (commands === 0) over(undefined);
  else
    client.sendWritten!(requests, { earlier, answered: (last) => end(errorOf(last)), failed: end });
}

function commandAt(requests: Uint8Array, index: number): Command {
  let left = index;
  for (const { command } of readLoggedCommands(RdbInput.of(requests))) {
    if (left-- === 0) return command;
  }
  throw new RangeError(`a run has no command ${index}`);
}
