// Looks up flag values on the command line and in the environment, and parses them.

import { type HostPort, parseAddress } from "../../base/host-port.ts";
import { nearestOf } from "../../base/nearest.ts";
import { type Flag, variableOf } from "../../base/settings/flag.ts";
import { shownText } from "../../base/shown-text.ts";

/**
 * Thrown for an invalid command line or environment variable. The message is one line that says
 * what to do.
 */
export class UsageError extends Error {}

/** A value, and the name of the flag or variable that it came from. */
export interface Given {
  readonly from: string;
  readonly value: string;
}

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The values given for the flags of one command. A flag overrides its environment variable, and an
 * empty variable counts as unset.
 */
export class GivenFlags {
  readonly #flags: ReadonlyMap<string, readonly string[]>;
  readonly environment: Environment;

  constructor(flags: ReadonlyMap<string, readonly string[]>, environment: Environment) {
    this.#flags = flags;
    this.environment = environment;
  }

  /** Returns all values of a flag, or an empty array if it was not given. */
  all({ name, flagOnly }: Flag): Given[] {
    const values = this.#flags.get(name);
    if (values !== undefined) return values.map((value) => ({ from: `--${name}`, value }));
    const variable = flagOnly === true ? undefined : this.variable(variableOf(name));
    return variable === undefined ? [] : [variable];
  }

  /** Returns the effective value of a flag, which is the last one given. */
  last(flag: Flag): Given | undefined {
    return this.all(flag).at(-1);
  }

  /** Returns the effective value of a flag, or its default. */
  lastOrDefault(flag: Flag): Given {
    return this.last(flag) ?? { from: `--${flag.name}`, value: flag.default };
  }

  /** Returns true if the variable of a flag exists, but is empty. */
  hasEmptyVariable(flag: string): boolean {
    return this.environment[variableOf(flag)] === "";
  }

  /** Returns the value of an environment variable, or undefined if it is unset or empty. */
  variable(name: string): Given | undefined {
    const value = this.environment[name];
    return value === undefined || value === "" ? undefined : { from: name, value };
  }
}

export function readHostPort({ from, value }: Given): HostPort {
  const address = parseAddress(value);
  if (address !== undefined) return address;
  throw new UsageError(`${from} cannot be ${quote(value)}: give host:port, as in 127.0.0.1:8102`);
}

export function readChoice<Choice extends string>(
  { from, value }: Given,
  choices: readonly Choice[],
): Choice {
  const word = value.trim().toLowerCase();
  const choice = choices.find((known) => known.toLowerCase() === word);
  if (choice !== undefined) return choice;
  throw new UsageError(
    `${from} cannot be ${quote(value)}: give one of ${choices.join(", ")}${nearestOf(value, choices)}`,
  );
}

export function readNumber({ from, value }: Given, min: number, max: number): number {
  const number = /^\s*\d{1,9}\s*$/.test(value) ? Number(value) : Number.NaN;
  if (number >= min && number <= max) return number;
  throw new UsageError(
    `${from} cannot be ${quote(value)}: give a whole number from ${min} to ${max}`,
  );
}

/** Quotes the value of a flag or variable for a message. */
export const quote = shownText;
