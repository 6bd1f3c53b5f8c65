// Checks whether a command can be sent to a Dynomite node. Dynomite closes the connection when it
// receives an unknown command, or a known command in an unsupported form.

import { keywordOf } from "../../base/latin1.ts";
import type { Member } from "../../cluster/placement/member.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { CommandTable, KeyspaceCommand } from "../commands/local-commands.ts";
import { notWithDnode } from "../commands/ring-error.ts";

/** Number of bytes in a Dynomite buffer (mbuf) that a key cannot use. */
const BUFFER_OVERHEAD_BYTES = 65;

/**
 * Returns the maximum key length, in bytes, for Dynomite nodes with buffers of `mbufBytes`. A key
 * must fit in a single buffer.
 */
export const maxDnodeKeyBytes = (mbufBytes: number): number => mbufBytes - BUFFER_OVERHEAD_BYTES;

/**
 * Throws RingletError VERSION_1_PEER if the command would make the Dynomite node `peer` close its
 * connection.
 */
export function requireTakenByDynomite(
  peer: Member,
  commands: CommandTable,
  args: readonly Uint8Array[],
  keys: readonly Uint8Array[],
  maxKeyBytes: number,
): void {
  const who = memberName(peer);
  const name = keywordOf(args[0]!);
  // Dynomite receives the command as the client sent it, even if this node runs it in another form.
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
  if (args.slice(FIRST_OPTION).some((argument) => unreadableWith?.includes(keywordOf(argument)))) {
    const options = unreadableWith!.map((option) => option.toUpperCase()).join(", ");
    throw notWithDnode(`${who} cannot read the reply to '${name}' with ${options}`);
  }
  if (keys.some(({ length }) => length === 0 || length > maxKeyBytes)) {
    throw notWithDnode(`${who} takes only keys of 1 to ${maxKeyBytes} bytes`);
  }
}

/**
 * Index of the first possible option. Options follow the command name, the key, and at least three
 * arguments that describe the search.
 */
const FIRST_OPTION = 5;

type Range = readonly [fewest: number, most: number, step?: number];

/** Returns the range of argument counts that Redis accepts for a command. */
function asHere({ arity, keys }: KeyspaceCommand["command"]): Range {
  return arity > 0 ? [arity, arity] : [-arity, Number.POSITIVE_INFINITY, keys.step];
}
