// The logger of a node started from the command line. It uses pino to write one JSON line per event
// to standard error.

import { createRequire } from "node:module";
import type { Logger as Pino } from "pino";
import { LOG_LEVELS, type Logger, type LogLevel } from "../base/logger.ts";

/** A logger whose level can change at run time. */
export interface LevelledLog extends Logger {
  readonly level: LogLevel;
  setLevel(level: LogLevel): void;
}

/**
 * Maximum number of characters to buffer while the output is not writable, for example on a full
 * disk. Further lines are dropped.
 */
const MOST_WAITING = 1024 * 1024;

export function openLog(level: LogLevel): LevelledLog {
  let wanted = level;
  let opened: Pino | undefined;
  // Load pino with the first log line, so that a node that logs nothing starts faster.
  const log = () => {
    opened ??= openPino(wanted);
    return opened;
  };
  const say =
    (kind: Exclude<LogLevel, "silent">): Logger["info"] =>
    (message, fields = {}) => {
      if (LOG_LEVELS.indexOf(kind) >= LOG_LEVELS.indexOf(wanted)) log()[kind](fields, message);
    };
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

function openPino(level: LogLevel): Pino {
  const { pino } = createRequire(import.meta.url)("pino") as typeof import("pino");
  // Write synchronously, because the last lines before an exit are the most important.
  const output = pino.destination({
    fd: process.stderr.fd,
    sync: true,
    maxLength: MOST_WAITING,
  });
  // A full disk or a closed terminal must not crash the node.
  output.on("error", () => {});
  return pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    output,
  );
}
