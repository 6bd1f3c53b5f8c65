// Validates every command of a stream before any of them runs, so that a stream which cannot be
// applied changes nothing.

import { shownKey } from "../../base/shown-key.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import { EntropyError } from "../entropy-error.ts";
import { type CommandFacts, keysOf } from "./command-facts.ts";
import { type Command, selected } from "./read-commands.ts";

/** Commands that structure the stream. They are not run as ordinary commands. */
export const FRAMING: ReadonlySet<string> = new Set(["select", "multi", "exec"]);

/** Returns the reason if the node knows a command, but does not run it in a database. */
export type CommandRefusal = (name: string, database: number) => string | undefined;

export class CommandCheck {
  readonly #limits: RequestLimits;
  readonly #unsupported: CommandRefusal;
  #database = 0;
  #position = 0;
  #isInTransaction = false;
  /** Number of commands that will be run. */
  count = 0;
  readonly databases = new Set<number>();

  constructor(limits: RequestLimits, unsupported: CommandRefusal) {
    this.#limits = limits;
    this.#unsupported = unsupported;
  }

  /**
   * Validates the next command. `facts` is undefined if the server has no such command. Throws
   * EntropyError ENTROPY_BAD_RECORD or ENTROPY_NOT_A_SNAPSHOT.
   */
  add(name: string, command: Command, facts: CommandFacts | undefined): void {
    this.#position++;
    if (name === "select") {
      this.#database = selected(command);
      this.databases.add(this.#database);
    } else if (name === "multi" || name === "exec") this.#transaction(name === "multi");
    else {
      const reason = this.#reasonAgainst(name, command, facts);
      if (reason !== undefined) {
        const [key] = facts?.first ? keysOf(command, facts) : [];
        const where = key === undefined ? "" : ` for the key ${shownKey(key)}`;
        throw this.#refusal(name, reason, facts === undefined, where);
      }
      this.count++;
    }
  }

  /** Validates the end of the stream. Throws EntropyError ENTROPY_BAD_RECORD. */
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
    const unsupported = this.#unsupported(name, this.#database);
    if (unsupported !== undefined) return unsupported;
    if (arity < 0 ? command.length < -arity : command.length !== arity) {
      return `it has ${command.length - 1} arguments`;
    }
    // Allow EVAL, because a script may write and older servers log scripts in their append-only
    // file.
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

  #refusal(name: string, reason: string, isUnknown = false, where = ""): EntropyError {
    const shown = name.toUpperCase().replace(/[^\x21-\x7e]/g, "?");
    // A stream that starts with an unknown word may not be a snapshot at all.
    return isUnknown && this.#position === 1
      ? new EntropyError(
          "ENTROPY_NOT_A_SNAPSHOT",
          `the stream begins with neither records of a Ringlet node nor a command of this one (${shown}); nothing of it was applied`,
        )
      : new EntropyError(
          "ENTROPY_BAD_RECORD",
          `command ${this.#position} of the snapshot, ${shown}, cannot be run${where}: ${reason}; nothing of the stream was applied`,
        );
  }
}

/** Approximate protocol overhead per argument, in bytes. */
const ARGUMENT_HEAD_BYTES = 16;
