// What may be sent to a Dynomite node: it closes the connection at a command that it does not know,
// or not in that form.

import { latin1 } from "../../base/latin1.ts";
import type { CommandTable, KeyspaceCommand } from "../commands/local-commands.ts";
import { notWithDnode } from "../commands/ring-error.ts";
import type { Member } from "../placement/member.ts";
import { memberName } from "../placement/member.ts";

/** What a buffer of Dynomite keeps for itself, and a key leaves free, in bytes. */
const BUFFER_OVERHEAD_BYTES = 65;

/**
 * Longest key, in bytes, that Dynomite nodes take whose buffers have `mbufBytes`: a key must fit
 * one of them.
 */
export const maxDnodeKeyBytes = (mbufBytes: number): number => mbufBytes - BUFFER_OVERHEAD_BYTES;

/**
 * Throws RingletError VERSION_1_PEER for a command that `peer`, a Dynomite node, would close its
 * connection at.
 */
export function requireTakenByDynomite(
  peer: Member,
  commands: CommandTable,
  args: readonly Uint8Array[],
  keys: readonly Uint8Array[],
  maxKeyBytes: number,
): void {
  const who = memberName(peer);
  const name = wordOf(args[0]!);
  // Dynomite gets the command as the client sent it, also where this node runs it in another form.
  const command = commands.get(name)?.command;
  const { takes, unreadableWith } = command?.dynomite ?? {};
  if (command === undefined || takes === undefined)
    throw notWithDnode(`${who} does not know '${name}'`);
  const [fewest, most, step = 1] = takes === true ? asHere(command) : takes;
  if (args.length < fewest || args.length > most || (args.length - fewest) % step !== 0) {
    throw notWithDnode(
      `${who} does not know '${name}' with this number of arguments (${args.length - 1})`,
    );
  }
  if (args.slice(FIRST_OPTION).some((argument) => unreadableWith?.includes(wordOf(argument)))) {
    const options = unreadableWith!.map((option) => option.toUpperCase()).join(", ");
    throw notWithDnode(`${who} cannot read the reply to '${name}' with ${options}`);
  }
  if (keys.some(({ length }) => length === 0 || length > maxKeyBytes)) {
    throw notWithDnode(`${who} takes only keys of 1 to ${maxKeyBytes} bytes`);
  }
}

/** Options stand behind the name, the key, and what is looked for: three arguments at least. */
const FIRST_OPTION = 5;

type Range = readonly [fewest: number, most: number, step?: number];

/** The number of arguments that Redis takes. */
function asHere({ arity, keys }: KeyspaceCommand["command"]): Range {
  return arity > 0 ? [arity, arity] : [-arity, Number.POSITIVE_INFINITY, keys.step];
}

/** An argument in lower case; nothing of one that is too long for a word. */
function wordOf(argument: Uint8Array): string {
  return argument.length > MAX_WORD_BYTES ? "" : latin1(argument).toLowerCase();
}

const MAX_WORD_BYTES = 64;
