// The RSA key that protects the session keys of dnode connections.

/**
 * The RSA key (`pem_key_file`) shared by all nodes of a ring that includes Dynomite nodes. The
 * runtime supplies the implementation.
 */

export interface PeerKey {
  /** The key length in bits. */
  readonly bits: number;
  /**
   * Encrypts a session key for peers that hold the same RSA key. Uses RSA-OAEP with SHA-1, as
   * Dynomite does.
   */
  wrap(sessionKey: Uint8Array): Uint8Array;
  /** Decrypts a session key. Returns undefined on any failure. */
  unwrap(wrapped: Uint8Array): Uint8Array | undefined;
  /** A secret known only to holders of the private key. */
  readonly secret: string;
}

/** Length of a session key. The cipher uses the first half. */
export const SESSION_KEY_BYTES = 32;
/**
 * The only key length that Dynomite supports. Its buffers are sized for this length, and other
 * lengths crash it.
 */
export const BITS_OF_C = 1024;
/** Keys shorter than this are considered breakable. */
export const SAFE_BITS = 2048;
