/**
 * Describes command-line flags, and derives the names of their environment variables and
 * createNode() options.
 */

/** A flag, given as `--name <value>` or as the environment variable RINGLET_NAME. */
export interface Flag {
  readonly name: string;
  /** The placeholder for the value in the help text. */
  readonly value: string;
  readonly description: string;
  /** The default, as shown in the help text. */
  readonly default: string;
  /** True if the flag can be repeated to give several values. */
  readonly repeats?: boolean;
  /**
   * True if the flag has no environment variable, because one value for all processes makes no
   * sense.
   */
  readonly flagOnly?: boolean;
  /** The letter of the short form, such as `c` for `-c`. */
  readonly short?: string;
  /** True if the flag takes no value. `value` is then empty. */
  readonly isSwitch?: boolean;
  /** Names that other software uses for this flag. */
  readonly alsoCalled?: readonly string[];
}

/** Returns the usage string of a flag, such as `-c, --conf-file <path>`. */
export function usageOf({ name, value, short, isSwitch }: Flag): string {
  const long = isSwitch === true ? `--${name}` : `--${name} <${value}>`;
  return short === undefined ? long : `-${short}, ${long}`;
}

/** Returns the name of a flag's environment variable. */
export function variableOf(flag: string): string {
  return `RINGLET_${flag.toUpperCase().replaceAll("-", "_")}`;
}

/**
 * Returns the name of a flag's createNode() option, such as `maxmemoryPolicy` for
 * `--maxmemory-policy`.
 */
export function optionOf<Name extends string>(flag: Name): OptionNameOf<Name> {
  return flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()) as OptionNameOf<Name>;
}

/** The type-level equivalent of optionOf(). */
export type OptionNameOf<Flag extends string> = Flag extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<OptionNameOf<Tail>>}`
  : Flag;
