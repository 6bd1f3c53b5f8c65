// The logger of a node started from the command line. It uses pino to write one JSON line per event
// to standard error or to a file.

import { accessSync, appendFileSync, constants, existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import type { Logger as Pino } from "pino";
import { LOG_LEVELS, type Logger, type LogLevel } from "../../base/logger.ts";
import { escapeHidden } from "../../base/shown-text.ts";
import { hasFreeDescriptors } from "../../runtime/node/descriptors/probe.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { CannotServeError } from "../refusals.ts";
import { type Output, outputTo, STREAMS } from "./output.ts";

/** A logger whose level can change at run time. */
export interface LevelledLog extends Logger {
  readonly level: LogLevel;
  setLevel(level: LogLevel): void;
}

/** Throws CannotServeError if the log file cannot be written. Does not create the file. */
export function checkLogFile(file: string | undefined): void {
  if (file === undefined || STREAMS.has(file)) return;
  try {
    if (existsSync(file)) appendFileSync(file, "");
    else accessSync(dirname(file), constants.W_OK);
  } catch (cause) {
    throw new CannotServeError(
      `the log file ${file} cannot be written: ${whyNot(file, cause)}; correct logfile, or pass --logfile "" to log to standard error`,
      { cause },
    );
  }
}

/**
 * Logs to `file`, or to standard error without one. Each line also gets the fields in `common`.
 * Throws CannotServeError.
 */
export function openLog(level: LogLevel, file?: string, common: object | null = null): LevelledLog {
  checkLogFile(file);
  let wanted = level;
  let opened: Pino | undefined;
  const output = outputTo(file ?? "/dev/stderr");
  // JSON allows characters that control a terminal, and a key may contain them.
  const write = (line: string) => output.write(`${escapeHidden(line.trimEnd())}\n`);
  const say =
    (kind: Exclude<LogLevel, "silent">): Logger["info"] =>
    (msg, fields = {}) => {
      if (LOG_LEVELS.indexOf(kind) < LOG_LEVELS.indexOf(wanted)) return;
      // Load pino with the first log line, so that a node that logs nothing starts faster.
      opened ??= openPino(wanted, common, { write });
      if (opened !== undefined) return opened[kind](fields, msg);
      const line = { level: kind, time: new Date(), ...common, ...fields, msg };
      write(JSON.stringify(line));
    };
  output.onDropped = (lines) =>
    say("warn")("Log lines were dropped, because the log could not be written.", { lines });
  return {
    debug: say("debug"),
    info: say("info"),
    warn: say("warn"),
    error: say("error"),
    get level() {
      return wanted;
    },
    setLevel: (level) => {
      wanted = level;
      if (opened !== undefined) opened.level = level;
    },
  };
}

/** Returns undefined if pino cannot be loaded now. */
function openPino(
  level: LogLevel,
  base: object | null,
  output: Pick<Output, "write">,
): Pino | undefined {
  if (!hasFreeDescriptors()) return undefined;
  try {
    const { pino } = createRequire(import.meta.url)("pino") as typeof import("pino");
    const formatters = { level: (label: string) => ({ level: label }) };
    return pino({ level, base, timestamp: pino.stdTimeFunctions.isoTime, formatters }, output);
  } catch {
    return undefined;
  }
}
