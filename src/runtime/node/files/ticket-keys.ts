/** Loads the keys that verify tickets (JWTs) from a file, and reloads them on request. */
import { hasCode, messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { logSkippedKeys } from "../../../server/tickets/keys.ts";
import { Tickets } from "../../../server/tickets/tickets.ts";
import { readNamedFile } from "./named-file.ts";

export interface TicketKeysFile {
  readonly tickets: Tickets;
  /** Reloads the file. On failure, rejects like loadTicketKeys() and keeps the old keys. */
  reload(): Promise<void>;
}

/**
 * Loads a key file. `audiences` lists the accepted audience names. Rejects with RingletError
 * TICKET_KEYS_UNREADABLE or TICKET_KEYS_BAD.
 */
export async function loadTicketKeys(
  path: string,
  audiences: readonly string[],
  log: Logger,
  flag = "--ticket-keys",
): Promise<TicketKeysFile> {
  const tickets = new Tickets({ audiences });
  const reload = async () => {
    const text = readNamedFile(path, "TICKET_KEYS_UNREADABLE", `${flag}: the file`);
    const bad = (reason: string, options?: ErrorOptions) =>
      new RingletError("TICKET_KEYS_BAD", `${flag} ${path}: ${reason}`, options);
    if (text.includes("\0")) {
      throw bad("it is a binary file, or UTF-16 without a byte order mark: save it as UTF-8 text");
    }
    const skipped = await tickets.useKeys(text).catch((cause: unknown) => {
      throw hasCode(cause, "TICKET_KEYS_BAD") ? bad(messageOf(cause), { cause }) : cause;
    });
    logSkippedKeys(skipped, log);
  };
  await reload();
  return { tickets, reload };
}
