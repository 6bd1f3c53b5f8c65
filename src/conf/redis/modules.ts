// Recognizes the modules of Redis Stack, Redis 8 and Valkey, and their directives.

import { nearest } from "../../base/nearest.ts";

/** The file names of modules. Ringlet has search, JSON and Bloom filters built in. */
const FILES = {
  search: /^(lib)?(redi|redis|valkey)?[-_]?search|^module-oss/i,
  json: /^(lib)?(re|redis|valkey)?[-_]?json/i,
  bloom: /^(lib)?(re|redis|valkey)[-_]?bloom/i,
  // Redis Stack loads this module only to add its version to INFO.
  compatibility: /^(lib)?rediscompat/i,
  absent: /^(lib)?(re|redis|valkey)[-_]?(timeseries|graph|gears)/i,
} as const;

/** Returns the kind of the module at a path, or undefined if the module is unknown. */
export function moduleAt(path: string): keyof typeof FILES | undefined {
  const name = path.replace(/^.*[/\\]/s, "");
  return (Object.keys(FILES) as (keyof typeof FILES)[]).find((kind) => FILES[kind].test(name));
}

/** The arguments of the search module that Ringlet implements, and their settings. */
export const SEARCH_ARGUMENTS = {
  TIMEOUT: "searchTimeoutMs",
  DEFAULT_DIALECT: "searchDefaultDialect",
} as const;

const IMPLEMENTED = ["search-timeout", "search-default-dialect"];

/**
 * Returns true for a directive that tunes a module and that Ringlet ignores. The modules add
 * directives in every release, so any name with their prefixes counts, unless it resembles an
 * implemented directive.
 */
export function isModuleTuning(name: string): boolean {
  if (!/^((search|ts|bf|cf)-|(search|json|bf)\.)[\w-]+$/.test(name)) return false;
  return name === "search-on-timeout" || nearest(name, IMPLEMENTED) === undefined;
}
