// The encoding of a host run: consecutive commands of one client that the host of a replica runs,
// such as scripts, transactions and JSON commands. Host runs need ring format 4, and share a batch
// with the runs that the kernel executes (run-format.ts).
//
//   host run  u8 HOST_RUN   u8 1 if a transaction has watched keys   bytes: a key list   the entries
//   entry     u8 index in KINDS   u8 database   u8 FLAG bits   with FLAG.permissions: shared text
//     command       words
//     transaction   the watched keys (database, key, version), the commands (database, words)
//     versions      the keys
//   words     u32 count   u8 1 if the second word is shared   the words
//   shared    u32 number   the bytes, unless the batch has defined that number before
//
// The source of a script and the permissions of a user are shared, so a batch carries them once. The
// replies to a host run are byte strings, one for each entry that ran.

import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import type { QueuedCommand } from "../../../engine/transaction.ts";
import { appendKey } from "../claims/key-lists.ts";
import type { EntryOptions, HostEntry, KeyedEntry } from "./entries.ts";
import { malformed, type RunPlace, readDatabase, readWatched, writeWatched } from "./run-format.ts";

/** The first byte of a host run. A run for the kernel starts with "*". */
const HOST_RUN = 1;
const KINDS = ["command", "transaction", "versions"] as const;
const FLAG = { resp3: 1, noTouch: 2, permissions: 4 } as const;

/** A shorter second word is repeated, because that is cheaper than looking it up. */
const MIN_SHARED_BYTES = 64;

/** Appends the host runs of one batch. */
export class HostRunWriter {
  readonly #batch: GrowingBytes;
  readonly #out: FieldWriter;
  readonly #shared = new Map<Uint8Array | string, number>();

  constructor(batch: GrowingBytes) {
    this.#batch = batch;
    this.#out = new FieldWriter(batch);
  }

  append(entries: readonly KeyedEntry[]): void {
    const out = this.#out;
    const hasWatched = entries.some(
      ({ entry }) => entry.kind === "transaction" && entry.watched.length > 0,
    );
    const list = out
      .u8(HOST_RUN)
      .u8(hasWatched ? 1 : 0)
      .skip(4);
    for (const { keys } of entries) {
      for (const { database, key } of keys) appendKey(this.#batch, database, key);
    }
    out.endBytes(list);
    for (const { entry } of entries) this.#entry(entry);
  }

  #entry(entry: HostEntry): void {
    const out = this.#out;
    const { database, protocol, noTouch, permissions } = entry.options;
    const flags =
      (protocol === 3 ? FLAG.resp3 : 0) |
      (noTouch ? FLAG.noTouch : 0) |
      (permissions === undefined ? 0 : FLAG.permissions);
    out.u8(KINDS.indexOf(entry.kind)).u8(database).u8(flags);
    if (permissions !== undefined && this.#isNew(permissions)) out.text(permissions);
    if (entry.kind === "command") this.#words(entry.args);
    else if (entry.kind === "versions") out.list(entry.keys);
    else {
      writeWatched(out, entry.watched);
      out.u32(entry.commands.length);
      for (const { database, args } of entry.commands) {
        out.u8(database);
        this.#words(args);
      }
    }
  }

  #words(words: readonly Uint8Array[]): void {
    const isShared = words.length > 1 && words[1]!.length >= MIN_SHARED_BYTES;
    const out = this.#out.u32(words.length).u8(isShared ? 1 : 0);
    for (let i = 0; i < words.length; i++) {
      if (i !== 1 || !isShared || this.#isNew(words[i]!)) out.bytes(words[i]!);
    }
  }

  /** Writes the number of a shared value. Returns true if the value itself must follow. */
  #isNew(value: Uint8Array | string): boolean {
    const known = this.#shared.get(value);
    this.#out.u32(known ?? this.#shared.size);
    if (known === undefined) this.#shared.set(value, this.#shared.size);
    return known === undefined;
  }
}

export const isHostRun = (batch: Uint8Array, { start, end }: RunPlace): boolean =>
  start < end && batch[start] === HOST_RUN;

/** Returns true if a host run has a transaction with watched keys. */
export const hasWatchedKeys = (batch: Uint8Array, { start }: RunPlace): boolean =>
  batch[start + 1] === 1;

/** Returns the key list of a host run. Throws RingletError MALFORMED_REQUEST. */
export const keysOfHostRun = (batch: Uint8Array, run: RunPlace): Uint8Array =>
  readerOf(batch, run).bytes();

/** Returns a reader that starts at the key list of a host run. */
const readerOf = (batch: Uint8Array, { start, end }: RunPlace): FieldReader =>
  new FieldReader(batch.subarray(start + 2, end));

/** Decodes the host runs of one batch, which must be passed in their order. */
export class HostRunReader {
  readonly #shared: (Uint8Array | string)[] = [];

  /** Returns views of `batch`. Throws RingletError MALFORMED_REQUEST. */
  entriesOf(batch: Uint8Array, run: RunPlace): HostEntry[] {
    const reader = readerOf(batch, run);
    reader.bytes();
    const entries: HostEntry[] = [];
    while (!reader.isAtEnd) entries.push(this.#entry(reader));
    return entries;
  }

  #entry(reader: FieldReader): HostEntry {
    const kind = KINDS[reader.u8()];
    const database = readDatabase(reader);
    const flags = reader.u8();
    const options: EntryOptions = {
      database,
      protocol: flags & FLAG.resp3 ? 3 : 2,
      noTouch: (flags & FLAG.noTouch) !== 0,
      permissions: flags & FLAG.permissions ? this.#text(reader) : undefined,
    };
    if (kind === undefined) throw malformed();
    if (kind === "command") return { kind, options, args: this.#words(reader) };
    if (kind === "versions") return { kind, options, keys: reader.list() };
    const watched = readWatched(reader);
    const commands: QueuedCommand[] = [];
    for (let left = reader.u32(); left > 0; left--) {
      commands.push({ database: readDatabase(reader), args: this.#words(reader) });
    }
    return { kind, options, watched, commands };
  }

  #words(reader: FieldReader): Uint8Array[] {
    const [count, isShared] = [reader.u32(), reader.u8() === 1];
    const words: Uint8Array[] = [];
    while (words.length < count) {
      words.push(isShared && words.length === 1 ? this.#bytes(reader) : reader.bytes());
    }
    return words;
  }

  #bytes(reader: FieldReader): Uint8Array {
    const number = reader.u32();
    if (number === this.#shared.length) this.#shared.push(reader.bytes());
    const value = this.#shared[number];
    if (typeof value !== "object") throw malformed();
    return value;
  }

  #text(reader: FieldReader): string {
    const number = reader.u32();
    if (number === this.#shared.length) this.#shared.push(reader.text());
    const value = this.#shared[number];
    if (typeof value !== "string") throw malformed();
    return value;
  }
}
