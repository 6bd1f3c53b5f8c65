/** Parses the `--strict` setting. */
import { SettingError } from "../base/settings/settings.ts";
import { canonicalStrict } from "../base/settings/strict-value.ts";
import { DATABASES } from "./kernel/kernel.ts";

/**
 * Parses "all", a comma-separated list of database numbers, or "" for none. Throws SettingError.
 */
export function strictDatabasesIn(setting: string): ReadonlySet<number> {
  const text = canonicalStrict(setting);
  if (text === "") return new Set();
  if (text === "all") return new Set(Array.from({ length: DATABASES }, (_, index) => index));
  const numbers = text.split(/[\s,]+/).map((word) => (/^\d{1,2}$/.test(word) ? Number(word) : -1));
  if (numbers.some((number) => number < 0 || number >= DATABASES)) {
    throw new SettingError(
      "strict",
      `give all, no, or numbers of databases from 0 to ${DATABASES - 1} with commas between them, as in 0,1`,
    );
  }
  return new Set(numbers);
}

/** Returns true if a database is among `strict`. Higher databases exist only if all 16 are strict. */
export const isStrictIn = (strict: ReadonlySet<number>, database: number): boolean =>
  database < DATABASES ? strict.has(database) : strict.size === DATABASES;

/** Returns the canonical form of the setting, for comparison between members. "" means none. */
export const strictNameOf = (setting: string): string =>
  [...strictDatabasesIn(setting)].sort((one, other) => one - other).join(",");
