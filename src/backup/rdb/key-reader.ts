// Reads an RDB file with rdb.wasm, which turns many keys at a time into encoded commands. The host
// reads the other parts, and the keys at which rdb.wasm stops: rare types and encodings, very long
// strings, and invalid data. All errors therefore come from the host's reader.

import { type BufferPool, MIN_POOLED_BYTES } from "../../base/buffer-pool.ts";
import { READ_KEY_AT } from "../../base/layouts/rdb.ts";
import { broken } from "../../rdb/rdb-error.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import {
  type FileEnd,
  type FilePart,
  HEAD_BYTES,
  type ReadOptions,
  readFile,
  versionIn,
} from "../../rdb/read-file.ts";
import type { TimeSlice } from "../time-slice.ts";
import type { ReadableFile } from "./files.ts";
import { instantiateRdb, type RdbExports } from "./rdb-module.ts";

/** Consecutive keys of one database. The first and the last may be only a part of a collection. */
export interface KeyRun {
  readonly is: "keys";
  readonly database: number;
  /** The commands as RESP requests, and their number. There are none if the reader only counts. */
  readonly requests: Uint8Array;
  readonly commands: number;
  /** True if the run does not end within a collection. */
  readonly endsKey: boolean;
  /** The numbers of expired keys and of other keys that end in this run. */
  readonly expired: number;
  readonly keys: number;
  /** Of these other keys: how many are collections, their strings, and the size of all of that. */
  readonly collections: number;
  readonly items: number;
  readonly bytes: number;
  /** An upper bound of the memory that they take outside a ring, in bytes. */
  readonly plainBytes: number;
  /** If the reader only counts: the last key, if it is the first of its type or has the longest string. */
  readonly notable?: { readonly key: Uint8Array; readonly type: number; readonly longest: number };
  /** Set if the reader computes digests. */
  readonly digests?: RunDigests | undefined;
}

/**
 * The keys that end in a run. Expired keys are included only if the reader only counts. The views are
 * valid until the next run is read.
 */
export interface RunDigests {
  /** An entry (READ_KEY_AT) for each key. */
  readonly entries: DataView;
  /** If the reader writes commands: the names of the keys, as the arguments of a request. */
  readonly names: Uint8Array;
  /** If the reader writes commands: the sum of the seals, with those of expired keys, modulo 2^64. */
  readonly sealSum: bigint;
}

/** Moves expiry times into the future. See deferred-expiry.ts. */
export interface ExpiryShift {
  readonly byMs: number;
  /** Keys with a later time are not part of runs. */
  readonly belowMs: number;
  /** Called when the expiry of a key has been moved. */
  shifted(): void;
}

export interface KeyReaderOptions {
  readonly module: WebAssembly.Module;
  /** Keys that have expired at this time, in ms since the epoch, get no commands. */
  readonly now: number;
  readonly onlyCounts?: boolean;
  /** If true, there are no runs, because the caller must see each key. */
  readonly yieldsEachKey?: boolean;
  /** A byte for each hash slot. The keys of slots whose byte is 0 are not part of runs. */
  readonly slots?: Uint8Array | undefined;
  /** Applies only to runs. */
  readonly shift?: ExpiryShift | undefined;
  readonly onField?: ReadOptions<KeyRun>["onField"];
  /** Lends the buffers of the requests, which the caller returns with BufferPool.finish(). */
  readonly buffers?: BufferPool;
}

/** A position between two keys, at which reading can start again. */
export interface KeyBoundary {
  readonly position: number;
  readonly database: number;
}

/** The usual size of the window. It grows for a longer string. */
const WINDOW_BYTES = 256 * 1024;
const ALL_TYPES = -1;
const ANY_LENGTH = 2 ** 31;

export class KeyReader {
  /** The input of the last call of parts(). During a run, it stays at the last key boundary. */
  input!: RdbInput;
  /** Whether runs have the digests of their keys. Once it is true, it must stay true. */
  computesDigests = false;
  readonly #file: ReadableFile;
  readonly #options: KeyReaderOptions;
  readonly #wasm: RdbExports;
  readonly #memory: Uint8Array;
  /** The part of the file that is in the module's memory. */
  #window = { start: 0, end: 0 };
  /** The RDB types that each database is known to have, with a bit for each, and the longest string. */
  readonly #knownTypes = new Map<number, number>();
  #knownLongest = 0;

  /** Throws RingletError OUT_OF_MEMORY. */
  constructor(file: ReadableFile, options: KeyReaderOptions) {
    const { module, now, onlyCounts, slots, shift } = options;
    const wasm = instantiateRdb(module);
    this.#file = file;
    this.#options = options;
    this.#wasm = wasm;
    this.#memory = new Uint8Array(wasm.memory.buffer);
    wasm.configure(now, !onlyCounts, slots !== undefined, shift?.byMs ?? 0, shift?.belowMs ?? 0);
    if (slots !== undefined) this.#memory.set(slots, wasm.slots.value);
  }

