// Maps Dynomite's log levels, 0 (emergencies) to 11 (everything), to Ringlet's.

import { LOG_LEVELS, type LogLevel } from "../../base/logger.ts";

/** Indexed by Dynomite's level. The last entry also applies to all higher levels. */
const LEVELS_OF_C: readonly LogLevel[] = [
  ...(["silent", "error", "error", "error", "warn", "info", "info"] as const),
  "debug",
];

/** Dynomite's highest log level. */
const MAX_LEVEL = 11;

/** Parses a Dynomite level number or a Ringlet level name. Returns undefined for anything else. */
export function parseLogLevel(text: string): LogLevel | undefined {
  const name = LOG_LEVELS.find((level) => level === text.toLowerCase());
  if (name !== undefined) return name;
  if (!/^\d{1,2}$/.test(text) || Number(text) > MAX_LEVEL) return undefined;
  return LEVELS_OF_C[Math.min(Number(text), LEVELS_OF_C.length - 1)]!;
}

/** Returns the next more verbose (`by` is 1) or less verbose (-1) level, stopping at either end. */
export function neighbourOf(level: LogLevel, by: 1 | -1): LogLevel {
  // LOG_LEVELS is ordered from most to least verbose.
  const index = LOG_LEVELS.indexOf(level) - by;
  return LOG_LEVELS[Math.min(Math.max(0, index), LOG_LEVELS.length - 1)]!;
}
