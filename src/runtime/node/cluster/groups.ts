/** Sets up Raft groups on Node.js, with member tickets and a fallback for warnings. */
import { type Logger, SILENT } from "../../../base/logger.ts";
import type { MemberTickets } from "../../../group/links/ticketed-links.ts";
import { collections, collectionsThatWarn } from "../../../node-lifecycle/groups.ts";

export function groupsWith(tickets: MemberTickets | undefined, log: Logger): typeof collections {
  const make = log === SILENT ? collectionsThatWarn(warnOfProcess) : collections;
  return (parts) => make({ ...parts, tickets });
}

/**
 * Prints to stderr, unless the application listens for "warning" events or runs with --no-warnings.
 */
const warnOfProcess = (message: string): void =>
  process.emitWarning(message, { type: "RingletWarning" });
