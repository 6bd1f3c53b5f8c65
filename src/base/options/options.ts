/**
 * Validates options objects against a table of readers. Unknown names are rejected at every depth,
 * so a misspelled option is never silently ignored.
 */
import { nearest } from "../nearest.ts";
import { SettingError } from "../settings/setting-error.ts";
import { typeName } from "../type-name.ts";

/**
 * Validates the value of one option. `at` is the option's path, such as `cluster.listen`. Throws
 * SettingError.
 */
export type OptionReader<T> = (value: unknown, at: string) => T;

export type OptionTable = Readonly<Record<string, OptionReader<unknown>>>;

/** The result of readOptions() for a table. */
export type ReadOptions<Table extends OptionTable> = {
  readonly [Name in keyof Table]?: ReturnType<Table[Name]>;
};

export interface Naming {
  /** The path of the enclosing option. Omitted at the top level. */
  readonly at?: string;
  /** Maps names that other software uses to the names used here, for suggestions. */
  readonly alsoCalled?: Readonly<Record<string, string>>;
  /** Advice to show if no known name is similar. */
  readonly hint?: string;
}

/**
 * Validates an options object. Undefined values are treated as omitted. Throws SettingError
 * (BAD_SETTING) for an invalid value or an unknown name, and suggests the closest known name.
 */
export function readOptions<Table extends OptionTable>(
  table: Table,
  given: unknown,
  { at = "", alsoCalled = {}, hint }: Naming = {},
): ReadOptions<Table> {
  if (!isObject(given)) {
    const names = Object.keys(table).slice(0, 2).join(", ");
    throw wrongOption(at === "" ? "options" : at, `an object, as in { ${names} }`, given);
  }
  const found: Record<string, unknown> = {};
  // Include inherited properties, because applications share options through prototypes.
  for (const name in given) {
    const path = at === "" ? name : `${at}.${name}`;
    const read = Object.hasOwn(table, name) ? table[name] : undefined;
    if (read === undefined) {
      const names = Object.keys(table);
      const called = Object.keys(alsoCalled).find((one) => isSameWord(one, name));
      const other = called === undefined ? nearest(name, names) : alsoCalled[called];
      const remedy = other === undefined ? (hint ?? `the options are ${names.join(", ")}`) : other;
      const verb = other === undefined ? "" : "use ";
      throw new SettingError(path, `unknown option: ${verb}${remedy}`);
    }
    const value = given[name];
    if (value !== undefined) found[name] = read(value, path);
  }
  return found as ReadOptions<Table>;
}

/**
 * Returns true for an ordinary object. An array, Map or Promise would look like an empty set of
 * options.
 */
const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Object.prototype.toString.call(value) === "[object Object]";

/**
 * Returns the error for an option of the wrong type. The message omits the value, which may be
 * secret.
 */
export function wrongOption(at: string, wanted: string, value: unknown): SettingError {
  return new SettingError(at, `expected ${wanted}, not ${typeName(value)}`);
}

/** Returns true if two words differ only in case, hyphens and underscores. */
function isSameWord(one: string, other: string): boolean {
  const [letters, meant] = [one, other].map((word) => word.toLowerCase().replace(/[-_]/g, ""));
  return letters === meant;
}
