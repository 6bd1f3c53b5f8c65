// Looks at every command of a stream before the first one is run: what cannot be run here must leave nothing behind.

import type { RequestLimits } from "../../codec/request-writer.ts";
import { EntropyError } from "../entropy-error.ts";
import type { CommandFacts } from "./command-facts.ts";
import { type Command, selected } from "./read-commands.ts";

/** Commands about the stream itself: they are not run as they come. */
export const FRAMING: ReadonlySet<string> = new Set(["select", "multi", "exec"]);

export class CommandCheck {
  readonly #limits: RequestLimits;
  readonly #refused: ReadonlySet<string>;
  readonly #takesAll: (database: number) => boolean;
  #database = 0;
  #position = 0;
  #isInTransaction = false;
  /** Commands that are to be run. */
  count = 0;
  readonly databases = new Set<number>();

  /** `refused`: names of commands that the node knows, and does not run, except in databases that take all. */
  constructor(
    limits: RequestLimits,
    refused: ReadonlySet<string>,
    takesAll: (database: number) => boolean = () => false,
  ) {
    this.#limits = limits;
    this.#takesAll = takesAll;
    this.#refused = refused;
  }

  /** `facts`: undefined where the server has no such command. Throws EntropyError ENTROPY_BAD_RECORD and ENTROPY_NOT_A_SNAPSHOT. */
  add(name: string, command: Command, facts: CommandFacts | undefined): void {
    this.#position++;
    if (name === "select") {
      this.#database = selected(command);
      this.databases.add(this.#database);
    } else if (name === "multi" || name === "exec") this.#transaction(name === "multi");
    else {
      const reason = this.#reasonAgainst(name, command, facts);
      if (reason !== undefined) throw this.#refusal(name, reason, facts === undefined);
      this.count++;
    }
  }

  /** The stream is over. Throws EntropyError ENTROPY_BAD_RECORD. */
  end(): void {
    if (this.#isInTransaction) throw this.#refusal("MULTI", "the stream ends before its EXEC");
  }

  #transaction(isBegin: boolean): void {
    if (this.#isInTransaction === isBegin) {
      throw this.#refusal(isBegin ? "MULTI" : "EXEC", "it is out of place");
    }
    this.#isInTransaction = isBegin;
  }

  #reasonAgainst(
    name: string,
    command: Command,
    facts: CommandFacts | undefined,
  ): string | undefined {
    if (facts === undefined) {
      return "this node has no such command: a node with a Redis backend supports all commands of that backend";
    }
    const { arity, flags } = facts;
    if (this.#refused.has(name) && !this.#takesAll(this.#database)) {
      return "a ring has strings and hashes, unless it has Redis backends";
    }
    if (arity < 0 ? command.length < -arity : command.length !== arity) {
      return `it has ${command.length - 1} arguments`;
    }
    // A script may change data, and older servers write them to their file.
    if ((!flags.has("write") && name !== "eval") || flags.has("blocking") || name === "migrate") {
      return "it is not a write command";
    }
    const { maxArguments, maxArgumentBytes, maxRequestBytes } = this.#limits;
    if (command.length > maxArguments) return `it has more than ${maxArguments} arguments`;
    let bytes = 0;
    for (const argument of command) {
      if (argument.length > maxArgumentBytes) {
        return `an argument has ${argument.length} bytes, and proto-max-bulk-len is ${maxArgumentBytes}`;
      }
      bytes += argument.length + ARGUMENT_HEAD_BYTES;
    }
    if (bytes <= maxRequestBytes) return undefined;
    return `it has about ${bytes} bytes, and client-query-buffer-limit is ${maxRequestBytes}`;
  }

  #refusal(name: string, reason: string, isUnknown = false): EntropyError {
    const shown = name.toUpperCase().replace(/[^\x21-\x7e]/g, "?");
    // What begins with an unknown word may be anything.
    return isUnknown && this.#position === 1
      ? new EntropyError(
          "ENTROPY_NOT_A_SNAPSHOT",
          `the stream begins with neither records of a Ringlet node nor a command of this one (${shown}); nothing of it was applied`,
        )
      : new EntropyError(
          "ENTROPY_BAD_RECORD",
          `command ${this.#position} of the snapshot, ${shown}, cannot be run: ${reason}; nothing of the stream was applied`,
        );
  }
}

/** Bytes that an argument takes besides its own, about. */
const ARGUMENT_HEAD_BYTES = 16;
