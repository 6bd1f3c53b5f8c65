/**
 * Derives the proofs with which two nodes show that they know the cluster secret, and the keys that
 * encrypt their session.
 *
 *   prk        = HKDF-Extract(salt = dialler's nonce, acceptor's nonce; secret, or empty if none)
 *   key(x)     = HKDF-Expand(prk, "ringlet link 2 " x, 32 bytes)
 *   transcript = dialler's advertisement, acceptor's advertisement, dialler's hello, acceptor's
 *                hello and, if either side sent CAPABILITIES, the dialler's and the acceptor's
 *                CAPABILITIES; each part is prefixed with its length as a u32
 *   proof      = HMAC-SHA-256(key(role "'s proof"), transcript)
 *   records    = AES-256-GCM with key(role "'s records")
 *
 * Every key includes the role, so a node's messages cannot be reflected back to it. The transcript
 * includes the advertisements, so an attacker on the path cannot remove capabilities. Without a
 * secret, the proof shows only that both sides saw the same handshake.
 */
import { concat } from "../codec/concat.ts";
import { hkdfExpandKey, hkdfExtract, type LinkCrypto } from "./crypto.ts";
import { view } from "./frame.ts";
import type { LinkRole } from "./hello.ts";

/** The messages that both sides exchanged before the proof. */
export interface Transcript {
  /** The data fields of the advertisements. */
  readonly advertisements: Readonly<Record<LinkRole, Uint8Array>>;
  /** The bodies of the CAPABILITIES frames. Empty for a side that sent none. */
  readonly more: Readonly<Record<LinkRole, Uint8Array>>;
  /** The bodies of the HELLO frames. */
  readonly hellos: Readonly<Record<LinkRole, Uint8Array>>;
  readonly nonces: Readonly<Record<LinkRole, Uint8Array>>;
}

export interface LinkKeys {
  readonly proofs: Readonly<Record<LinkRole, Uint8Array>>;
  /** The keys that encrypt each side's traffic after its proof. */
  readonly records: Readonly<Record<LinkRole, Uint8Array>>;
}

export function deriveKeys(
  crypto: LinkCrypto,
  secret: Uint8Array,
  { advertisements, more, hellos, nonces }: Transcript,
): LinkKeys {
  const salt = concat([nonces.dialler, nonces.acceptor]);
  const prk = hkdfExtract(crypto, salt, secret);
  const key = (label: string) => hkdfExpandKey(crypto, prk, `ringlet link 2 ${label}`);
  const parts = [advertisements.dialler, advertisements.acceptor, hellos.dialler, hellos.acceptor];
  // Omit these parts if both are empty, to match peers that do not know the CAPABILITIES frame.
  if (more.dialler.length + more.acceptor.length > 0) parts.push(more.dialler, more.acceptor);
  const transcript = concat(parts.flatMap((part) => [lengthOf(part), part]));
  const proof = (role: LinkRole) => crypto.hmacSha256(key(`${role}'s proof`), transcript);
  return {
    proofs: { dialler: proof("dialler"), acceptor: proof("acceptor") },
    records: { dialler: key("dialler's records"), acceptor: key("acceptor's records") },
  };
}

function lengthOf(part: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(4);
  view(bytes).setUint32(0, part.length, true);
  return bytes;
}
