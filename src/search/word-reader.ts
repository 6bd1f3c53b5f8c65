// Reads the options of an FT.* command.

import { CommandError } from "../store/command.ts";
import type { ByteString } from "./definition.ts";
import { excerpt } from "./errors.ts";
import { parseNumber } from "./numbers.ts";

export interface VersionGate {
  readonly stemmers?: { require(): unknown };
  /** False while strict databases must refuse Valkey's options, as earlier releases do. */
  readonly hasValkeyOptions?: boolean;
  /**
   * Throws CommandError if the cluster has members that lack an option. `earlierError` is the error
   * of release 0.2, which strict databases must return to a script.
   */
  requireVersion5(option: string, earlierError?: () => CommandError): void;
}

/** Reads arguments from left to right. Each `option` parameter names the option in errors. */
export class WordReader implements VersionGate {
  readonly #words: readonly ByteString[];
  readonly #gate: VersionGate | undefined;
  #next: number;

  constructor(words: readonly ByteString[], start = 0, gate?: VersionGate) {
    this.#words = words;
    this.#next = start;
    this.#gate = gate;
  }

  requireVersion5(option: string, earlierError = () => this.unknown()): void {
    this.#gate?.requireVersion5(option, earlierError);
  }

  /** Returns true if requireVersion5() accepts options. */
  hasVersion5(): boolean {
    try {
      this.requireVersion5("");
      return true;
    } catch (error) {
      if (error instanceof CommandError) return false;
      throw error;
    }
  }

  get hasValkeyOptions(): boolean {
    return this.#gate?.hasValkeyOptions !== false;
  }

  /** Throws CommandError if this node has only the English stemmer. */
  requireStemmers(): void {
    this.#gate?.stemmers?.require();
  }

  get done(): boolean {
    return this.#next >= this.#words.length;
  }

  /** Returns an upcoming argument in upper case without consuming it, or "" at the end. */
  peek(ahead = 0): string {
    return this.#words[this.#next + ahead]?.toUpperCase() ?? "";
  }

  /** Consumes the next argument and returns it in upper case. */
  keyword(): string {
    const keyword = this.peek();
    this.#next++;
    return keyword;
  }

  /** Consumes the next argument if it is the keyword. */
  take(keyword: string): boolean {
    if (this.peek() !== keyword) return false;
    this.#next++;
    return true;
  }

  value(option: string): ByteString {
    if (this.done) throw badArguments(option, "an argument is missing");
    return this.#words[this.#next++]!;
  }

  integer(option: string, min = 0, max = Number.MAX_SAFE_INTEGER): number {
    const value = parseNumber(this.value(option));
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
    throw this.#expected(option, `an integer ${range}`);
  }

  number(option: string, min = 0, max = Number.MAX_VALUE): number {
    const value = parseNumber(this.value(option));
    if (value >= min && value <= max) return value;
    const range = max === Number.MAX_VALUE ? `of at least ${min}` : `from ${min} to ${max}`;
    throw this.#expected(option, `a number ${range}`);
  }

  /** Reads one of several words, in any letter case. */
  choice<const Choice extends string>(option: string, choices: readonly Choice[]): Choice {
    const word = this.value(option).toUpperCase();
    const choice = choices.find((candidate) => candidate.toUpperCase() === word);
    if (choice === undefined) throw this.#expected(option, `one of ${choices.join(", ")}`);
    return choice;
  }

  /** Reads a count, followed by that many arguments. */
  list(option: string): ByteString[] {
    const count = this.integer(option);
    const list = this.#words.slice(this.#next, this.#next + count);
    if (list.length < count) {
      throw badArguments(option, `expected ${count} arguments, but got ${list.length}`);
    }
    this.#next += count;
    return list;
  }

  /** Returns the error for the argument that was consumed last. */
  unknown(): CommandError {
    return new CommandError(`ERR Unknown argument \`${this.#last()}\``);
  }

  /** Throws if any arguments are left. */
  end(): void {
    if (this.done) return;
    this.#next++;
    throw this.unknown();
  }

  #expected(option: string, what: string): CommandError {
    return badArguments(option, `expected ${what}, but got \`${this.#last()}\``);
  }

  #last(): string {
    return excerpt(this.#words[this.#next - 1] ?? "");
  }
}

export function badArguments(option: string, reason: string): CommandError {
  return new CommandError(`ERR Bad arguments for ${option}: ${reason}`);
}
