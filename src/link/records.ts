/**
 * The record layer of an encrypted session, used after the proofs. Each direction has its own key.
 *
 *   record   0 u32 length of the rest   4 ciphertext (1 byte to 64 KiB)   16-byte tag
 *
 * The cipher is AES-256-GCM, and the length is authenticated too. The nonce is 4 zero bytes
 * followed by a u64 record counter. After `rekeyAfterRecords` records, the next key is derived as
 * HKDF-Expand(key, "ringlet link 2 next") and the counter restarts, so a nonce is never reused with
 * the same key.
 */
import type { BufferPool } from "../base/buffer-pool.ts";
import { RingletError } from "../base/errors.ts";
import {
  type AeadCipher,
  hkdfExpandKey,
  type LinkCrypto,
  NONCE_BYTES,
  TAG_BYTES,
} from "./crypto.ts";
import { view } from "./frame.ts";

/** Maximum plaintext length of a record. */
export const MAX_RECORD_BYTES = 64 * 1024;

const LENGTH_BYTES = 4;
const OVERHEAD_BYTES = LENGTH_BYTES + TAG_BYTES;
/** Maximum size of the output buffer that a RecordSealer retains between calls. */
const RETAINED_BYTES = 4 * (MAX_RECORD_BYTES + OVERHEAD_BYTES);

/** The current key and nonce counter of one direction. */
class RecordKey {
  readonly #crypto: LinkCrypto;
  readonly #rekeyAfter: number;
  readonly #nonce = new Uint8Array(NONCE_BYTES);
  #key: Uint8Array;
  #cipher: AeadCipher;
  #records = 0;

  constructor(crypto: LinkCrypto, key: Uint8Array, rekeyAfter: number) {
    this.#crypto = crypto;
    this.#key = key;
    this.#rekeyAfter = rekeyAfter;
    this.#cipher = cipherOf(crypto, key);
  }

  /** Returns the cipher and nonce for the next record, rekeying if necessary. */
  next(): { readonly cipher: AeadCipher; readonly nonce: Uint8Array } {
    if (this.#records === this.#rekeyAfter) {
      this.#key = hkdfExpandKey(this.#crypto, this.#key, "ringlet link 2 next");
      this.#cipher = cipherOf(this.#crypto, this.#key);
      this.#records = 0;
    }
    view(this.#nonce).setBigUint64(NONCE_BYTES - 8, BigInt(this.#records++), true);
    return { cipher: this.#cipher, nonce: this.#nonce };
  }
}

/** Encrypts outgoing data into records. */
export class RecordSealer {
  readonly #key: RecordKey;
  #out = new Uint8Array(0);

  constructor(crypto: LinkCrypto, key: Uint8Array, rekeyAfter: number) {
    this.#key = new RecordKey(crypto, key, rekeyAfter);
  }

  /**
   * Encrypts `plain` into one or more records. The result is valid until the next call, and
   * with a `pool` also only until the next await.
   */
  seal(plain: Uint8Array, pool?: BufferPool): Uint8Array {
    const count = Math.ceil(plain.length / MAX_RECORD_BYTES);
    const total = plain.length + count * OVERHEAD_BYTES;
    const out = this.#outputBuffer(total, pool);
    let at = 0;
    for (let from = 0; from < plain.length; from += MAX_RECORD_BYTES) {
      const part = plain.subarray(from, from + MAX_RECORD_BYTES);
      const header = out.subarray(at, at + LENGTH_BYTES);
      view(header).setUint32(0, part.length + TAG_BYTES, true);
      const { cipher, nonce } = this.#key.next();
      at += LENGTH_BYTES;
      cipher.seal(nonce, header, part, out.subarray(at, at + part.length + TAG_BYTES));
      at += part.length + TAG_BYTES;
    }
    return out.subarray(0, total);
  }

  #outputBuffer(length: number, pool: BufferPool | undefined): Uint8Array {
    if (length > RETAINED_BYTES) {
      const long = pool?.take(length) ?? new Uint8Array(length);
      pool?.giveSoon(long);
      return long;
    }
    if (this.#out.length < length) {
      this.#out = new Uint8Array(Math.min(RETAINED_BYTES, 2 * length));
    }
    return this.#out;
  }
}

/** Decrypts incoming records. The input may be split at any byte. */
export class RecordOpener {
  readonly #key: RecordKey;
  readonly #plain = new Uint8Array(MAX_RECORD_BYTES);
  /** The buffer for an incomplete record. */
  readonly #part = new Uint8Array(MAX_RECORD_BYTES + OVERHEAD_BYTES);
  #filled = 0;

  constructor(crypto: LinkCrypto, key: Uint8Array, rekeyAfter: number) {
    this.#key = new RecordKey(crypto, key, rekeyAfter);
  }

  /**
   * Passes the plaintext of each complete record to `take`, which can return false to stop. The
   * plaintext is valid only during that call.
   *
   * Throws RingletError UNDECRYPTABLE, after which the stream cannot be read any further.
   */
  push(bytes: Uint8Array, take: (plain: Uint8Array) => boolean): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#filled === 0 && bytes.length - at >= LENGTH_BYTES) {
        const length = LENGTH_BYTES + lengthAt(bytes, at);
        if (length <= bytes.length - at) {
          at += length;
          if (!take(this.#open(bytes.subarray(at - length, at)))) return;
          continue;
        }
      }
      const wanted =
        this.#filled < LENGTH_BYTES ? LENGTH_BYTES : LENGTH_BYTES + lengthAt(this.#part, 0);
      const more = bytes.subarray(at, at + wanted - this.#filled);
      this.#part.set(more, this.#filled);
      this.#filled += more.length;
      at += more.length;
      if (this.#filled < LENGTH_BYTES) return;
      const length = LENGTH_BYTES + lengthAt(this.#part, 0);
      if (this.#filled < length) continue;
      this.#filled = 0;
      if (!take(this.#open(this.#part.subarray(0, length)))) return;
    }
  }

  #open(record: Uint8Array): Uint8Array {
    const header = record.subarray(0, LENGTH_BYTES);
    const sealed = record.subarray(LENGTH_BYTES);
    const plain = this.#plain.subarray(0, sealed.length - TAG_BYTES);
    const { cipher, nonce } = this.#key.next();
    if (!cipher.open(nonce, header, sealed, plain)) {
      throw undecryptable("an encrypted record failed authentication");
    }
    return plain;
  }
}

/** Reads and validates the length field of the record at `at`. */
function lengthAt(bytes: Uint8Array, at: number): number {
  const length = view(bytes).getUint32(at, true);
  if (length <= TAG_BYTES || length > MAX_RECORD_BYTES + TAG_BYTES) {
    throw undecryptable(`an encrypted record has an invalid length of ${length} bytes`);
  }
  return length;
}

function cipherOf(crypto: LinkCrypto, key: Uint8Array): AeadCipher {
  if (crypto.aes256Gcm === undefined) {
    throw new RingletError("NO_AEAD", "this runtime has no synchronous AES-256-GCM");
  }
  return crypto.aes256Gcm(key);
}

function undecryptable(reason: string): RingletError {
  return new RingletError("UNDECRYPTABLE", reason);
}
