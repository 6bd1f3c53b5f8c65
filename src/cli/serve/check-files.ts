// Implements `ringlet serve --test-conf`, which reads every file that a node would read.

import { SILENT } from "../../base/logger.ts";
import { Settings } from "../../base/settings/settings.ts";
import { checkSecret } from "../../cluster/placement/topology.ts";
import { clientListenersOf } from "../../conf/client-listeners.ts";
import { isDynomiteFile } from "../../conf/configuration.ts";
import { readClusterFiles } from "../../runtime/node/cluster/complete-cluster.ts";
import { requireSecret } from "../../runtime/node/cluster/require-secret.ts";
import { checkDataFolder } from "../../runtime/node/disk/data-folder.ts";
import { checkClientFiles } from "../../runtime/node/files/check-client-files.ts";
import { loadMemberTickets } from "../../runtime/node/files/member-tickets.ts";
import { loadEntropyCipher } from "../../runtime/node/native-snapshot/entropy-cipher.ts";
import { usesBucket } from "../../runtime/node/node-options.ts";
import { peerTls } from "../../runtime/node/tls/settings.ts";
import { checkMembers } from "../members/check.ts";
import { cannotServe } from "./cannot-serve.ts";
import { checkLogFile } from "./log.ts";
import type { ServeOptions } from "./serve-options.ts";

/**
 * Reads all key, certificate and ACL files, and checks the data directory. Rejects with
 * CannotServeError.
 */
export async function checkFiles(options: ServeOptions): Promise<void> {
  const { cluster, entropy, settings, listeners, logFile } = options;
  checkLogFile(logFile);
  if (settings.members) checkMembers(options);
  try {
    const member = cluster && readClusterFiles(cluster);
    checkSecret(member?.secret);
    const all = new Settings(settings);
    // A supervisor checks its own peer port, and an instance always has a secret.
    if (member !== undefined && !settings.members && options.autopilot === undefined) {
      requireSecret(member, all, options.confFile && isDynomiteFile(options.confFile.entries));
    }
    const hasBackend = options.backend !== undefined;
    if (usesBucket(settings)) {
      const { readBucketSettings } = await import("../../runtime/node/bucket/bucket-settings.ts");
      const isHome = options.autopilot !== undefined && options.autopilot.discover === undefined;
      readBucketSettings(settings, { isMember: cluster !== undefined && !isHome, hasBackend });
    }
    await checkClientFiles(all, clientListenersOf(listeners), hasBackend);
    if (entropy !== undefined || all.get("entropyPeers") !== "") {
      loadEntropyCipher(all.get("reconKeyFile"), all.get("reconIvFile"));
    }
    if (cluster !== undefined) peerTls(all, SILENT);
    const folder = all.get("dataFolder");
    await loadMemberTickets(all, [], SILENT);
    if (folder !== "") checkDataFolder(folder);
  } catch (error) {
    throw cannotServe(error, options);
  }
}
