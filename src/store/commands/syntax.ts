// The arguments of a command as a line of text, as Redis's documentation has them, and what COMMAND
// DOCS makes of it.
//
//   key value                        values by their names, which say their types
//   start:string                     a value with another type than its name says
//   [NX | XX] [EX seconds]           what may be left out
//   <BEFORE | AFTER>                 one of them
//   field value [field value ...]    as many as there are

import type { CommandFacts } from "./command.ts";

/** Redis's types of values. */
const TYPES = ["string", "integer", "double", "key", "pattern", "unix-time"] as const;
export type ValueType = (typeof TYPES)[number];

/** An argument in the structure of COMMAND DOCS. */
export interface Argument {
  readonly name: string;
  readonly type: ValueType | "pure-token" | "oneof" | "block";
  /** The word in front of it, or that it is. */
  readonly token?: string;
  readonly optional?: boolean;
  readonly multiple?: boolean;
  /** Its token is repeated with it. */
  readonly repeatsToken?: boolean;
  /** Of "oneof" and "block". */
  readonly arguments?: readonly Argument[];
}

/** Throws for a text that is none; the message says what is wrong. */
export function parseSyntax(syntax: string): readonly Argument[] {
  return new SyntaxReader(syntax).all();
}

/** For people: without types. */
export function shownSyntax(syntax: string): string {
  return syntax.replace(TYPED, "$1");
}

/** A subcommand as Redis's HELP shows it: `USAGE <key> [SAMPLES <count>]`. */
export function usageOf({ name, syntax = "" }: Pick<CommandFacts, "name" | "syntax">): string {
  const plain = shownSyntax(syntax).replace(/</g, "(").replace(/>/g, ")").replace(/ \| /g, "|");
  const values = plain.replace(/(?<![^\s[(|])[a-z][^\s[\]()|]*/g, "<$&>");
  return `${name.toUpperCase()} ${values}`.trimEnd();
}

const TYPED = new RegExp(`([^\\s[<]):(?:${TYPES.join("|")})(?![^\\s\\]>])`, "g");

/** What values are that are called so; all others are strings. */
const NAMES: Readonly<Partial<Record<ValueType, readonly string[]>>> = {
  key: "key key1 key2 newkey source destination src dst sourcekey destkey".split(" "),
  integer: [
    "numkeys count limit cursor index offset start stop end rank len num-matches bit increment decrement weight",
    "seconds milliseconds ms ttl db destination-db port slot client-id protover numreplicas frequency bits version",
  ].flatMap((names) => names.split(" ")),
  double: "timeout score min max longitude latitude radius width height".split(" "),
  pattern: ["pattern"],
  "unix-time": ["unix-time-seconds", "unix-time-milliseconds"],
};

/** The type of a value with this name, where the text does not say it. */
export function typeOfName(name: string): ValueType {
  return TYPES.find((type) => NAMES[type]?.includes(name)) ?? "string";
}

const isValue = (word: string | undefined): word is string =>
  word !== undefined && /^[a-z]/.test(word);

/** Reads the text from left to right. */
class SyntaxReader {
  readonly #words: readonly string[];
  #at = 0;

  constructor(syntax: string) {
    this.#words = syntax.match(/[[\]<>|]|[^\s[\]<>|]+/g) ?? [];
  }

  all(): readonly Argument[] {
    const found = this.#sequence();
    if (this.#at < this.#words.length) this.#fail("a bracket is missing");
    return found;
  }

  /**
   * Arguments one behind the other, up to the end of the bracket, of the alternative or of the
   * text.
   */
  #sequence(): Argument[] {
    const found: Argument[] = [];
    for (;;) {
      const word = this.#words[this.#at];
      if (word === undefined || ["]", ">", "|", "..."].includes(word)) return found;
      this.#at++;
      if (word === "<") found.push(this.#choice(">"));
      else if (isValue(word)) found.push(valueNamed(word));
      else if (word !== "[") found.push(this.#behindToken(word));
      else if (this.#isRepetition()) this.#repeat(found);
      else found.push({ ...this.#choice("]"), optional: true });
    }
  }

  /** A token, and the values that it introduces. */
  #behindToken(token: string): Argument {
    const values: Argument[] = [];
    for (;;) {
      const word = this.#words[this.#at];
      const next = this.#words[this.#at + 1];
      if (isValue(word)) {
        this.#at++;
        values.push(valueNamed(word));
      } else if (word === "<") {
        this.#at++;
        values.push(this.#choice(">"));
      } else if (word === "[" && values.length > 0 && next !== token && this.#isRepetition()) {
        this.#at++;
        this.#repeat(values);
      } else {
        break;
      }
    }
    if (values.length === 0) return { name: token.toLowerCase(), type: "pure-token", token };
    const introduced = together(values);
    return introduced.type === "oneof"
      ? { ...introduced, name: token.toLowerCase(), token }
      : { ...introduced, token };
  }

  /** Alternatives up to the closing bracket; one that is alone is none. */
  #choice(close: string): Argument {
    const alternatives: Argument[] = [];
    do {
      const sequence = this.#sequence();
      if (sequence.length === 0) this.#fail("an argument is missing");
      alternatives.push(together(sequence));
    } while (this.#words[this.#at++] === "|");
    if (this.#words[this.#at - 1] !== close) this.#fail(`"${close}" is missing`);
    if (alternatives.length === 1) return alternatives[0]!;
    return { name: nameOf(alternatives), type: "oneof", arguments: alternatives };
  }

  /** Whether the bracket that begins here, or before here, ends with "...". */
  #isRepetition(): boolean {
    let depth = this.#words[this.#at] === "[" ? 0 : 1;
    for (let i = this.#at; i < this.#words.length; i++) {
      if (this.#words[i] === "[") depth++;
      else if (this.#words[i] === "]" && --depth === 0) return this.#words[i - 1] === "...";
    }
    return false;
  }

  /** Marks the last of the arguments as one of many, when the bracket has read up to its end. */
  #repeat(found: Argument[]): void {
    const again = this.#sequence();
    if (this.#words[this.#at++] !== "..." || this.#words[this.#at++] !== "]") {
      this.#fail('"..." must be the last in its bracket');
    }
    const repeated = found.splice(-again.length);
    if (JSON.stringify(repeated) !== JSON.stringify(again)) {
      this.#fail('what is repeated with "..." must be what stands before it');
    }
    const repeatsToken = repeated.length === 1 && repeated[0]!.token !== undefined;
    found.push({ ...together(repeated), multiple: true, ...(repeatsToken && { repeatsToken }) });
  }

  #fail(why: string): never {
    throw new Error(`${why}: ${this.#words.slice(0, this.#at + 1).join(" ")}`);
  }
}

function valueNamed(word: string): Argument {
  const colon = word.lastIndexOf(":");
  const type = TYPES.find((each) => each === word.slice(colon + 1));
  if (colon > 0 && type !== undefined) return { name: word.slice(0, colon), type };
  return { name: word, type: typeOfName(word) };
}

/** Several arguments as one. */
function together(sequence: readonly Argument[]): Argument {
  if (sequence.length === 1) return sequence[0]!;
  return { name: nameOf(sequence), type: "block", arguments: sequence };
}

const nameOf = (parts: readonly Argument[]): string => parts.map(({ name }) => name).join("_");
