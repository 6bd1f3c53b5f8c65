// Compresses, encrypts and checksums the objects of a bucket. Numbers are little-endian.
//
//   bytes  field
//   4      "RLBK"
//   1      version: 1
//   1      flags: 1 for gzip, 2 for encryption
//   4      length of the contents
//   16     with encryption: random salt
//   16     with encryption: key check
//   any    body
//   16     with encryption: AES-256-GCM tag, which also covers the header and the object's name
//   4      CRC-32 of the object's name and all preceding bytes
//
// HKDF-SHA-256 derives the object's key, its nonce and the key check from the bucket key and the
// salt. The checksum needs no key, which tells a wrong key from a changed object. Later versions
// must keep the first two fields and the checksum, which tells them from a changed object too.

import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { RingletError } from "../../../base/errors.ts";
import { bytesText } from "../../../base/quantity-texts.ts";
import { sameBytes } from "../../../base/same-bytes.ts";
import type { Sealer } from "../../../bucket/sealer.ts";
import { view } from "../../../link/frame.ts";
import { eachSlice, joined, plain, within } from "./objects.ts";

export class EnvelopeSealer implements Sealer {
  readonly #url: string;
  readonly #key: string | undefined;
  /** True while a compression is overdue, so that no more of them queue in the thread pool. */
  #isPoolBusy = false;

  /** `url` names the bucket in errors. `key` is a result of parseBucketKey(). */
  constructor(url: string, key: string | undefined) {
    this.#url = url;
    this.#key = key;
  }

  async seal(name: string, parts: readonly Uint8Array[]): Promise<Uint8Array> {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    this.#checkLength(name, length);
    const contents = parts.length === 1 ? parts[0]! : await joined(parts);
    const packed = await this.#compress(contents);
    return packed.length < length
      ? this.#wrap(name, packed, GZIP, length)
      : this.#wrap(name, contents, 0, length);
  }

  async sealUncompressed(name: string, contents: Uint8Array): Promise<Uint8Array> {
    this.#checkLength(name, contents.length);
    return this.#wrap(name, contents, 0, contents.length);
  }

