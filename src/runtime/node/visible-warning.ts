/** Reports the problems of a node whose application has set no logger. */
import type { LogFields, Logger } from "../../base/logger.ts";

/** The logger of a node without the options `log` and `logLevel`. */
export const DEFAULT_LOG: Logger = {
  level: "warn",
  debug() {},
  info() {},
  warn: printMessage,
  error: printMessage,
};

/** Writes one line to standard error. */
export function printMessage(message: string, fields?: LogFields): void {
  console.error(`Ringlet: ${withFields(message, fields)}`);
}

export function withFields(message: string, fields: LogFields = {}): string {
  const texts = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return texts.length === 0 ? message : `${message} (${texts.join(", ")})`;
}

/**
 * Logs a warning that has a code. Without a logger, emits it as a process warning, which Node.js
 * prints to standard error.
 */
export function warnVisibly(log: Logger, code: string, message: string): void {
  if (log === DEFAULT_LOG) process.emitWarning(message, { type: "RingletWarning", code });
  else log.warn(message);
}
