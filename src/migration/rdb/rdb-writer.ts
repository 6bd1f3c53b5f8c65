// Writes the header, the keys and the checksum of an RDB file.

import { fromLatin1 } from "../../base/latin1.ts";
import { behindZeros, Crc64 } from "../../rdb/crc64.ts";
import type { OpenPayload } from "../../rdb/payload.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { FIRST_OF_VALKEY, OLDEST_VERSION } from "../../rdb/value-types.ts";
import type { WritableFile } from "./files.ts";

const PART = { fact: 250, expiryMs: 252, database: 254, end: 255 } as const;
/** Approximate bytes per write. */
const WRITE_BYTES = 256 * 1024;

/** Returns the file header, which has 9 bytes in every version. */
function headOf(version: number): Uint8Array {
  const isValkey = version >= FIRST_OF_VALKEY;
  const digits = String(version).padStart(isValkey ? 3 : 4, "0");
  return fromLatin1(`${isValkey ? "VALKEY" : "REDIS"}${digits}`);
}

export class RdbWriter {
  readonly #file: WritableFile;
  readonly #sum = new Crc64();
  readonly #output = new RdbOutput();
  #database = -1;
  #version: number = OLDEST_VERSION;
  /** Bytes written so far. */
  size = 0;

  constructor(file: WritableFile) {
    this.#file = file;
    this.#begin();
  }

  /** The RDB version that the values added so far need. */
  get version(): number {
    return this.#version;
  }

  #begin(): void {
    this.#output.raw(headOf(this.#version));
    const now = String(Math.floor(Date.now() / 1000));
    for (const [name, value] of [
      ["redis-ver", "7.0.0"],
      ["redis-bits", "64"],
      ["ctime", now],
    ]) {
      this.auxiliary(name!, fromLatin1(value!));
    }
  }

  /** Appends an auxiliary field. A server skips the fields that it does not know. */
  auxiliary(name: string, value: Uint8Array): void {
    this.#output.u8(PART.fact).string(fromLatin1(name)).string(value);
  }

  /** Appends encoded data. `version` is the RDB version that the encoding needs. */
  parts(bytes: Uint8Array, version: number): void {
    this.#version = Math.max(this.#version, version);
    this.#output.raw(bytes);
    this.#write(WRITE_BYTES);
  }

  /** Appends a key. `expiry` is in ms since the epoch, or 0 for no expiry. */
  key(database: number, key: Uint8Array, expiry: bigint, { body, version }: OpenPayload): void {
    if (database !== this.#database) this.#output.u8(PART.database).length(database);
    this.#database = database;
    if (expiry !== 0n) this.#output.u8(PART.expiryMs).u64(expiry);
    this.#output.u8(body[0]!).string(key);
    this.parts(body.subarray(1), version);
  }

  /** Completes the file. */
  finish(): void {
    this.#output.u8(PART.end);
    this.#write(0);
    // The header was written before the final version was known, so rewrite it and correct the
    // checksum.
    const [first, last] = [OLDEST_VERSION, this.#version].map(headOf) as [Uint8Array, Uint8Array];
    const difference = new Crc64().add(first).value ^ new Crc64().add(last).value;
    const sum = this.#sum.value ^ (difference && behindZeros(difference, this.size - first.length));
    this.#output.u64(sum);
    this.#write(0);
    this.#file.finish(last);
  }

  /** Writes the buffered output if it has at least `least` bytes. */
  #write(least: number): void {
    if (this.#output.size < least) return;
    const bytes = this.#output.done();
    this.#sum.add(bytes);
    this.#file.append(bytes);
    this.size += bytes.length;
    this.#output.clear();
  }
}
