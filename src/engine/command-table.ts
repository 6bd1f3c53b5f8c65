// Looks up commands and subcommands by name. A row holds the metadata and counters of one command.

import type { Advice } from "../base/advice.ts";
import { KERNEL_COMMANDS } from "../base/generated/commands.ts";
import { latin1 } from "../base/latin1.ts";
import type { Arguments } from "../store/arguments.ts";
import {
  type Command,
  CommandError,
  type CommandFacts,
  unknownSubcommand,
} from "../store/command.ts";
import { CommandCounters } from "./counters.ts";

/** A command about the connection or the node. The server defines how these commands run. */
interface SessionFacts<Session> extends CommandFacts {
  readonly subcommands?: readonly Session[];
}

/** A command or a subcommand. Exactly one of `keyspace` and `session` is set. */
export interface CommandRow<Session = CommandFacts> {
  readonly facts: CommandFacts;
  /** The name in lower case. That of a subcommand includes its parent: "client|kill". */
  readonly fullName: string;
  readonly keyspace: Command | undefined;
  readonly session: Session | undefined;
  readonly subcommands: ReadonlyMap<string, CommandRow<Session>> | undefined;
  /** Returns the indexes of the keys, for commands whose keys are not a fixed range. */
  readonly findKeys: ((args: readonly string[]) => number[]) | undefined;
  readonly counters: CommandCounters;
  /** The number of the command in the kernel, or 0 if only the host runs it. */
  readonly kernelNumber: number;
  // The facts that are checked on every call.
  readonly arity: number;
  readonly write: boolean;
  readonly reads: boolean;
  readonly denyOom: boolean;
  readonly noAuth: boolean;
  readonly noMulti: boolean;
}

/** Returns true if a command accepts `length` arguments, including its name. */
export function fitsArity(facts: Pick<CommandFacts, "arity">, length: number): boolean {
  return facts.arity < 0 ? length >= -facts.arity : length === facts.arity;
}

/** The length of the longest argument that is looked up as a command name. */
const MAX_NAME_BYTES = 64;
/**
 * An error reply quotes at most this many characters of the name, and of all arguments together.
 */
const SHOWN_CHARACTERS = 128;

/** The number of slots in the cache of command names. Must be a power of two. */
const RECENT = 2048;

/** Returns the text that follows the error of an unsupported command, if there is one. */
type Hints = (fullName: string) => string | undefined;

export class CommandTable<Session extends SessionFacts<Session> = CommandFacts> {
  /**
   * Row factories by command name. Rows are created lazily, because a node needs few at startup.
   */
  readonly #makers = new Map<string, () => CommandRow<Session>>();
  readonly #rows = new Map<string, CommandRow<Session>>();
  readonly #byKernelNumber: (CommandRow<Session> | undefined)[] = KERNEL_COMMANDS.map(
    () => undefined,
  );
  /** If set, the table is incomplete, and unknown commands fail with this error, which says why. */
  refusal: CommandError | undefined;
  /**
   * Caches names as clients spell them, indexed by a hash of their bytes. Converting a name to a
   * string takes longer than running many commands.
   */
  readonly #recent = new Array<{ letters: Uint8Array; row: CommandRow<Session> } | undefined>(
    RECENT,
  ).fill(undefined);
  readonly #advice: Advice | undefined;
  readonly #hints: Hints | undefined;

  /** The tables that apply a Raft log take no hints, so that all releases return the same errors. */
  constructor(
    keyspace: readonly Command[],
    session: readonly Session[],
    advice?: Advice,
    hints?: Hints,
  ) {
    this.#advice = advice;
    this.#hints = hints;
    this.take(keyspace, session);
  }

  /** Replaces the command list with a superset. Existing rows and their counters are preserved. */
  take(keyspace: readonly Command[], session: readonly Session[]): void {
    this.#makers.clear();
    for (const command of keyspace) this.#add(command.name, () => keyspaceRow(command, ""));
    for (const command of session) this.#add(command.name, () => sessionRow(command, ""));
  }

  get size(): number {
    return this.#makers.size;
  }

  *rows(): IterableIterator<CommandRow<Session>> {
    for (const name of this.#makers.keys()) yield this.#row(name)!;
  }

  *allRows(): IterableIterator<CommandRow<Session>> {
    for (const row of this.rows()) {
      yield row;
      if (row.subcommands !== undefined) yield* row.subcommands.values();
    }
  }

  get(fullName: string): CommandRow<Session> | undefined {
    const bar = fullName.indexOf("|");
    if (bar < 0) return this.#row(fullName);
    return this.#row(fullName.slice(0, bar))?.subcommands?.get(fullName.slice(bar + 1));
  }

  /** Returns the row of a kernel command. Undefined for 0, or if it has not been loaded yet. */
  ofKernel(number: number): CommandRow<Session> | undefined {
    if (number === 0) return undefined;
    this.#byKernelNumber[number] ??= this.#row(KERNEL_COMMANDS[number]!);
    return this.#byKernelNumber[number];
  }

  /** Returns the command that the first argument names, ignoring any subcommand. */
  commandOf(args: Arguments): CommandRow<Session> | undefined {
    return this.#named(args, 0);
  }

  /** Returns the command or subcommand that `args` names. Throws CommandError if it is unknown. */
  find(args: Arguments): CommandRow<Session> {
    const row = this.#named(args, 0);
    if (row === undefined) {
      const name = shown(args, 0, SHOWN_CHARACTERS);
      throw this.refusal ?? this.#withHint(unknownCommand(args, this.#advice), name);
    }
    if (row.subcommands === undefined || args.length === 1) return row;
    const sub = this.#named(args, 1, row);
    if (sub !== undefined) return sub;
    const name = shown(args, 1, SHOWN_CHARACTERS);
    throw this.#withHint(unknownSubcommand(row.fullName, name), `${row.fullName}|${name}`);
  }

  #withHint(error: CommandError, fullName: string): CommandError {
    const hint = this.#hints?.(fullName.toLowerCase());
    return hint === undefined ? error : new CommandError(`${error.message.trimEnd()} (${hint})`);
  }

  findFrom(args: Arguments, start: number): CommandRow<Session> | undefined {
    const row = this.#named(args, start);
    if (row?.subcommands === undefined || args.length === start + 1) return row;
    return this.#named(args, start + 1, row);
  }

  /**
   * Returns the command that the argument at `index` names, or the subcommand if `parent` is given.
   */
  #named(
    args: Arguments,
    index: number,
    parent?: CommandRow<Session>,
  ): CommandRow<Session> | undefined {
    if (args.size(index) > MAX_NAME_BYTES) return undefined;
    if (parent !== undefined) return parent.subcommands?.get(args.word(index));
    const place = args.hash(index) & (RECENT - 1);
    const recent = this.#recent[place];
    if (recent !== undefined && args.is(index, recent.letters)) return recent.row;
    const row = this.#row(args.word(index));
    if (row !== undefined && recent === undefined) {
      this.#recent[place] = { letters: args.bytes(index), row };
    }
    return row;
  }

  #row(name: string): CommandRow<Session> | undefined {
    let row = this.#rows.get(name);
    if (row === undefined) {
      row = this.#makers.get(name)?.();
      if (row !== undefined) this.#rows.set(name, row);
    }
    return row;
  }

  #add(name: string, make: () => CommandRow<Session>): void {
    if (this.#makers.has(name)) throw new Error(`two commands are named ${name}`);
    this.#makers.set(name, make);
  }
}

