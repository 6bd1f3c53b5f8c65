// Implements `ringlet serve --test-conf`, which reads every file that a node would read.

import { SILENT } from "../base/logger.ts";
import { Settings } from "../base/settings/settings.ts";
import { readClusterFiles } from "../runtime/node/complete-cluster.ts";
import { checkDataFolder } from "../runtime/node/data-folder.ts";
import { loadEntropyCipher } from "../runtime/node/entropy-cipher.ts";
import { loadMemberTickets } from "../runtime/node/member-tickets.ts";
import { loadTicketKeys } from "../runtime/node/ticket-keys.ts";
import { doorTls, peerTls, statsTls } from "../runtime/node/tls-settings.ts";
import { cannotServe } from "./cannot-serve.ts";
import type { ServeOptions } from "./serve-options.ts";

/**
 * Reads all key and certificate files, and checks the data directory. Rejects with
 * CannotServeError.
 */
export async function checkFiles({ cluster, entropy, settings }: ServeOptions): Promise<void> {
  try {
    if (cluster !== undefined) readClusterFiles(cluster);
    const all = new Settings(settings);
    statsTls(all, doorTls(all, SILENT));
    if (entropy !== undefined || all.get("entropyPeers") !== "") {
      loadEntropyCipher(all.get("reconKeyFile"), all.get("reconIvFile"));
    }
    if (cluster !== undefined) peerTls(all, SILENT);
    const [keys, folder] = [all.get("ticketKeysFile"), all.get("dataFolder")];
    if (keys !== "") await loadTicketKeys(keys, [], SILENT);
    await loadMemberTickets(all, [], SILENT);
    if (folder !== "") checkDataFolder(folder);
  } catch (error) {
    throw cannotServe(error);
  }
}
