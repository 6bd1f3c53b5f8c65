// Copies an RDB file without the keys whose values cannot be read, for --skip-unreadable.

import { writeFile } from "node:fs/promises";
import { PAYLOAD_BYTES } from "../../base/layouts/rdb.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import { passValue } from "../../rdb/pass-value.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import {
  type FileEnd,
  HEAD_BYTES,
  passBeforeKey,
  readFile,
  UnreadableValueError,
  versionIn,
} from "../../rdb/read-file.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import { NamedKeys, skippedNote } from "../../snapshot/named-keys.ts";
import { TimeSlice } from "../time-slice.ts";
import { type KeyBoundary, KeyReader } from "./key-reader.ts";
import { PIECE_BYTES, type RdbFile, temporaryFile } from "./rdb-file.ts";
import { inSlices } from "./seal-check.ts";

export interface ReadableCopy {
  /** A temporary file without a checksum, which the caller must close. */
  readonly file: RdbFile;
  /** The number of keys that it lacks, and the part of a summary that reports them. */
  readonly skipped: number;
  readonly note: string;
}

/** The positions at which a part of a file starts and ends. */
type Range = readonly [number, number];

/** Rejects with RdbError if the end of an unreadable key cannot be found, or another part is damaged. */
export async function withoutUnreadable(file: RdbFile): Promise<ReadableCopy> {
  const version = versionIn(file.read(0, HEAD_BYTES))!;
  const slice = new TimeSlice();
  const keys = new NamedKeys();
  const kept: Range[] = [];
  let from: KeyBoundary | undefined;
  let end = await readOn(file, version, from, slice);
  while ("position" in end) {
    kept.push([from?.position ?? 0, end.position]);
    const input = file.input(end.position);
    const type = passBeforeKey(input);
    const key = input.string();
    try {
      passValue(input, type, version);
    } catch (error) {
      throw error instanceof RdbError ? endless(key, error) : error;
    }
    keys.add({ database: end.database, key });
    from = { position: input.position, database: end.database };
    end = await readOn(file, version, from, slice);
  }
  kept.push([from?.position ?? 0, end.summedBytes]);
  const reader = new KeyReader(file, { module: loadRdbModule(), now: 0 });
  const checksumNote = await reader.verify(end, slice).then(
    () => "",
    (error: unknown) => {
      if (!(error instanceof RdbError)) throw error;
      return "; the file's checksum is wrong, so other keys may be damaged too";
    },
  );
  const { summedBytes } = end;
  const checksumBytes = Math.min(PAYLOAD_BYTES.checksum, file.size - summedBytes);
  function* pieces() {
    for (const range of kept) yield* piecesOf(file, range);
    yield new Uint8Array(checksumBytes);
    yield* piecesOf(file, [summedBytes + checksumBytes, file.size]);
  }
  const copy = await temporaryFile((path) => writeFile(path, pieces(), { mode: 0o600 }));
  return { file: copy, skipped: keys.size, note: skippedNote(keys) + checksumNote };
}

/** Resolves to the end of the file, or to the start of the next unreadable key. */
async function readOn(
  file: RdbFile,
  version: number,
  from: KeyBoundary | undefined,
  slice: TimeSlice,
): Promise<FileEnd | KeyBoundary> {
  const input = file.input(from?.position);
  let boundary!: KeyBoundary;
  const parts = readFile(input, {
    resumes: from && { version, database: from.database },
    readKeys(database) {
      boundary = { position: input.position, database };
      return [];
    },
  });
  let isInValue = false;
  try {
    for (let next = parts.next(); ; next = parts.next()) {
      if (next.done) return next.value;
      isInValue = true;
      if (next.value.is === "key") await inSlices(digestOfEncoded(input, next.value), slice);
      isInValue = false;
    }
  } catch (error) {
    if (error instanceof UnreadableValueError || (isInValue && error instanceof RdbError))
      return boundary;
    throw error;
  }
}

function endless(key: Uint8Array, cause: RdbError): RdbError {
  const { code, message } = new UnreadableValueError(key, cause);
  return new RdbError(code, `${message}. Its end is unknown, so it cannot be skipped`);
}

function* piecesOf(file: RdbFile, [start, end]: Range): Generator<Uint8Array> {
  for (let at = start; at < end; at += PIECE_BYTES)
    yield file.read(at, Math.min(PIECE_BYTES, end - at));
}
