// Compares the keys of an RDB file with the digests that its source has put into it.

import { latin1 } from "../../base/latin1.ts";
import { READ_KEY_AT } from "../../base/layouts/rdb.ts";
import type { Verification } from "../../digest/verification.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import type { FilePart } from "../../rdb/read-file.ts";
import type { TimeSlice } from "../time-slice.ts";
import { DIGEST_FIELD, DIGEST_FORMAT, NO_SEAL, SealList, sealOf } from "./digest-fields.ts";
import type { ReadableFile } from "./files.ts";
import { type KeyBoundary, KeyReader, type KeyRun } from "./key-reader.ts";

/** The result of comparing the keys of a file with its digests. */
export interface FileDigests {
  /** The numbers of keys with and without a digest, including expired keys. */
  readonly sealed: number;
  readonly unsealed: number;
  /** The keys that the file does not have as its source had them. */
  readonly differences: readonly FileDifference[];
}

type FileDifference = Parameters<Verification["differs"]>;
type AnyKey = Extract<FilePart, { readonly key: Uint8Array }>;

/** Consecutive keys that do not match their list. */
interface DamagedKeys {
  readonly from: KeyBoundary;
  readonly count: number;
  readonly stated: SealList;
}

/** No writer puts more keys before a list. */
const MAX_LISTED_KEYS = 65536;
/** The comparison ends after this many lists that do not match, and this many differences. */
const MAX_DAMAGED_LISTS = 100;
const MAX_DIFFERENCES = 100_000;

/** Reads a file once, and must be given each part that its reader yields. */
export class SealCheck {
  readonly reader: KeyReader;
  readonly #file: ReadableFile;
  readonly #module: WebAssembly.Module;
  readonly #slice: TimeSlice;
  /** Where the keys since the last list begin. Undefined if the file has no digests. */
  #from: KeyBoundary | undefined;
  readonly #found = new SealList();
  readonly #damaged: DamagedKeys[] = [];
  #listed = 0;
  #unsealed = 0;
  #total = Number.NaN;

  /** `now` is the time at which the reader counts keys as expired. */
  constructor(file: ReadableFile, module: WebAssembly.Module, now: number, slice: TimeSlice) {
    this.#file = file;
    this.#module = module;
    this.#slice = slice;
    const onField = (name: string, value: Uint8Array, database: number) =>
      this.#field(name, value, { position: this.reader.input.position, database });
    this.reader = new KeyReader(file, { module, now, onlyCounts: true, onField });
  }

  /** True if the caller must pass keys to addKey(). */
  get isActive(): boolean {
    return this.#from !== undefined;
  }

  addRun({ digests }: KeyRun): void {
    if (digests === undefined || this.#found.length > MAX_LISTED_KEYS) return;
    const { entries } = digests;
    for (let at = 0; at < entries.byteLength; at += READ_KEY_AT.next) {
      this.#found.copy(entries, at + READ_KEY_AT.seal);
    }
  }

  /** Reads the value of a key from `input`. */
  async addKey(part: AnyKey, input: RdbInput): Promise<void> {
    const seal = await this.#sealOf(part, input);
    if (this.#found.length <= MAX_LISTED_KEYS) this.#found.add(seal);
  }

  /** Resolves to undefined if the file has no digests. */
  async finish(): Promise<FileDigests | undefined> {
    if (this.#from === undefined) return undefined;
    if (this.#found.length > 0) this.#compare(new SealList());
    const differences: FileDifference[] = [];
    for (const damaged of this.#damaged) await this.#name(damaged, differences);
    // A list is missing with all of its keys, or the export has read a key that it did not write.
    if (differences.length === 0 && this.#total !== this.#listed) {
      const how = this.#total < this.#listed ? "extra" : "missing";
      const count = Math.min(MAX_DIFFERENCES, Math.abs(this.#total - this.#listed) || 1);
      for (let at = 0; at < count; at++) differences.push([0, undefined, how]);
    }
    return { sealed: this.#listed - this.#unsealed, unsealed: this.#unsealed, differences };
  }

  #field(name: string, value: Uint8Array, after: KeyBoundary): void {
    if (name === DIGEST_FIELD.format && latin1(value) === DIGEST_FORMAT) {
      this.reader.computesDigests = true;
      this.#from ??= after;
    } else if (name === DIGEST_FIELD.total) this.#total = Number(latin1(value));
    else if (name === DIGEST_FIELD.list && this.#from !== undefined) {
      this.#compare(SealList.decode(value));
      this.#from = after;
    }
  }

  #compare(stated: SealList): void {
    this.#listed += stated.length;
    this.#unsealed += stated.countUnsealed();
    if (!stated.admits(this.#found) && this.#damaged.length < MAX_DAMAGED_LISTS) {
      this.#damaged.push({ from: this.#from!, count: this.#found.length, stated });
    }
    this.#found.clear();
  }

  /** Reads damaged keys again with the host's reader, to find their names. */
  async #name({ from, count, stated }: DamagedKeys, differences: FileDifference[]): Promise<void> {
    const unmatched = new Set(Array.from({ length: stated.length }, (_, at) => stated.at(at)));
    unmatched.delete(NO_SEAL);
    const reader = new KeyReader(this.#file, { module: this.#module, now: 0, yieldsEachKey: true });
    const before = differences.length;
    const how = count > stated.length ? "extra" : "different";
    let { database } = from;
    let index = 0;
    for (const part of reader.parts(from)) {
      if (index === count) break;
      if (!("key" in part)) continue;
      database = part.database;
      const isUnsealed = index < stated.length && stated.at(index) === NO_SEAL;
      index++;
      if (unmatched.delete(await this.#sealOf(part, reader.input)) || isUnsealed) continue;
      if (differences.length < MAX_DIFFERENCES) differences.push([database, part.key.slice(), how]);
    }
    // The file does not have the name of a missing key. Keys may also have changed their order.
    const missing = Math.max(stated.length - count, Number(differences.length === before));
    for (let at = 0; at < missing; at++) differences.push([database, undefined, "missing"]);
  }

  async #sealOf(part: AnyKey, input: RdbInput): Promise<bigint> {
    if (part.is !== "key") return NO_SEAL;
    const { digest } = await inSlices(digestOfEncoded(input, part), this.#slice);
    return sealOf(part.database, part.key, part.expiry, digest);
  }
}

/** Runs all steps, and lets other work run in between. */
export async function inSlices<Result>(
  steps: Generator<undefined, Result, void>,
  slice: TimeSlice,
): Promise<Result> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    if (slice.isOver) await slice.next();
  }
}
