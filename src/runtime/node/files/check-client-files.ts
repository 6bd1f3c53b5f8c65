/** Checks the files that control the access of clients, without starting a node. */

import { SILENT } from "../../../base/logger.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import type { ClientListeners } from "../../../conf/client-listeners.ts";
import { checkTlsPort } from "../net/client-ports.ts";
import { doorTls, statsTls } from "../tls/settings.ts";
import { checkDisabledCommands, checkUsers } from "./acl-source.ts";
import { loadTicketKeys } from "./ticket-keys.ts";

/** Reads the certificates, ticket keys and ACL users. Rejects with the error that a start would. */
export async function checkClientFiles(
  settings: Settings,
  listeners: ClientListeners,
  hasBackend: boolean,
): Promise<void> {
  const tls = doorTls(settings, SILENT);
  checkTlsPort(listeners, tls);
  statsTls(settings, tls);
  const keys = settings.get("ticketKeysFile");
  if (keys !== "") await loadTicketKeys(keys, [], SILENT);
  checkUsers(settings);
  checkDisabledCommands(settings, hasBackend);
}
