/** Reports a problem that the user must see even if the application has set no logger. */
import { type Logger, SILENT } from "../../base/logger.ts";

/** Logs a warning. Without a logger, emits a process warning, which Node.js prints to stderr. */
export function warnVisibly(log: Logger, code: string, message: string): void {
  if (log === SILENT) process.emitWarning(message, { type: "RingletWarning", code });
  else log.warn(message);
}
