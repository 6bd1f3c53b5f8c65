// Dynomite-compatible encryption: the shared RSA key, and the rules for which peers it applies to.

import type { Logger } from "../../base/logger.ts";
import type { AesFace } from "../../codec/aes.ts";
import type { DnodeCipherFace } from "../../codec/dnode-cipher.ts";
import { type DialledKey, sessionCipher, type UnwrapKey } from "./payload-cipher.ts";
import { BITS_OF_C, type PeerKey, SAFE_BITS } from "./peer-key.ts";

/**
 * Selects the peers whose traffic is encrypted: none, those in other racks, those in other
 * datacenters, or all.
 */
export const SECURE_SERVER_OPTIONS = ["none", "rack", "datacenter", "all"] as const;

export type SecureServerOption = (typeof SECURE_SERVER_OPTIONS)[number];

export interface PeerSecurity {
  readonly key: PeerKey;
  /**
   * Selects the Dynomite peers whose traffic is encrypted. Ringlet members always encrypt traffic
   * between each other, using the cluster secret or, if there is none, a secret derived from the
   * key.
   */
  readonly option: Exclude<SecureServerOption, "none">;
  /**
   * Dynomite's buffer size in bytes, which determines the size of encrypted chunks. It must be the
   * same on all nodes.
   */
  readonly mbufBytes: number;
}

/** The location of a member. */
interface Place {
  readonly datacenter: string;
  readonly rack: string;
}

/** Returns the function that decrypts the session keys of incoming dnode connections. */
export function unwrapWith(
  { key, mbufBytes }: PeerSecurity,
  codec: DnodeCipherFace & AesFace,
): UnwrapKey {
  return (wrapped) => {
    const sessionKey = key.unwrap(wrapped);
    return sessionKey && sessionCipher(codec, sessionKey, mbufBytes);
  };
}

/** Returns true if traffic from this node to a Dynomite member must be encrypted. */
export function encryptsFor({ option }: PeerSecurity, self: Place, member: Place): boolean {
  if (option === "all" || member.datacenter !== self.datacenter) return true;
  return option === "rack" && member.rack !== self.rack;
}

/** Bytes of a Dynomite buffer reserved for everything except the arguments of a relayed command. */
const RELAY_MARGIN_BYTES = 384;

/**
 * Returns the maximum size of a command's arguments, in bytes, that Dynomite can relay between two
 * encrypted connections. Dynomite loses larger commands when it relays them from another datacenter
 * to its own.
 */
export function maxRelayedBytes(security: PeerSecurity | undefined): number {
  if (security === undefined || security.option === "datacenter") return Number.POSITIVE_INFINITY;
  return Math.max(0, security.mbufBytes - RELAY_MARGIN_BYTES);
}

/**
 * Creates the key material for an outgoing connection. `sessionKey` must be random and unique to
 * the connection.
 */
export function dialledKey(
  { key, mbufBytes }: PeerSecurity,
  codec: DnodeCipherFace & AesFace,
  sessionKey: Uint8Array,
): DialledKey {
  return { cipher: sessionCipher(codec, sessionKey, mbufBytes), wrapped: key.wrap(sessionKey) };
}

/** Logs a warning if the key is too short to be safe or too long for Dynomite. */
export function warnOfKeyLength({ key: { bits } }: PeerSecurity, log: Logger): void {
  if (bits < SAFE_BITS) {
    log.warn(
      "The key in pem_key_file is too short to be safe. If the ring has no Dynomite nodes, give all nodes a key of at least 2048 bits.",
      { bits },
    );
  }
  if (bits > BITS_OF_C) {
    log.warn(
      "The key in pem_key_file has more than 1024 bits, which makes Dynomite nodes crash. Use a 1024-bit key if the ring has Dynomite nodes.",
      { bits },
    );
  }
}
