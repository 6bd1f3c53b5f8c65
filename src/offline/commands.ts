/** Decides whether a page can run a command, and finds the keys that the command uses. */
import { RingletError } from "../base/errors.ts";
import {
  isBlocking,
  type ParsedCommand,
  parseCommand,
  type Words,
  wordsOf,
} from "../client/parsed-command.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import { commands } from "../commands/commands.ts";
import { patternIndexes } from "../commands/generic/sort-patterns.ts";
import { whyNotReplayable } from "../commands/replayable.ts";
import { CommandTable } from "../engine/command-table.ts";
import { shown } from "./page-errors.ts";

export type { Words };

export type PageCommand = ParsedCommand;

export class PageCommands {
  readonly #table = new CommandTable(commands, []);
  readonly #prefixes: readonly string[];

  /** `prefixes` have one character per byte. */
  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes;
  }

  /**
   * Checks a command of the application. Throws RingletError BAD_ARGUMENT, ERR, NOT_REPLAYABLE or
   * OUTSIDE_PREFIXES.
   */
  accept(given: readonly CommandArgument[]): PageCommand {
    const command = this.parse(wordsOf(given));
    const { row, words, keys } = command;
    const reason = whyRefused(command);
    if (reason !== undefined) throw notReplayable(words, reason);
    const patterns = row.keyspace!.patterns === undefined ? [] : patternIndexes(words);
    for (const key of [...keys, ...patterns.map((index) => words[index]!.split("*")[0]!)]) {
      if (this.#prefixes.some((prefix) => key.startsWith(prefix))) continue;
      throw new RingletError(
        "OUTSIDE_PREFIXES",
        `the key ${shown(key)} does not start with one of the page's prefixes (${this.#prefixes.map(shown).join(", ")}): add a prefix to the option "prefixes"; nothing was changed`,
      );
    }
    return command;
  }

  /** Looks up a command. Throws RingletError if it is unknown or has the wrong arity. */
  parse(words: Words): PageCommand {
    const command = parseCommand(this.#table, words);
    if (command !== undefined) return command;
    throw notReplayable(
      words,
      /^(multi|exec|watch)$/i.test(words[0]!)
        ? "use transaction() to run commands atomically"
        : "it is unknown, or is not a command on keys. Check its spelling, or send it with createClient()",
    );
  }
}

/** Returns why a page cannot run a command, or undefined if it can. */
function whyRefused(command: PageCommand): string | undefined {
  const { row, words, isWrite } = command;
  const word = (index: number) => words[index]?.toLowerCase();
  if (row.facts.group === "search") {
    return "search indexes exist only on the server, so send it with createClient()";
  }
  switch (row.fullName) {
    case "dump":
    case "dumppart":
    case "mdump":
    case "mexport":
      return "a page cannot write DUMP payloads";
    case "mdigest":
      return "a page cannot compute digests";
    case "xread":
      if (!isBlocking(command)) return undefined;
      break;
    case "sort":
      if (isWrite && patternIndexes(words).length !== 0) {
        return "with STORE, its result would depend on keys that it does not name";
      }
  }
  return whyNotReplayable(row.facts, word);
}

const notReplayable = (words: Words, reason: string): RingletError =>
  new RingletError(
    "NOT_REPLAYABLE",
    `an offline page cannot run ${shown(words[0]!.toUpperCase())}: ${reason}. Nothing was changed`,
  );
