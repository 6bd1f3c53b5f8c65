// The cryptographic primitives that links need from the runtime, and helpers built on them.

/** Synchronous cryptographic primitives supplied by the runtime. */

export interface LinkCrypto {
  /** Returns the 32-byte HMAC-SHA-256 (RFC 2104) of `data`. */
  hmacSha256(key: Uint8Array, data: Uint8Array): Uint8Array;
  /**
   * Creates an AES-256-GCM cipher for a 32-byte key. Undefined if the runtime has no synchronous
   * implementation.
   */
  readonly aes256Gcm?: ((key: Uint8Array) => AeadCipher) | undefined;
}

/**
 * Authenticated encryption with one key (RFC 5116). Nonces are 12 bytes long, and the caller never
 * reuses a nonce.
 */
export interface AeadCipher {
  /**
   * Encrypts `plain` into `out`, followed by a tag of TAG_BYTES. `header` is authenticated as
   * associated data.
   */
  seal(nonce: Uint8Array, header: Uint8Array, plain: Uint8Array, out: Uint8Array): void;
  /**
   * Decrypts `sealed`, which includes the tag, into `out`, which is TAG_BYTES shorter. Returns
   * false if authentication fails.
   */
  open(nonce: Uint8Array, header: Uint8Array, sealed: Uint8Array, out: Uint8Array): boolean;
}

/** Length of an authentication tag. */
export const TAG_BYTES = 16;
/** Length of an AeadCipher nonce. */
export const NONCE_BYTES = 12;
/** Length of a key, and of an HMAC-SHA-256 result. */
export const KEY_BYTES = 32;

/** Computes HKDF-Extract with SHA-256 (RFC 5869, section 2.2). */
export function hkdfExtract(crypto: LinkCrypto, salt: Uint8Array, secret: Uint8Array): Uint8Array {
  return crypto.hmacSha256(salt, secret);
}

/**
 * Derives one key of KEY_BYTES using HKDF-Expand with SHA-256 (RFC 5869, section 2.3). With L = 32,
 * only the first block is needed.
 */
export function hkdfExpandKey(crypto: LinkCrypto, prk: Uint8Array, info: string): Uint8Array {
  const text = new TextEncoder().encode(info);
  const block = new Uint8Array(text.length + 1);
  block.set(text);
  block[text.length] = 1;
  return crypto.hmacSha256(prk, block);
}

/** Compares two byte strings in constant time. The running time depends only on their lengths. */
export function equalBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  let difference = 0;
  for (let i = 0; i < one.length; i++) difference |= one[i]! ^ other[i]!;
  return difference === 0;
}
