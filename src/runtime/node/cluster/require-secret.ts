/** Refuses to open an unprotected peer port to other machines. */
import { RingletError } from "../../../base/errors.ts";
import { formatHostPort, isLoopback } from "../../../base/host-port.ts";
import { LOGIN_SETTINGS } from "../../../base/settings/requires-auth.ts";
import { SettingError, type Settings } from "../../../base/settings/settings.ts";
import type { ClusterOptions } from "../../../cluster/placement/cluster-options.ts";
import { meansNoSecret } from "../../../link/first-secret.ts";
import { secretCommand } from "../local-shell.ts";

/**
 * Throws RingletError SECRET_REQUIRED if any machine could link with this node as a member, unless
 * the user has chosen that. Returns the warning for such a choice.
 */
export function requireSecret(
  options: ClusterOptions,
  settings: Settings,
  isDynomiteFile = false,
): string | undefined {
  const hasCertificates =
    settings.get("peerTlsCertFile") !== "" && settings.get("peerTlsAuthClients") === "yes";
  if (hasCertificates || isLoopback(options.listen.host)) return undefined;
  const { secret, security, previousSecret, peers } = options;
  const address = formatHostPort(options.listen);
  const refused = (remedy: string) =>
    new RingletError(
      "SECRET_REQUIRED",
      `a node needs a cluster secret to listen for members on ${address}, because anyone who reaches that address could read and change the data without a password. ${remedy}`,
    );
  const open = `The links between members are open: anyone who can reach ${address} can read and change the data.`;
  if (meansNoSecret(previousSecret)) {
    if (peers !== undefined) {
      throw refused(
        'With --peers, that also holds for other members: remove the previous secret "none"',
      );
    }
    return `${open} When all members have the secret, restart them one at a time without the previous secret "none".`;
  }
  // With its other options, Dynomite's encryption also accepts unencrypted connections.
  const isEncrypted =
    security !== undefined && (security.option === "all" || settings.get("requireEncryption"));
  if (secret !== undefined || isEncrypted) return undefined;
  const remedy = `Create a secret with \`${secretCommand()}\`, and give it to all members in RINGLET_CLUSTER_SECRET or --cluster-secret-file; in createNode(), set cluster.secret`;
  // Redis encrypts the traffic between its nodes if one of these is set.
  const wantsTls = settings.get("tlsReplication") || settings.get("tlsCluster");
  const isInClear = wantsTls && settings.get("peerTlsCertFile") === "";
  if (peers !== undefined || isInClear) throw refused(remedy);
  const hasLogin = LOGIN_SETTINGS.some((name) => settings.get(name) !== "");
  if (!settings.get("protectedMode") || (isDynomiteFile && !hasLogin)) {
    return `${open} Set --cluster-secret-file, or --peer-tls-cert-file, on all members.`;
  }
  throw refused(
    `${remedy}. If the other members are running without a secret, also set RINGLET_CLUSTER_PREVIOUS_SECRET=none (cluster.previousSecret) until all have it. If only trusted machines can reach the address, you can set --protected-mode no instead`,
  );
}

/** Throws SettingError if an instance would accept peers without a secret. */
export function refuseNoSecret({ previousSecret }: ClusterOptions): void {
  if (!meansNoSecret(previousSecret)) return;
  throw new SettingError(
    "previousSecret",
    'instances always have a secret, so "none" does not apply: remove the previous secret',
  );
}
