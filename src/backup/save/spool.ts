// A temporary file of serialized values, in which a key can have several versions. It is written and
// read in blocks of whole records, which are little-endian:
//
//   0 u32 key length   4 u32 value length, or 0 for a deleted key   8 f64 expiry
//   16 u32 number of earlier flushes of the database   20 u8 database   21 u8 RDB version
//   22 u64 logical digest   30 key, then the value as in a DUMP payload
//
// A record with version 0 and a value is a run of keys: the EncodedValues of ValueBatch.takeKeys(),
// with their index in place of the key.

import { randomUUID } from "node:crypto";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { OpenPayload } from "../../rdb/payload.ts";
import type { EncodedValues } from "../../rdb/value-batch.ts";
import { remove } from "../../runtime/node/files/busy-files.ts";
import type { FreeSpace } from "./free-space.ts";

export interface SpooledKey extends OpenPayload {
  readonly database: number;
  readonly flushes: number;
  readonly key: Uint8Array;
  readonly expiry: number;
  /** Only for a value that is in `body`. */
  readonly digest?: bigint | undefined;
}

/** Returns the keys of a record that addRun() has added, and undefined for any other record. */
export function runIn({ key, body, version }: SpooledKey): EncodedValues | undefined {
  if (version !== 0 || body.length === 0) return undefined;
  return { bytes: body, index: new DataView(key.buffer, key.byteOffset, key.length) };
}

const HEAD_BYTES = 30;
const BLOCK_BYTES = 64 * 1024;

/** Opens a file that has no name, so that it disappears when it is closed or the process dies. */
export async function openNameless(folder: string): Promise<FileHandle> {
  const path = join(folder, `ringlet-${randomUUID()}.tmp`);
  const file = await open(path, "wx+", 0o600);
  await remove(path);
  return file;
}

/** Fills `bytes` from a position of a file. */
export async function readFully(file: FileHandle, bytes: Uint8Array, at: number): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const { bytesRead } = await file.read(bytes, done, bytes.length - done, at + done);
    if (bytesRead === 0) throw new Error("a temporary file is truncated");
    done += bytesRead;
  }
}

export class Spool {
  readonly #file: FileHandle;
  readonly #space: FreeSpace;
  readonly #buffer = new GrowingBytes();
  /** The position of each block in the file. */
  readonly #starts = [0];
  /** The position of #buffer in the file. */
  #bufferAt = 0;

  constructor(file: FileHandle, space: FreeSpace) {
    this.#file = file;
    this.#space = space;
  }

  /** Buffers a record until flush(). */
  add({ database, flushes, key, expiry, body, version, digest = 0n }: SpooledKey): void {
    const at = this.#buffer.take(HEAD_BYTES + key.length);
    const position = this.#bufferAt + at;
    if (position - this.#starts.at(-1)! >= BLOCK_BYTES) this.#starts.push(position);
    const { bytes, view } = this.#buffer;
    view.setUint32(at, key.length, true);
    view.setUint32(at + 4, body.length, true);
    view.setFloat64(at + 8, expiry, true);
    view.setUint32(at + 16, flushes, true);
    bytes[at + 20] = database;
    bytes[at + 21] = version;
    view.setBigUint64(at + 22, digest, true);
    bytes.set(key, at + HEAD_BYTES);
    this.#buffer.add(body);
  }

  /** Like add(), for at least one key of one database. */
  addRun(database: number, flushes: number, { bytes, index }: EncodedValues): void {
    const key = new Uint8Array(index.buffer, index.byteOffset, index.byteLength);
    this.add({ database, flushes, key, expiry: 0, body: bytes, version: 0 });
  }

  /** Writes the buffered records if they have at least `least` bytes. */
  async flush(least = BLOCK_BYTES): Promise<void> {
    if (this.#buffer.length < least) return;
    await this.#write(this.#buffer.taken);
    this.#bufferAt += this.#buffer.length;
    this.#buffer.length = 0;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    this.#space.require(bytes.length);
    for (let done = 0; done < bytes.length;) {
      done += (await this.#file.write(bytes, done)).bytesWritten;
    }
  }

  /** Yields all records, the newest first. Each list is valid until the next is requested. */
  async *newestFirst(): AsyncGenerator<SpooledKey[]> {
    await this.flush(0);
    const buffer = this.#buffer;
    let end = this.#bufferAt;
    for (const start of this.#starts.toReversed()) {
      buffer.length = 0;
      buffer.take(end - start);
      await readFully(this.#file, buffer.taken, start);
      yield recordsIn(buffer).reverse();
      end = start;
    }
  }
}

function recordsIn({ bytes, view, length }: GrowingBytes): SpooledKey[] {
  const records: SpooledKey[] = [];
  for (let at = 0; at < length;) {
    const bodyAt = at + HEAD_BYTES + view.getUint32(at, true);
    const end = bodyAt + view.getUint32(at + 4, true);
    records.push({
      database: bytes[at + 20]!,
      flushes: view.getUint32(at + 16, true),
      key: bytes.subarray(at + HEAD_BYTES, bodyAt),
      expiry: view.getFloat64(at + 8, true),
      body: bytes.subarray(bodyAt, end),
      version: bytes[at + 21]!,
      digest: view.getBigUint64(at + 22, true),
    });
    at = end;
  }
  return records;
}
