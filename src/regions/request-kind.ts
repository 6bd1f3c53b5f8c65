/** Classifies requests, so that a Worker can choose their region without asking an object. */
import {
  BLOCKING_COMMANDS,
  MAYBE_BLOCKING_COMMANDS,
  READ_COMMANDS,
} from "../base/generated/commands.ts";
import { endpointAt, takesJson } from "../doors/http-api/endpoints.ts";
import type { JsonCommand } from "../doors/http-api/json-command.ts";
import { readTarget } from "../doors/http-api/path-command.ts";
import { lowerCaseArgument } from "../doors/http-api/unanswerable.ts";

export interface RequestKind {
  /** False if any region can run the request, and running it twice does no harm. */
  readonly writes: boolean;
  /** True if the reply can take arbitrarily long. */
  readonly blocks: boolean;
}

export const READ: RequestKind = { writes: false, blocks: false };
export const WRITE: RequestKind = { writes: true, blocks: false };
export const BLOCKING_WRITE: RequestKind = { writes: true, blocks: true };

/** A larger JSON body is not parsed, because its client has not been authenticated yet. */
const MAX_PARSED_BYTES = 1024 ** 2;

/** Commands that affect only the other commands of their request. */
const NEUTRAL_COMMANDS = ["select", "multi", "exec", "discard"];

export function kindOfRequest(url: URL, method: string, body: Uint8Array): RequestKind {
  const target = readTarget(url.pathname + url.search);
  const { methods, read } = endpointAt(target);
  if (!methods.includes(method)) return READ;
  if (takesJson(target) && body.length > MAX_PARSED_BYTES) return BLOCKING_WRITE;
  try {
    return kindOfCommands(read(target, body));
  } catch {
    // The nearest region describes what is wrong with the request.
    return READ;
  }
}

export const kindOfCommands = (commands: readonly JsonCommand[]): RequestKind => ({
  writes: !commands.every(runsAnywhere),
  blocks: commands.some(blocks),
});

function runsAnywhere(command: JsonCommand): boolean {
  const name = lowerCaseArgument(command[0]);
  // Each region has its own script cache and search cursors.
  if (name === "evalsha_ro" || name === "ft.cursor") return false;
  if (name === "ft.aggregate") return !hasWord(command, "withcursor");
  return READ_COMMANDS.includes(name) || NEUTRAL_COMMANDS.includes(name);
}

function blocks(command: JsonCommand): boolean {
  const name = lowerCaseArgument(command[0]);
  if (MAYBE_BLOCKING_COMMANDS.includes(name)) return hasWord(command, "block");
  return BLOCKING_COMMANDS.includes(name) || name === "wait" || name === "waitaof";
}

const hasWord = (command: JsonCommand, word: string): boolean =>
  command.some((argument) => lowerCaseArgument(argument) === word);