export function keyspaceRow(command: Command, prefix: string): CommandRow<never> {
  const fullName = prefix + command.name;
  const subcommands = command.subcommands?.map(
    (sub) => [sub.name, keyspaceRow(sub, `${fullName}|`)] as const,
  );
  return row<never>(fullName, command, undefined, subcommands && new Map(subcommands));
}

function sessionRow<Session extends SessionFacts<Session>>(
  command: Session,
  prefix: string,
): CommandRow<Session> {
  const fullName = prefix + command.name;
  const subcommands = command.subcommands?.map(
    (sub) => [sub.name, sessionRow(sub, `${fullName}|`)] as const,
  );
  return row(fullName, undefined, command, subcommands && new Map(subcommands));
}

/** All rows come from one literal. With a spread, V8 would give each row its own hidden class. */
function row<Session extends CommandFacts>(
  fullName: string,
  keyspace: Command | undefined,
  session: Session | undefined,
  subcommands: CommandRow<Session>["subcommands"],
): CommandRow<Session> {
  const facts: CommandFacts = keyspace ?? session!;
  const { flags } = facts;
  return {
    facts,
    fullName,
    keyspace,
    session,
    subcommands,
    findKeys: keyspace?.findKeys?.bind(keyspace),
    arity: facts.arity,
    counters: new CommandCounters(),
    kernelNumber: Math.max(0, (KERNEL_COMMANDS as readonly string[]).indexOf(fullName)),
    write: flags.includes("write"),
    reads: flags.includes("readonly"),
    denyOom: flags.includes("denyoom"),
    noAuth: flags.includes("no_auth"),
    noMulti: flags.includes("no_multi"),
  };
}

export function unknownCommand(args: Arguments, advice?: Advice): CommandError {
  const name = shown(args, 0, SHOWN_CHARACTERS);
  const reason = advice?.omittedCommand?.(name.toLowerCase());
  if (reason !== undefined) return new CommandError(`ERR unknown command '${name}': ${reason}`);
  let rest = "";
  for (let i = 1; i < args.length && rest.length < SHOWN_CHARACTERS; i++) {
    rest += `'${shown(args, i, SHOWN_CHARACTERS - rest.length)}' `;
  }
  return new CommandError(`ERR unknown command '${name}', with args beginning with: ${rest}`);
}

/** Returns the start of an argument, cut at the first NUL byte as a C string would be. */
function shown(args: Arguments, index: number, most: number): string {
  const text = latin1(args.view(index), 0, Math.min(most, args.size(index)));
  const nul = text.indexOf("\0");
  return nul < 0 ? text : text.slice(0, nul);
}
