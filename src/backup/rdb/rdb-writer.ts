// Writes the header, the keys and the checksum of an RDB file.

import { fromLatin1 } from "../../base/latin1.ts";
import { ENCODED_AT, PAYLOAD_BYTES, RDB_PART } from "../../base/layouts/rdb.ts";
import { EXPIRY_BYTES } from "../../commands/generic/mdump.ts";
import { DIGEST_BYTES } from "../../commands/generic/mexport.ts";
import { behindZeros, Crc64 } from "../../rdb/crc64.ts";
import { NEWEST_VERSION, type OpenPayload } from "../../rdb/payload.ts";
import { type EncoderExports, newRdbInstance } from "../../rdb/rdb-instance.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import type { EncodedValues } from "../../rdb/value-batch.ts";
import {
  FIRST_OF_VALKEY,
  isStreamType,
  OLDEST_VERSION,
  TYPE,
  versionOf,
} from "../../rdb/value-types.ts";
import { laterTurn } from "../../runtime/web/turns.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import {
  DIGEST_FIELD,
  DIGEST_FORMAT,
  NO_SEAL,
  SEAL_BYTES,
  SealList,
  sealOf,
} from "./digest-fields.ts";
import type { ReadableFile, WritableFile } from "./files.ts";
import { moduleOf } from "./for-server.ts";
import { MisreadStreams } from "./misread-streams.ts";
import { NameParity } from "./name-parity.ts";

/** Approximate bytes per write. */
export const WRITE_BYTES = 256 * 1024;

/** Returns the file header, which has 9 bytes in every version. */
function headOf(version: number): Uint8Array {
  const isValkey = version >= FIRST_OF_VALKEY;
  const digits = String(version).padStart(isValkey ? 3 : 4, "0");
  return fromLatin1(`${isValkey ? "VALKEY" : "REDIS"}${digits}`);
}

export class RdbWriter {
  readonly misread = new MisreadStreams();
  readonly #file: WritableFile;
  readonly #encoder: EncoderExports;
  /** Views of the encoder's regions. */
  readonly #key: Uint8Array;
  readonly #input: Uint8Array;
  readonly #encoded: Uint8Array;
  readonly #seal: DataView;
  /** The seals of the keys since the last list. Undefined in a file without digests. */
  #seals: SealList | undefined;
  readonly #names = new NameParity();
  /** True if any key has a digest. */
  hasDigests = false;
  /** True if any key is a Bloom filter. */
  hasFilters = false;
  /** The bytes that are not written yet: those of #output, followed by those of #encoded. */
  readonly #output = new RdbOutput();
  #encodedLength = 0;
  #sum = 0n;
  #database = -1;
  #version: number = OLDEST_VERSION;
  /** Bytes written so far. */
  size = 0;
  /** The positions after the last two lists of digests. No key before them is removed again. */
  listEnds = { previous: 0, last: 0 };

  /** `module` is rdb.wasm. Throws RingletError OUT_OF_MEMORY. */
  constructor(file: WritableFile, module: WebAssembly.Module) {
    this.#file = file;
    this.#encoder = newRdbInstance<EncoderExports>(module);
    const { memory, key, input, output, readKeyList, MAX_KEY_BYTES } = this.#encoder;
    this.#key = new Uint8Array(memory.buffer, key.value, MAX_KEY_BYTES.value);
    this.#input = new Uint8Array(memory.buffer, input.value, WRITE_BYTES);
    this.#encoded = new Uint8Array(memory.buffer, output.value);
    this.#seal = new DataView(memory.buffer, readKeyList.value, SEAL_BYTES);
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
    this.#tail().u8(RDB_PART.auxiliary).string(fromLatin1(name)).string(value);
  }

  /** Announces digests. From now on, digest() or seals() must follow each key, except for dumped(). */
  beginDigests(): void {
    this.auxiliary(DIGEST_FIELD.format, fromLatin1(DIGEST_FORMAT));
    this.#seals = new SealList();
  }

