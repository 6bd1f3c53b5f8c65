/**
 * Validates the options of collection methods. Unknown options are rejected, so that no option is
 * silently ignored.
 */
import {
  type OptionReader,
  type OptionTable,
  type ReadOptions,
  readOptions,
  wrongOption,
} from "../base/options/options.ts";
import { choice, truth } from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { CollectionError } from "./collection-error.ts";

const signal: OptionReader<AbortSignal> = (value, at) => {
  const { aborted, addEventListener } = Object(value) as Partial<AbortSignal>;
  if (typeof aborted === "boolean" && typeof addEventListener === "function") {
    return value as AbortSignal;
  }
  throw wrongOption(at, "an AbortSignal", value);
};

/** Accepts any value. The code that uses the option validates it. */
const anything: OptionReader<unknown> = (value) => value;

export const WAIT = { signal } as const;
export const OPEN = { ...WAIT, mayBeOffline: truth } as const;
export const READ = { ...WAIT, consistency: choice(["local", "linearizable"]) } as const;
export const FOLLOW = { ...WAIT, from: anything } as const;
export const SUBSCRIBE = { ...WAIT, immediate: truth } as const;
export const EXPECT = { ...WAIT, expect: anything } as const;

/** Parses `given`. Throws COLLECTION_BAD_OPTION for an unknown option or an invalid value. */
export function optionsOf<Table extends OptionTable>(
  table: Table,
  given: unknown,
): ReadOptions<Table> {
  // A method that is passed to Array.prototype.map() receives the element's index as its options.
  if (typeof given === "number") return {};
  try {
    return readOptions(table, given);
  } catch (error) {
    if (!(error instanceof SettingError)) throw error;
    const message = `${error.message}. Nothing was changed.`;
    throw new CollectionError("COLLECTION_BAD_OPTION", message, { cause: error });
  }
}

/** The options that every define function accepts. */
export const DEFINITION = Object.fromEntries(
  ["name", "type", "group", "maxEntryBytes", "codec", "schema", "strict"].map((name) => [
    name,
    anything,
  ]),
);
export const MAP_DEFINITION: OptionTable = { ...DEFINITION, keyCodec: anything };
