// The log of a node that runs from the command line: pino, one line of JSON per event on standard error.

import { createRequire } from "node:module";
import type { Logger as Pino } from "pino";
import { LOG_LEVELS, type Logger, type LogLevel } from "../base/logger.ts";

/** A log whose level can change while it is written. */
export interface LevelledLog extends Logger {
  readonly level: LogLevel;
  setLevel(level: LogLevel): void;
}

/** Characters that wait at most where nothing can be written, as on a full disk; later lines are left out. */
const MOST_WAITING = 1024 * 1024;

export function openLog(level: LogLevel): LevelledLog {
  let wanted = level;
  let opened: Pino | undefined;
  // With the first line, since a node that has nothing to say starts sooner.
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
  // Synchronous: the last lines before the process ends are the ones that matter.
  const output = pino.destination({
    fd: process.stderr.fd,
    sync: true,
    maxLength: MOST_WAITING,
  });
  // A disk that is full, or a terminal that is closed, must not end the node.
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