  /** Yields the parts of the file, like readFile(). Throws RdbError. */
  parts(from?: KeyBoundary): Generator<FilePart | KeyRun, FileEnd, void> {
    const file = this.#file;
    this.input = file.input(from?.position);
    return readFile(this.input, {
      resumes: from && { version: versionIn(file.read(0, HEAD_BYTES))!, database: from.database },
      readKeys: this.#options.yieldsEachKey ? undefined : (database) => this.#runs(database),
      onField: this.#options.onField,
    });
  }

  /** Rejects with RdbError RDB_BROKEN if the checksum is wrong. */
  async verify(
    { checksum, summedBytes }: Pick<FileEnd, "checksum" | "summedBytes">,
    slice: TimeSlice,
  ): Promise<void> {
    if (checksum === 0n) return;
    const wasm = this.#wasm;
    let sum = 0n;
    for (let at = 0; at < summedBytes; at += WINDOW_BYTES) {
      if (slice.isOver) await slice.next();
      this.#load(at, Math.min(WINDOW_BYTES, summedBytes - at));
      sum = wasm.addToChecksum(sum, wasm.input.value, this.#window.end - at);
    }
    if (BigInt.asUintN(64, sum) === checksum) return;
    throw broken("it was changed since it was written: its checksum is wrong");
  }

  *#runs(database: number): Generator<KeyRun, void, void> {
    const { input } = this;
    const wasm = this.#wasm;
    const { onlyCounts, shift } = this.#options;
    let position = input.position;
    wasm.forgetKey();
    if (this.computesDigests) wasm.useDigests(database);
    if (position < this.#window.start || position >= this.#window.end) this.#load(position);
    for (;;) {
      const { start, end } = this.#window;
      const types = onlyCounts ? (this.#knownTypes.get(database) ?? 0) : ALL_TYPES;
      const longest = onlyCounts ? this.#knownLongest : ANY_LENGTH;
      const status = wasm.readKeys(position - start, end - start, types, longest);
      position = start + wasm.consumed.value;
      if (wasm.boundary.value >= 0) input.skipTo(start + wasm.boundary.value);
      if (wasm.shiftedCount.value > 0) shift?.shifted();
      const needsHost = status === wasm.NEEDS_HOST.value;
      if (!needsHost || wasm.keyCount.value + wasm.expiredCount.value > 0) {
        const run = this.#run(database, needsHost || position === input.position);
        yield status === wasm.NOTABLE_KEY.value ? { ...run, notable: this.#note(database) } : run;
      }
      if (needsHost || (status === wasm.NEEDS_INPUT.value && !this.#extend(position))) return;
    }
  }

  #run(database: number, endsKey: boolean): KeyRun {
    const wasm = this.#wasm;
    return {
      is: "keys",
      database,
      requests: this.#requests(),
      commands: wasm.commandCount.value,
      endsKey,
      expired: wasm.expiredCount.value,
      keys: wasm.keyCount.value,
      collections: wasm.collectionCount.value,
      items: wasm.itemCount.value,
      bytes: wasm.itemBytes.value,
      plainBytes: wasm.mostBytes.value,
      digests: this.computesDigests ? this.#digests() : undefined,
    };
  }

  #requests(): Uint8Array {
    const { output, outputLength } = this.#wasm;
    const { buffers } = this.#options;
    const bytes = this.#memory.subarray(output.value, output.value + outputLength.value);
    if (buffers === undefined || bytes.length < MIN_POOLED_BYTES) return bytes.slice();
    return buffers.passOn(buffers.copy(bytes));
  }

  #digests(): RunDigests {
    const { readKeyList, readKeyCount, names, namesLength, sealSum } = this.#wasm;
    const length = readKeyCount.value * READ_KEY_AT.next;
    return {
      entries: new DataView(this.#memory.buffer, readKeyList.value, length),
      names: this.#memory.subarray(names.value, names.value + namesLength.value),
      sealSum: sealSum.value,
    };
  }

  #note(database: number): NonNullable<KeyRun["notable"]> {
    const { key, keyLength, keyType, keyLongest } = this.#wasm;
    const [type, longest] = [keyType.value, keyLongest.value];
    this.#knownTypes.set(database, (this.#knownTypes.get(database) ?? 0) | (1 << type));
    this.#knownLongest = Math.max(this.#knownLongest, longest);
    return { key: this.#memory.slice(key.value, key.value + keyLength.value), type, longest };
  }

  /** Loads a window at `position` that reaches further. Returns false if that is not possible. */
  #extend(position: number): boolean {
    const { end } = this.#window;
    const bytes = Math.max(WINDOW_BYTES, 2 * (end - position));
    this.#load(position, Math.min(bytes, this.#wasm.INPUT_BYTES.value));
    return this.#window.end > end;
  }

  #load(start: number, length = WINDOW_BYTES): void {
    const file = this.#file;
    const address = this.#wasm.input.value;
    const window = this.#memory.subarray(address, address + Math.min(length, file.size - start));
    const bytes = file.read(start, window.length, window);
    if (bytes.buffer !== window.buffer) window.set(bytes);
    this.#window = { start, end: start + bytes.length };
  }
}