  async open(name: string, sealed: Uint8Array): Promise<Uint8Array> {
    const end = sealed.length - CHECKSUM_BYTES;
    if (end <= VERSION_AT || view(sealed).getUint32(0, true) !== MAGIC) {
      throw this.#damaged(name, "is not in Ringlet's format");
    }
    const data = view(sealed);
    if (data.getUint32(end, true) !== (await checksumOf(name, sealed.subarray(0, end)))) {
      throw this.#damaged(name, "has a wrong checksum");
    }
    if (sealed[VERSION_AT]! > VERSION) {
      throw new RingletError(
        "BUCKET_NEWER",
        `A later release of Ringlet wrote the object ${name} in ${this.#url}, in format ${sealed[VERSION_AT]}. This release reads format ${VERSION}. Upgrade Ringlet. The data is unchanged.`,
      );
    }
    const flags = sealed[FLAGS_AT]!;
    const isEncrypted = (flags & ENCRYPTED) !== 0;
    const least = isEncrypted ? ENCRYPTED_HEADER_BYTES + TAG_BYTES : HEADER_BYTES;
    if (sealed[VERSION_AT] !== VERSION || flags > (GZIP | ENCRYPTED) || end < least) {
      throw this.#damaged(name, "has an invalid header");
    }
    if (!isEncrypted && this.#key !== undefined) {
      throw this.#badKey(
        `The object ${name} in ${this.#url} is not encrypted, but a bucket key is set. Remove ${KEY_SETTING}, or use a new prefix for encrypted data.`,
      );
    }
    const body = isEncrypted
      ? await this.#decrypt(name, sealed.subarray(0, end))
      : sealed.subarray(HEADER_BYTES, end);
    const length = data.getUint32(LENGTH_AT, true);
    const contents = flags & GZIP ? await unpack(body, length) : body;
    if (contents?.length !== length) throw this.#damaged(name, "has invalid contents");
    return plain(contents);
  }

  /**
   * A home's lease must not wait for the application's work in the thread pool. While the pool is
   * busy, contents are compressed on this thread, or returned unchanged if they are long.
   */
  async #compress(contents: Uint8Array): Promise<Uint8Array> {
    const { length } = contents;
    const options = { level: 1, chunkSize: length + SPARE_BYTES };
    if (length > MAX_INLINE_BYTES && !this.#isPoolBusy) {
      const work = pack(contents, options).finally(() => {
        this.#isPoolBusy = false;
      });
      const overdue = new Error("The thread pool is busy.");
      const timeoutMs = POOL_WAIT_MS + length / MIN_GZIP_BYTES_PER_MS;
      try {
        return await within(timeoutMs, work, () => overdue, undefined);
      } catch (error) {
        if (error !== overdue) throw error;
        this.#isPoolBusy = true;
      }
    }
    return length <= MAX_BLOCKING_BYTES ? zlib.gzipSync(contents, options) : contents;
  }

  async #wrap(name: string, body: Uint8Array, flags: number, length: number): Promise<Uint8Array> {
    const key = this.#key;
    const overhead = key === undefined ? HEADER_BYTES : ENCRYPTED_HEADER_BYTES + TAG_BYTES;
    const sealed = new Uint8Array(overhead + body.length + CHECKSUM_BYTES);
    const data = view(sealed);
    data.setUint32(0, MAGIC, true);
    sealed[VERSION_AT] = VERSION;
    sealed[FLAGS_AT] = key === undefined ? flags : flags | ENCRYPTED;
    data.setUint32(LENGTH_AT, length, true);
    let at = HEADER_BYTES;
    const append = (bytes: Uint8Array): void => {
      sealed.set(bytes, at);
      at += bytes.length;
    };
    if (key === undefined) await eachSlice([body], append);
    else {
      const salt = randomBytes(SALT_BYTES);
      const { objectKey, nonce, check } = derive(key, salt);
      append(salt);
      append(check);
      const cipher = createCipheriv(CIPHER, objectKey, nonce);
      cipher.setAAD(authenticated(name, sealed));
      await eachSlice([body], (slice) => append(cipher.update(slice)));
      append(cipher.final());
      append(cipher.getAuthTag());
    }
    data.setUint32(at, await checksumOf(name, sealed.subarray(0, at)), true);
    return sealed;
  }

  /** `sealed` excludes the checksum. */
  async #decrypt(name: string, sealed: Uint8Array): Promise<Uint8Array> {
    if (this.#key === undefined) {
      throw this.#badKey(
        `The object ${name} in ${this.#url} is encrypted, but no bucket key is set. Set ${KEY_SETTING} to the key that the data was written with.`,
      );
    }
    const checkAt = HEADER_BYTES + SALT_BYTES;
    const { objectKey, nonce, check } = derive(this.#key, sealed.subarray(HEADER_BYTES, checkAt));
    if (!sameBytes(check, sealed.subarray(checkAt, ENCRYPTED_HEADER_BYTES))) {
      throw this.#badKey(
        `The object ${name} in ${this.#url} is encrypted with another key. Set ${KEY_SETTING} to the key that the data was written with.`,
      );
    }
    const decipher = createDecipheriv(CIPHER, objectKey, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(authenticated(name, sealed));
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    const parts: Uint8Array[] = [];
    const body = sealed.subarray(ENCRYPTED_HEADER_BYTES, -TAG_BYTES);
    await eachSlice([body], (slice) => parts.push(decipher.update(slice)));
    try {
      parts.push(decipher.final());
    } catch {
      throw this.#damaged(name, "fails authentication");
    }
    return joined(parts);
  }

  #checkLength(name: string, length: number): void {
    if (length <= MAX_CONTENTS_BYTES) return;
    throw new RingletError(
      "BUCKET_TOO_LARGE",
      `The object ${name} for ${this.#url} would hold ${bytesText(length)}, and the limit is 2,000 MiB. It was not uploaded. Use smaller values and transactions.`,
    );
  }

  #badKey(problem: string): RingletError {
    return new RingletError("BUCKET_KEY", `${problem} The data is unchanged.`);
  }

  #damaged(name: string, problem: string): RingletError {
    return new RingletError(
      "BUCKET_DAMAGED",
      `The object ${name} in ${this.#url} ${problem}: something else has written, changed or renamed it. Put the original object back, or restore an earlier time into a new prefix.`,
    );
  }
}

