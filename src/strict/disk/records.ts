/**
 * The format of the files in which a member stores the strict databases.
 *
 *     strict-log-N     Raft state and entries; a new file starts at each restart and snapshot
 *     strict-state-N   a snapshot, begun together with strict-log-N; the log continues after it
 *
 * Each file starts with HEAD, followed by records. A record is the u32 length of its body, the u32
 * CRC-32 of its body, and the body: a u8 type (RECORD) and the fields of that type.
 */

import type { BufferPool } from "../../base/buffer-pool.ts";
import { type Crc32, crc32 } from "../../base/crc32.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { setU32 } from "../../base/little-endian.ts";
import type { HardState } from "../../raft/ready.ts";

export const HEAD = fromLatin1("ringlet strict 1\n");

export const RECORD = {
  /** The first record of a log file. See LogBegin. */
  begin: 1,
  /**
   * Term, vote, commit index and entries. The entries replace the log from their first index on.
   * The last field, which earlier releases neither write nor read, is the replayable index: a restart
   * can apply the log up to it without other members.
   */
  write: 2,
  /** A u8 that says whether later writes are synced before the member acknowledges them. */
  mode: 3,
  /** In a log file, marks a clean shutdown. In a state file, holds the u32 number of parts. */
  end: 4,
  /** In a state file: the snapshot metadata, and the number of the oldest log file still needed. */
  state: 5,
  /** In a state file: one part. The first part is the header, unless there is a `head` record. */
  part: 6,
  /** In a state file: changes made while the file was written. They are loaded after all parts. */
  change: 7,
  /** In a state file: the header of a state that kept changing while it was written. */
  head: 8,
} as const;

export const RECORD_HEAD_BYTES = 8;
const NO_VOTE = "";

export const hasHead = (bytes: Uint8Array): boolean =>
  latin1(bytes.subarray(0, HEAD.length)) === latin1(HEAD);

export function writeHardState(writer: FieldWriter, { term, vote, committed }: HardState): void {
  writer
    .integer(term)
    .name(vote ?? NO_VOTE)
    .integer(committed);
}

export function readHardState(fields: FieldReader): HardState {
  const [term, vote, committed] = [fields.integer(), fields.text(), fields.integer()];
  return { term, vote: vote === NO_VOTE ? undefined : vote, committed };
}

export interface StrictFile {
  readonly kind: "log" | "state";
  readonly number: number;
  readonly name: string;
}

export const strictName = (kind: StrictFile["kind"], number: number): string =>
  `strict-${kind}-${String(number).padStart(8, "0")}`;

/** The suffix of a state file, or of the copy of a log file, that is still being written. */
export const DRAFT_END = ".new";

export const isDraft = (name: string): boolean =>
  /^strict-(log|state)-/.test(name) && name.endsWith(DRAFT_END);

/** Returns the log and state files among `names`, oldest first. */
export function strictFiles(names: readonly string[]): StrictFile[] {
  const files: StrictFile[] = [];
  for (const name of names) {
    const match = /^strict-(log|state)-(\d{8,15})$/.exec(name);
    if (match === null) continue;
    files.push({ kind: match[1] as StrictFile["kind"], number: Number(match[2]), name });
  }
  return files.sort((one, other) => one.number - other.number);
}

/** Encodes one record at a time in a reused buffer. */
export class RecordWriter {
  readonly #fields: FieldWriter;
  readonly #checksum: Crc32;

  constructor(checksum: Crc32 = crc32, pool?: BufferPool) {
    this.#fields = new FieldWriter(new GrowingBytes(undefined, undefined, pool));
    this.#checksum = checksum;
  }

  /** Starts a record and returns the writer for its fields. */
  begin(type: number): FieldWriter {
    return this.#fields.clear().u32(0).u32(0).u8(type);
  }

  /** Returns the encoded record, which is valid until the next begin() or release(). */
  done(): Uint8Array {
    const bytes = this.#fields.done();
    setU32(bytes, 0, bytes.length - RECORD_HEAD_BYTES);
    setU32(bytes, 4, this.#checksum(bytes.subarray(RECORD_HEAD_BYTES)));
    return bytes;
  }

  /** Gives up the memory of a long record. */
  release(): void {
    this.#fields.release();
  }
}

export interface FoundRecord {
  readonly type: number;
  /** Byte fields that are read from it are views of the reader's buffer. */
  readonly fields: FieldReader;
}

/** Reads records that are in memory. */
export class RecordReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #end: number;
  readonly #checksum: Crc32;
  #at: number;

  /** The records are between the offsets `at` and `end`. */
  constructor(bytes: Uint8Array, end = bytes.length, checksum: Crc32 = crc32, at = HEAD.length) {
    this.#at = at;
    this.#checksum = checksum;
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#end = end;
  }

  /** The offset of the next record. */
  get at(): number {
    return this.#at;
  }

  /** The length that the next record claims to have, with its header. */
  get nextBytes(): number {
    return this.#stop - this.#at;
  }

  get nextChecksum(): number {
    return this.#view.getUint32(this.#at + 4, true);
  }

  /** Whether the next record extends past the end of the file, as after a crash during a write. */
  get isCutOff(): boolean {
    return this.#stop > this.#end;
  }

  /** Returns the next record, or undefined if it is missing, incomplete or corrupt. */
  next(): FoundRecord | undefined {
    const stop = this.#stop;
    const start = this.#at + RECORD_HEAD_BYTES;
    if (stop > this.#end || stop === start) return undefined;
    const body = this.#bytes.subarray(start, stop);
    if (this.#checksum(body) !== this.nextChecksum) return undefined;
    this.#at = stop;
    const fields = new FieldReader(body);
    return { type: fields.u8(), fields };
  }

  get #stop(): number {
    const start = this.#at + RECORD_HEAD_BYTES;
    return start > this.#end ? start : start + this.#view.getUint32(this.#at, true);
  }
}
