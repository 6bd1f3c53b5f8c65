// Compares the keys of an RDB file with the digests that its source has put into it.

import { READ_KEY_AT } from "../../base/layouts/rdb.ts";
import { shownKey } from "../../base/shown-key.ts";
import type { Verification } from "../../digest/verification.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import type { FileEnd, FilePart } from "../../rdb/read-file.ts";
import { TimeSlice } from "../time-slice.ts";
import { DIGEST_FIELD, NO_SEAL, SealList, StatedDigests, sealOf } from "./digest-fields.ts";
import type { ReadableFile } from "./files.ts";
import { type KeyBoundary, KeyReader, type KeyRun } from "./key-reader.ts";
import { NameParity } from "./name-parity.ts";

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
  readonly names: NameParity | undefined;
}

/** No writer puts more keys before a list. */
export const MAX_LISTED_KEYS = 65536;
/** The comparison ends after this many lists that do not match, and this many differences. */
const MAX_DAMAGED_LISTS = 100;
const MAX_DIFFERENCES = 100_000;

/** Reads a file once. */
export class SealCheck {
  readonly #reader: KeyReader;
  readonly #parts: ReturnType<KeyReader["parts"]>;
  readonly #file: ReadableFile;
  readonly #module: WebAssembly.Module;
  readonly #slice = new TimeSlice();
  readonly #stated = new StatedDigests();
  /** Where the keys since the last list begin. Undefined if the file has no digests. */
  #from: KeyBoundary | undefined;
  readonly #found = new SealList();
  #names: NameParity | undefined;
  readonly #damaged: DamagedKeys[] = [];

  constructor(file: ReadableFile, module: WebAssembly.Module) {
    this.#file = file;
    this.#module = module;
    const onField = (name: string, value: Uint8Array, database: number) =>
      this.#field(name, value, { position: this.position, database });
    this.#reader = new KeyReader(file, { module, now: 0, onlyCounts: true, onField });
    this.#parts = this.#reader.parts();
  }

  get position(): number {
    return this.#reader.input.position;
  }

  /** Reads a key or a run of keys. Resolves to undefined until the end of the file. */
  async step(): Promise<FileEnd | undefined> {
    if (this.#slice.isOver) await this.#slice.next();
    const next = this.#parts.next();
    if (next.done) return next.value;
    const part = next.value;
    if (part.is === "keys") this.#addRun(part);
    else if ("key" in part) {
      const seal = await this.#sealOf(part, this.#reader.input);
      if (this.#found.length <= MAX_LISTED_KEYS) this.#found.add(seal);
    }
    return undefined;
  }

  /** Rejects with RdbError RDB_BROKEN if the checksum of the file is wrong. */
  verifyChecksum(end: FileEnd): Promise<void> {
    return this.#reader.verify(end, this.#slice);
  }

  /** Must follow the last step. Resolves to undefined if the file has no digests. */
  async finish(): Promise<FileDigests | undefined> {
    if (this.#from === undefined) return undefined;
    if (this.#found.length > 0) this.#compare(new SealList());
    const { total, listed, unsealed } = this.#stated;
    const differences: FileDifference[] = [];
    for (const damaged of this.#damaged) await this.#name(damaged, differences);
    // A list is missing with all of its keys, or the export has read a key that it did not write.
    if (differences.length === 0 && total !== listed) {
      const how = total < listed ? "extra" : "missing";
      const count = Math.min(MAX_DIFFERENCES, Math.abs(total - listed) || 1);
      for (let at = 0; at < count; at++) differences.push([0, undefined, how]);
    }
    return { sealed: listed - unsealed, unsealed, differences };
  }

  #addRun({ digests }: KeyRun): void {
    if (digests === undefined || this.#found.length > MAX_LISTED_KEYS) return;
    const { entries } = digests;
    for (let at = 0; at < entries.byteLength; at += READ_KEY_AT.next) {
      this.#found.copy(entries, at + READ_KEY_AT.seal);
    }
  }

  #field(name: string, value: Uint8Array, after: KeyBoundary): void {
    const list = this.#stated.add(name, value);
    if (!this.#stated.isPresent) return;
    this.#reader.computesDigests = true;
    if (name === DIGEST_FIELD.names) this.#names = NameParity.decode(value);
    if (list !== undefined) this.#compare(list);
    if (list !== undefined || this.#from === undefined) this.#from = after;
  }

  #compare(stated: SealList): void {
    const names = this.#names;
    if (!stated.admits(this.#found) && this.#damaged.length < MAX_DAMAGED_LISTS) {
      this.#damaged.push({ from: this.#from!, count: this.#found.length, stated, names });
    }
    this.#found.clear();
    this.#names = undefined;
  }

  /** Reads damaged keys again with the host's reader, to find their names. */
  async #name(damaged: DamagedKeys, differences: FileDifference[]): Promise<void> {
    const { from, count, stated, names } = damaged;
    const unmatched = sealsIn(stated);
    const reader = new KeyReader(this.#file, { module: this.#module, now: 0, yieldsEachKey: true });
    const found: FileDifference[] = [];
    const how = count > stated.length ? "extra" : "different";
    let { database } = from;
    let index = 0;
    for (const part of reader.parts(from)) {
      if (index === count) break;
      if (!("key" in part)) continue;
      database = part.database;
      const isUnsealed = index < stated.length && stated.at(index) === NO_SEAL;
      index++;
      const seal = await this.#sealOf(part, reader.input);
      if (unmatched.delete(seal)) names?.toggle(groupOf(seal), database, part.key);
      else if (!isUnsealed) found.push([database, part.key.slice(), how]);
    }
    const missing = names === undefined ? [] : missingKeys(names, unmatched, found);
    // Without any other difference, keys have changed their order.
    const least = Math.max(stated.length - count, Number(found.length === 0));
    while (missing.length < least) missing.push([database, undefined, "missing"]);
    for (const difference of [...found, ...missing]) {
      if (differences.length < MAX_DIFFERENCES) differences.push(difference);
    }
  }

  async #sealOf(part: AnyKey, input: RdbInput): Promise<bigint> {
    if (part.is !== "key") return NO_SEAL;
    const { digest } = await inSlices(digestOfEncoded(input, part), this.#slice);
    return sealOf(part.database, part.key, part.expiry, digest);
  }
}

/** Returns the seals of a list, without NO_SEAL. */
export function sealsIn(list: SealList): Set<bigint> {
  const seals = new Set(Array.from({ length: list.length }, (_, at) => list.at(at)));
  seals.delete(NO_SEAL);
  return seals;
}

export const groupOf = (seal: bigint): number => NameParity.groupOf(Number(seal & 0xffn));

/** Names the keys whose seal is the only unmatched one of its group, except for those in `present`. */
export function missingKeys(
  names: NameParity,
  unmatched: ReadonlySet<bigint>,
  present: readonly Readonly<FileDifference>[],
): FileDifference[] {
  const shown = new Set(present.map(([database, key]) => `${database} ${shownKey(key!)}`));
  const sizes = new Map<number, number>();
  for (const seal of unmatched) sizes.set(groupOf(seal), (sizes.get(groupOf(seal)) ?? 0) + 1);
  return [...sizes].flatMap(([group, size]): FileDifference[] => {
    const name = size === 1 ? names.remainder(group) : undefined;
    if (name === undefined || shown.has(`${name.database} ${shownKey(name.key)}`)) return [];
    return [[name.database, name.key, "missing"]];
  });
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
