// The interface between the bucket protocol and the runtime's compression and encryption.

/** Turns the contents of objects into what the store holds, and back. */
export interface Sealer {
  /**
   * Compresses the concatenation of `parts`, adds a checksum, and encrypts it if there is a key. The
   * result is bound to `name`. It does not block the event loop for large contents.
   */
  seal(name: string, parts: readonly Uint8Array[]): Promise<Uint8Array>;
  /** Like seal(), but without compression, so the result's size depends only on the input's size. */
  sealUncompressed(name: string, contents: Uint8Array): Promise<Uint8Array>;
  /**
   * Reverses both methods. Rejects with RingletError BUCKET_KEY if the key is missing, wrong or
   * unexpected, BUCKET_NEWER for an unknown format, and BUCKET_DAMAGED for any other difference.
   */
  open(name: string, sealed: Uint8Array): Promise<Uint8Array>;
}
