/** Validates that a node which requires encrypted links is able to encrypt them. */
import { SettingError, type Settings } from "../base/settings/settings.ts";
import type { LinkCrypto } from "../link/crypto.ts";

/** Throws SettingError if `requireEncryption` is on but this member cannot encrypt any link. */
export function requireMeansToEncrypt(
  settings: Settings,
  secret: string | undefined,
  { aes256Gcm }: LinkCrypto,
): void {
  if (!settings.get("requireEncryption") || settings.get("peerTlsCertFile") !== "") return;
  if (secret === undefined || secret === "") {
    const { advice } = settings;
    const how = advice?.secretOption
      ? `(${advice.secretOption})`
      : "(--cluster-secret-file or RINGLET_CLUSTER_SECRET), or use TLS certificates (--peer-tls-cert-file)";
    throw new SettingError(
      "requireEncryption",
      `encrypted links need a cluster secret, but this node has none: set the same secret on all members ${how}`,
    );
  }
  if (aes256Gcm === undefined) {
    throw new SettingError(
      "requireEncryption",
      "this runtime has no AES-256-GCM to encrypt links with: run the node on Node.js, or remove this setting",
    );
  }
}
