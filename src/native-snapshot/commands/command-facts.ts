// Caches command metadata from COMMAND INFO: whether a command exists, whether it writes, and where
// its keys are.

import { rangeOf } from "../../base/find-keys.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { type Command, nameOf } from "./read-commands.ts";
import { errorOf, itemsOf, numberOf } from "./reply-values.ts";

export interface CommandFacts {
  /** Number of arguments including the name. A negative value is a minimum. */
  readonly arity: number;
  readonly flags: ReadonlySet<string>;
  /**
   * Position of the first key, or 0 if the command has no keys at fixed positions. `last` counts
   * from the end if negative, and `step` is the distance between keys.
   */
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The metadata of each subcommand, by name. */
  readonly subcommands: ReadonlyMap<string, CommandFacts>;
}

/**
 * Sends a command and resolves to its reply, which may be an error reply. Rejects with RingletError
 * if no reply arrives.
 */
export type AskServer = (command: readonly string[]) => Promise<RespValue>;

export class KnownCommands {
  readonly #ask: AskServer;
  readonly #facts = new Map<string, CommandFacts | undefined>();

  constructor(ask: AskServer) {
    this.#ask = ask;
  }

  /** Returns true if learn() has been called for this name. */
  knows(name: string): boolean {
    return this.#facts.has(name);
  }

  /** Fetches a command's metadata. Rejects with RingletError if the server does not respond. */
  async learn(name: string): Promise<void> {
    const reply = await this.#ask(["COMMAND", "INFO", name]);
    const row = errorOf(reply) === undefined ? itemsOf(reply)[0] : undefined;
    this.#facts.set(name, row === undefined || itemsOf(row).length < 6 ? undefined : factsOf(row));
  }

  /**
   * Returns the metadata of a command after learn(), or undefined if the server has no such
   * command.
   */
  of(name: string, command: Command): CommandFacts | undefined {
    const facts = this.#facts.get(name);
    if (facts === undefined || facts.subcommands.size === 0) return facts;
    return command.length === 1 ? undefined : facts.subcommands.get(nameOf(command.slice(1)));
  }
}

/** Returns the key arguments of a command. */
export function keysOf(
  command: Command,
  { first, last, step }: Pick<CommandFacts, "first" | "last" | "step">,
): readonly Uint8Array[] {
  return rangeOf({ first, last, step: Math.max(1, step) }, command.length).map(
    (at) => command[at]!,
  );
}

function factsOf(row: RespValue): CommandFacts {
  const [, arity, flags, first, last, step, , , , subcommands] = itemsOf(row);
  const subs = itemsOf(subcommands).map((sub) => {
    const name = stringOf(itemsOf(sub)[0]);
    return [name.slice(name.indexOf("|") + 1), factsOf(sub)] as const;
  });
  return {
    arity: numberOf(arity),
    first: numberOf(first),
    last: numberOf(last),
    step: numberOf(step),
    flags: new Set(itemsOf(flags).map(stringOf)),
    subcommands: new Map(subs),
  };
}
