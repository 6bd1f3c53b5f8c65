// Reads the commands of an append-only file as strictly as a server does: arrays of bulk strings,
// and annotation lines such as "#TS:1700000000". Unlike a client, a file has no inline commands.
// readCommands() differs on purpose: it accepts inline commands and rejects a truncated stream.

import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";

export interface LoggedCommand {
  readonly command: Command;
  /** The offset in the file at which the command starts. */
  readonly offset: number;
}

const [STAR, DOLLAR, HASH, CR, LF, ZERO] = [42, 36, 35, 13, 10, 48];
const MAX_DIGITS = 15;

/** Thrown inside this module when the file ends in the middle of a command. */
class EndOfFile extends Error {}

/**
 * Yields the commands from the current position on. Returns the offset after the last complete
 * command, which is less than the file's size if the file is truncated. Throws RdbError AOF_BROKEN.
 */
export function* readLoggedCommands(input: RdbInput): Generator<LoggedCommand, number, void> {
  while (input.left > 0) {
    const offset = input.position;
    try {
      const command = readCommand(input);
      if (command !== undefined) yield { command, offset };
    } catch (error) {
      if (error instanceof EndOfFile) return offset;
      throw error;
    }
  }
  return input.position;
}

/** Returns undefined for an annotation. */
function readCommand(input: RdbInput): Command | undefined {
  const first = readByte(input);
  if (first === HASH) {
    while (input.left > 0 && input.u8() !== LF);
    return undefined;
  }
  if (first !== STAR) throw malformed(input, "a command");
  const count = readNumber(input);
  if (count === 0) throw malformed(input, "a command");
  const command: Uint8Array[] = [];
  while (command.length < count) {
    if (readByte(input) !== DOLLAR) throw malformed(input, "an argument");
    const length = readNumber(input);
    if (length > input.left) throw new EndOfFile();
    command.push(input.take(length));
    if (readByte(input) !== CR || readByte(input) !== LF) throw malformed(input, "CR LF");
  }
  return command;
}

/** Reads a decimal number and the CR LF after it. */
function readNumber(input: RdbInput): number {
  let value = 0;
  let digits = 0;
  let byte = readByte(input);
  for (; byte >= ZERO && byte <= ZERO + 9 && digits < MAX_DIGITS; byte = readByte(input)) {
    value = value * 10 + byte - ZERO;
    digits++;
  }
  if (digits === 0) throw malformed(input, "a length");
  if (byte !== CR || readByte(input) !== LF) throw malformed(input, "CR LF");
  return value;
}

function readByte(input: RdbInput): number {
  if (input.left === 0) throw new EndOfFile();
  return input.u8();
}

const malformed = (input: RdbInput, expected: string): RdbError =>
  new RdbError(
    "AOF_BROKEN",
    `expected ${expected} at byte ${input.position - 1}. Copy the file again as a binary file, or repair it with redis-check-aof --fix`,
  );
