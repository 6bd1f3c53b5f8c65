/** The keys of tickets on Node.js: read from a file, and again when an operator asks for it. */
import type { Logger } from "../../base/logger.ts";
import { sayPassedOver } from "../../server/tickets/keys.ts";
import { Tickets } from "../../server/tickets/tickets.ts";
import { readNamedFile } from "./named-file.ts";

export interface TicketKeysFile {
  readonly tickets: Tickets;
  /** Reads the file again; rejects as loadTicketKeys() does, and nothing was changed then. */
  reload(): Promise<void>;
}

/**
 * Reads a file of keys. `audiences`: names that a ticket may be for. Rejects with RingletError TICKET_KEYS_UNREADABLE or
 * TICKET_KEYS_BAD.
 */
export async function loadTicketKeys(
  path: string,
  audiences: readonly string[],
  log: Logger,
  flag = "--ticket-keys",
): Promise<TicketKeysFile> {
  const tickets = new Tickets({ subtle: crypto.subtle, audiences });
  const reload = async () => {
    sayPassedOver(
      await tickets.useKeys(readNamedFile(path, "TICKET_KEYS_UNREADABLE", `${flag}: the file`)),
      log,
    );
  };
  await reload();
  return { tickets, reload };
}
