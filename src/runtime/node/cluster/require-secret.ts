/** Refuses to open an unprotected peer port to other machines. */
import { RingletError } from "../../../base/errors.ts";
import { formatHostPort, isLoopback } from "../../../base/host-port.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import type { ClusterOptions } from "../../../ring/placement/cluster-options.ts";
import { secretCommand } from "../local-shell.ts";

/** Throws RingletError SECRET_REQUIRED if any machine could link with this node as a member. */
export function requireSecret(options: ClusterOptions, settings: Settings): void {
  const hasCertificates =
    settings.get("peerTlsCertFile") !== "" && settings.get("peerTlsAuthClients") === "yes";
  const hasSecret = options.secret !== undefined || options.security !== undefined;
  if (hasSecret || hasCertificates || isLoopback(options.listen.host)) return;
  throw new RingletError(
    "SECRET_REQUIRED",
    `with --peers, a node needs a cluster secret to listen on ${formatHostPort(options.listen)}, because anyone who reaches that address could read and change the data. Create a secret with \`${secretCommand()}\`, and give it to all members in RINGLET_CLUSTER_SECRET or --cluster-secret-file; in createNode(), set cluster.secret`,
  );
}
