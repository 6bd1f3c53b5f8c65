/** Converts between the log levels of Redis and Ringlet. */
import type { LogLevel } from "../logger.ts";

/** The accepted values of `loglevel`: Redis's names, and then Ringlet's. */
export const LEVEL_OF: Readonly<Record<string, LogLevel>> = {
  debug: "debug",
  verbose: "info",
  notice: "info",
  warning: "warn",
  nothing: "silent",
  info: "info",
  warn: "warn",
  error: "error",
  silent: "silent",
};

/** Redis has no level for errors alone, so that level keeps its name. */
export const REDIS_LEVEL_OF: Readonly<Record<LogLevel, string>> = {
  debug: "debug",
  info: "notice",
  warn: "warning",
  error: "error",
  silent: "nothing",
};