/** "RLBK". */
const MAGIC = 0x4b424c52;
const VERSION = 1;
const GZIP = 1;
const ENCRYPTED = 2;
const VERSION_AT = 4;
const FLAGS_AT = 5;
const LENGTH_AT = 6;
const HEADER_BYTES = 10;
const SALT_BYTES = 16;
const KEY_CHECK_BYTES = 16;
const ENCRYPTED_HEADER_BYTES = HEADER_BYTES + SALT_BYTES + KEY_CHECK_BYTES;
const TAG_BYTES = 16;
const CHECKSUM_BYTES = 4;
const CIPHER = "aes-256-gcm";
const KEY_SETTING = "bucketKey or RINGLET_BUCKET_KEY";

/** With its envelope, an object stays below MAX_OBJECT_BYTES. */
const MAX_CONTENTS_BYTES = 2000 * 1024 * 1024;
/** Up to this size, zlib needs under a millisecond, and a worker thread would only add work. */
const MAX_INLINE_BYTES = 32 * 1024;
/** Compressing this much blocks the event loop for some tens of milliseconds. */
const MAX_BLOCKING_BYTES = 1024 * 1024;
const POOL_WAIT_MS = 1000;
const MIN_GZIP_BYTES_PER_MS = 4096;
/** Makes zlib's output fit into one buffer, so that the main thread does not have to join many. */
const SPARE_BYTES = 1024;
/** The highest ratio that the deflate format allows. */
const MAX_COMPRESSION_RATIO = 1032;

function derive(key: string, salt: Uint8Array) {
  const bytes = new Uint8Array(hkdfSync("sha256", key, salt, "ringlet bucket object 1", 60));
  return {
    objectKey: bytes.subarray(0, 32),
    nonce: bytes.subarray(32, 44),
    check: bytes.subarray(44),
  };
}

const authenticated = (name: string, sealed: Uint8Array): Uint8Array =>
  Buffer.concat([sealed.subarray(0, ENCRYPTED_HEADER_BYTES), Buffer.from(name)]);

async function checksumOf(name: string, bytes: Uint8Array): Promise<number> {
  let sum = 0;
  await eachSlice([Buffer.from(name), bytes], (slice) => {
    sum = zlib.crc32(slice, sum);
  });
  return sum;
}

/** Decompresses at most `length` bytes. Returns undefined if the body is invalid or longer. */
async function unpack(body: Uint8Array, length: number): Promise<Uint8Array | undefined> {
  if (length > Math.min(MAX_CONTENTS_BYTES, body.length * MAX_COMPRESSION_RATIO)) return undefined;
  const options = { chunkSize: length + SPARE_BYTES, maxOutputLength: Math.max(length, 1) };
  try {
    return length <= MAX_INLINE_BYTES
      ? zlib.gunzipSync(body, options)
      : await promisify(zlib.gunzip)(body, options);
  } catch (error) {
    // A failed allocation says nothing about the object.
    if (/alloc|memory/i.test(String(error))) throw error;
    return undefined;
  }
}

/** Compresses with gzip. zlib.gzip() would block the event loop while it concatenates a large result. */
async function pack(contents: Uint8Array, options: zlib.ZlibOptions): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  await new Promise((resolve, reject) => {
    const gzip = zlib.createGzip(options);
    gzip.on("data", (part: Uint8Array) => parts.push(part));
    gzip.on("end", resolve).on("error", reject).end(contents);
  });
  return joined(parts);
}
