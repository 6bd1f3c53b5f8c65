// An RDB file that is being written: it has its name only when it is whole.

import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeSync } from "node:fs";
import { fromLatin1 } from "../../base/latin1.ts";
import { behindZeros, Crc64 } from "../../store/rdb/crc64.ts";
import type { OpenPayload } from "../../store/rdb/payload.ts";
import { RdbOutput } from "../../store/rdb/rdb-output.ts";
import { FIRST_OF_VALKEY, OLDEST_VERSION } from "../../store/rdb/value-types.ts";

const PART = { fact: 250, expiryMs: 252, database: 254, end: 255 } as const;
/** Bytes that are written at a time, about. */
const WRITE_BYTES = 1024 * 1024;

/** How a file begins: 9 bytes, whatever its version. */
function headOf(version: number): Uint8Array {
  const isValkey = version >= FIRST_OF_VALKEY;
  const digits = String(version).padStart(isValkey ? 3 : 4, "0");
  return fromLatin1(`${isValkey ? "VALKEY" : "REDIS"}${digits}`);
}

export class RdbWriter {
  readonly #path: string;
  readonly #part: string;
  readonly #file: number;
  readonly #sum = new Crc64();
  #output = new RdbOutput();
  #database = -1;
  #isOpen = true;
  #version: number = OLDEST_VERSION;
  /** Bytes that were written. */
  size = 0;

  /** Throws the error of the file system. */
  constructor(path: string) {
    this.#path = path;
    this.#part = `${path}.part`;
    this.#file = openSync(this.#part, "w", 0o600);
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
      this.#output.u8(PART.fact).string(fromLatin1(name!)).string(fromLatin1(value!));
    }
  }

  /** Adds parts that are written already. `version`: of the format that they are in. */
  parts(bytes: Uint8Array, version: number): void {
    this.#version = Math.max(this.#version, version);
    this.#output.raw(bytes);
    this.#write(WRITE_BYTES);
  }

  /** `expiry`: in ms since the epoch, 0 for never. */
  key(database: number, key: Uint8Array, expiry: number, { body, version }: OpenPayload): void {
    if (database !== this.#database) this.#output.u8(PART.database).length(database);
    this.#database = database;
    if (expiry !== 0) this.#output.u8(PART.expiryMs).u64(BigInt(expiry));
    this.#output.u8(body[0]!).string(key);
    this.parts(body.subarray(1), version);
  }

  /** Ends the file, and gives it its name once it is on the disk. */
  finish(): void {
    this.#output.u8(PART.end);
    this.#write(0);
    // The head was written before all versions were known.
    const [first, last] = [OLDEST_VERSION, this.#version].map(headOf) as [Uint8Array, Uint8Array];
    const difference = new Crc64().add(first).value ^ new Crc64().add(last).value;
    const sum = this.#sum.value ^ behindZeros(difference, this.size - first.length);
    this.#output.u64(sum);
    this.#write(0);
    writeSync(this.#file, last, 0, last.length, 0);
    fsyncSync(this.#file);
    this.#close();
    renameSync(this.#part, this.#path);
  }

  /** Leaves nothing of it. Safe to call behind finish(). */
  abandon(): void {
    if (!this.#isOpen) return;
    this.#close();
    rmSync(this.#part, { force: true });
  }

  #close(): void {
    closeSync(this.#file);
    this.#isOpen = false;
  }

  /** Writes what has been put together, if that is so many bytes. */
  #write(least: number): void {
    const bytes = this.#output.done();
    if (bytes.length < least) return;
    this.#sum.add(bytes);
    for (let done = 0; done < bytes.length; ) done += writeSync(this.#file, bytes, done);
    this.size += bytes.length;
    this.#output = new RdbOutput();
  }
}
