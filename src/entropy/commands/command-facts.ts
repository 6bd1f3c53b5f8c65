// What the server says of commands (COMMAND INFO): whether there is one, whether it changes data, and which keys it has.

import type { RespValue } from "../../codec/resp-value.ts";
import { type Command, nameOf } from "./read-commands.ts";
import { errorOf, itemsOf, numberOf, textOf } from "./reply-values.ts";

export interface CommandFacts {
  /** Arguments with the name; negative: at least so many. */
  readonly arity: number;
  readonly flags: ReadonlySet<string>;
  /** Positions of the first and the last key, negative from the end, and the step between two; 0: it has none, or they stand anywhere. */
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** Of one whose second word says what it does: that, by this word. */
  readonly subcommands: ReadonlyMap<string, CommandFacts>;
}

/** Sends a command and resolves to its reply, an error, too. Rejects with RingletError where there is none. */
export type AskServer = (command: readonly string[]) => Promise<RespValue>;

export class KnownCommands {
  readonly #ask: AskServer;
  readonly #facts = new Map<string, CommandFacts | undefined>();

  constructor(ask: AskServer) {
    this.#ask = ask;
  }

  /** Whether of() can say something of commands of this name. */
  knows(name: string): boolean {
    return this.#facts.has(name);
  }

  /** Asks the server. Rejects with RingletError where it does not answer. */
  async learn(name: string): Promise<void> {
    const reply = await this.#ask(["COMMAND", "INFO", name]);
    const row = errorOf(reply) === undefined ? itemsOf(reply)[0] : undefined;
    this.#facts.set(name, row === undefined || itemsOf(row).length < 6 ? undefined : factsOf(row));
  }

  /** The facts of a command whose name was learnt; undefined: the server has none of this name. */
  of(name: string, command: Command): CommandFacts | undefined {
    const facts = this.#facts.get(name);
    if (facts === undefined || facts.subcommands.size === 0) return facts;
    return command.length === 1 ? undefined : facts.subcommands.get(nameOf(command.slice(1)));
  }
}

/** Arguments of a command that are keys. */
export function keysOf(
  command: Command,
  { first, last, step }: Pick<CommandFacts, "first" | "last" | "step">,
): readonly Uint8Array[] {
  if (first <= 0) return [];
  const end = last < 0 ? command.length + last : Math.min(last, command.length - 1);
  const keys: Uint8Array[] = [];
  for (let at = first; at <= end; at += Math.max(1, step)) keys.push(command[at]!);
  return keys;
}

function factsOf(row: RespValue): CommandFacts {
  const [, arity, flags, first, last, step, , , , subcommands] = itemsOf(row);
  const subs = itemsOf(subcommands).map((sub) => {
    const name = textOf(itemsOf(sub)[0]);
    return [name.slice(name.indexOf("|") + 1), factsOf(sub)] as const;
  });
  return {
    arity: numberOf(arity),
    first: numberOf(first),
    last: numberOf(last),
    step: numberOf(step),
    flags: new Set(itemsOf(flags).map(textOf)),
    subcommands: new Map(subs),
  };
}
