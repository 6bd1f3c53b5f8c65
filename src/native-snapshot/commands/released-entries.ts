// Restores the pending entries that XNACK has left without an owner. A snapshot gives them to a
// consumer with an empty name, because older servers have no XNACK.

import { latin1 } from "../../base/latin1.ts";
import type { CommandRefusal } from "./command-check.ts";
import type { KnownCommands } from "./command-facts.ts";
import { words } from "./command-words.ts";
import type { Command } from "./read-commands.ts";

/** The offsets in the XCLAIM of stream-commands.ts. */
const CLAIM_AT = { consumer: 3, id: 5, time: 6, deliveries: 9, end: 12 } as const;

/** Returns the command that a database runs in place of a command of a snapshot. */
export type Releaser = (command: Command, database: number) => Command;

/** The result changes no command for a server without XNACK. Rejects like KnownCommands.learn(). */
export async function releaser(known: KnownCommands, refusal: CommandRefusal): Promise<Releaser> {
  await known.learn("xnack");
  if (known.of("xnack", []) === undefined) return (command) => command;
  return (command, database) => {
    const release = asRelease(command);
    return release && refusal("xnack", database) === undefined ? release : command;
  };
}

/** Returns the XNACK that replaces the XCLAIM of a released entry, or undefined for any other command. */
function asRelease(command: Command): Command | undefined {
  if (command.length !== CLAIM_AT.end || command[CLAIM_AT.consumer]!.length > 0) return undefined;
  const [name, key, group] = command;
  const options = command.slice(CLAIM_AT.time).map((word) => latin1(word.subarray(0, 16)));
  const isReleased =
    latin1(name!) === "XCLAIM" && /^TIME 0 RETRYCOUNT \d+ JUSTID FORCE$/.test(options.join(" "));
  if (!isReleased) return undefined;
  const count = ["RETRYCOUNT", command[CLAIM_AT.deliveries]!];
  return words([
    "XNACK",
    key!,
    group!,
    "FAIL",
    "IDS",
    "1",
    command[CLAIM_AT.id]!,
    ...count,
    "FORCE",
  ]);
}