  /** Adds the digest that the source has computed for the last key, or undefined if it has none. */
  digest(database: number, key: Uint8Array, expiry: bigint, digest: bigint | undefined): void {
    if (digest === undefined) this.#seals?.add(NO_SEAL);
    else {
      this.#seal.setBigUint64(0, sealOf(database, key, expiry, digest), true);
      this.#addSeal(this.#seal, 0, database, key, 0, key.length);
    }
    if (this.#seals?.isFull) this.#listSeals();
  }

  /** Like digest(), for the last keys. `entries` are the offsets of their entries in the index. */
  seals(database: number, { bytes, index }: EncodedValues, entries: readonly number[]): void {
    for (const at of entries) {
      const start = index.getUint32(at + ENCODED_AT.keyStart, true);
      const end = index.getUint32(at + ENCODED_AT.keyEnd, true);
      this.#addSeal(index, at + ENCODED_AT.seal, database, bytes, start, end);
    }
    if (this.#seals?.isFull) this.#listSeals();
  }

  /** Adds the seal at an offset of `source`, and the name between two offsets of `names`. */
  #addSeal(
    source: DataView,
    offset: number,
    database: number,
    names: Uint8Array,
    start: number,
    end: number,
  ): void {
    this.hasDigests = true;
    this.#seals?.copy(source, offset);
    this.#names.toggle(NameParity.groupOf(source.getUint8(offset)), database, names, start, end);
  }

  /** Lists the remaining digests. `keys` is the number of keys that the caller has read. */
  endDigests(keys: number): void {
    this.#listSeals();
    this.auxiliary(DIGEST_FIELD.total, fromLatin1(String(keys)));
  }

  #listSeals(): void {
    const seals = this.#seals!;
    if (seals.length === 0) return;
    if (this.hasDigests) this.auxiliary(DIGEST_FIELD.names, this.#names.take());
    // Seals are hashes, so an attempt to compress them would only take time.
    const list = seals.encode();
    const output = this.#tail().u8(RDB_PART.auxiliary).string(fromLatin1(DIGEST_FIELD.list));
    output.length(list.length).raw(list);
    seals.clear();
    this.#write(0);
    this.listEnds = { previous: this.listEnds.last, last: this.size };
  }

  /** Appends encoded data. `version` is the RDB version that the encoding needs. */
  parts(bytes: Uint8Array, version: number): void {
    this.#version = Math.max(this.#version, version);
    this.#tail().raw(bytes);
    this.#write(WRITE_BYTES);
  }

  /** Appends a key. `expiry` is in ms since the epoch, or 0 for no expiry. */
  key(database: number, key: Uint8Array, expiry: bigint, value: OpenPayload): void {
    this.misread.check(database, key, value.body);
    this.beginKey(database, key, expiry, value);
  }

  /** Like key(), for the start of a value. parts() appends the rest. */
  beginKey(
    database: number,
    key: Uint8Array,
    expiry: bigint,
    { body, version }: OpenPayload,
  ): void {
    this.select(database);
    this.hasFilters ||= moduleOf(body) === FILTER_TYPE.name;
    const output = this.#tail();
    if (expiry !== 0n) output.u8(RDB_PART.expiryMs).u64(expiry);
    output.u8(body[0]!).string(key);
    this.parts(body.subarray(1), version);
  }

  /** Like key(), but lets other work run after each piece of a large value. */
  async largeKey(
    database: number,
    key: Uint8Array,
    expiry: bigint,
    { body, version }: OpenPayload,
  ): Promise<void> {
    this.misread.check(database, key, body);
    this.beginKey(database, key, expiry, { body: body.subarray(0, WRITE_BYTES), version });
    for (let at = WRITE_BYTES; at < body.length; at += WRITE_BYTES) {
      await laterTurn();
      this.parts(body.subarray(at, at + WRITE_BYTES), version);
    }
  }

  /**
   * Appends a key and its digest from an item of MEXPORT (`hasDigest`) or MDUMP, if Redis and Valkey share its encoding. The file needs the
   * payload's version if `keepsVersion` is true, and otherwise the lowest that has the encoding.
   * Returns false, and appends no key, for a module type or any other item, and for a long or invalid one.
   */
  dumped(
    database: number,
    key: Uint8Array,
    item: Uint8Array,
    keepsVersion: boolean,
    hasDigest = false,
  ): boolean {
    const end = item.length - (hasDigest ? DIGEST_BYTES : 0);
    const footer = end - PAYLOAD_BYTES.footer;
    const fits = key.length <= this.#key.length && item.length <= this.#input.length;
    if (!fits || footer <= EXPIRY_BYTES) return false;
    const type = item[EXPIRY_BYTES]!;
    const version = item[footer]! | (item[footer + 1]! << 8);
    if (type > TYPE.stream3 || type === TYPE.module || version > NEWEST_VERSION) return false;
    this.select(database);
    this.#key.set(key);
    this.#input.set(item);
    const length = this.#encoder.appendDumped(this.#encodedLength, key.length, end);
    if (length === 0) return false;
    this.#encodedLength = length;
    if (isStreamType(type)) this.misread.check(database, key, item.subarray(EXPIRY_BYTES, footer));
    this.#version = Math.max(this.#version, keepsVersion ? version : versionOf(type));
    if (hasDigest) {
      this.#encoder.sealExported(database, key.length, end);
      this.#addSeal(this.#seal, 0, database, key, 0, key.length);
      if (this.#seals?.isFull) this.#listSeals();
    } else this.digest(database, key, 0n, undefined);
    this.#write(WRITE_BYTES);
    return true;
  }

  /** Sets the database of the keys that follow. */
  select(database: number): void {
    if (database !== this.#database) this.#tail().u8(RDB_PART.database).length(database);
    this.#database = database;
  }

  /** Returns a function that removes everything that is appended from now on. */
  mark(): () => void {
    this.#write(0);
    const [size, sum, database, version] = [this.size, this.#sum, this.#database, this.#version];
    return () => {
      this.#tail().clear();
      this.#file.truncate(size);
      [this.size, this.#sum, this.#database, this.#version] = [size, sum, database, version];
    };
  }

  /** Completes the file. */
  finish(): void {
    this.#file.finish(this.#end());
  }

  /** Completes the file if `check`, which reads it back, does not reject. */
  async finishChecked<Result>(check: (file: ReadableFile) => Promise<Result>): Promise<Result> {
    const head = this.#end();
    const result = await check(await this.#file.readBack(head));
    this.#file.finish(head);
    return result;
  }

  /** Writes the end of the file, and returns its final header. */
  #end(): Uint8Array {
    this.#tail().u8(RDB_PART.end);
    this.#write(0);
    // The header was written before the final version was known, so rewrite it and correct the
    // checksum.
    const [first, last] = [OLDEST_VERSION, this.#version].map(headOf) as [Uint8Array, Uint8Array];
    const difference = new Crc64().add(first).value ^ new Crc64().add(last).value;
    const sum = this.#sum ^ (difference && behindZeros(difference, this.size - first.length));
    this.#output.u64(sum);
    this.#write(0);
    return last;
  }

  /** Returns the output to which the next bytes must be appended. */
  #tail(): RdbOutput {
    if (this.#encodedLength > 0) this.#output.raw(this.#encoded.subarray(0, this.#encodedLength));
    this.#encodedLength = 0;
    return this.#output;
  }

  /** Writes the buffered output if it has at least `least` bytes. */
  #write(least: number): void {
    if (this.#output.size + this.#encodedLength < least) return;
    const bytes = this.#tail().done();
    const input = this.#input;
    for (let at = 0; at < bytes.length; at += input.length) {
      const piece = bytes.subarray(at, at + input.length);
      input.set(piece);
      this.#sum = this.#encoder.addToChecksum(this.#sum, input.byteOffset, piece.length);
    }
    this.#file.append(bytes);
    this.size += bytes.length;
    this.#output.clear();
  }
}
