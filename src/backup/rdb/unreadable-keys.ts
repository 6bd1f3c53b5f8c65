// Checks an RDB file, and copies it without its damaged parts for --skip-unreadable.

import { writeFile } from "node:fs/promises";
import { RdbError } from "../../rdb/rdb-error.ts";
import { UnreadableValueError } from "../../rdb/read-file.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import { type Damage, findDamage } from "./damage-survey.ts";
import type { ImportSource } from "./import-source.ts";
import { PIECE_BYTES, type RdbFile, temporaryFile } from "./rdb-file.ts";

export interface ReadableCopy {
  /** Its only part is a temporary file, which the caller must close. */
  readonly source: ImportSource;
  /** The part of a summary that reports what the copy lacks. */
  readonly note: string;
}

/** Resolves to undefined if the source is intact, or not a single RDB file. Rejects with RdbError. */
export async function withoutUnreadable(source: ImportSource): Promise<ReadableCopy | undefined> {
  const damage = await damageOf(source);
  if (damage === undefined) return undefined;
  const { edits, findings, refusal } = damage;
  if (refusal !== undefined) throw new RdbError("RDB_BROKEN", `${findings}. ${refusal}`);
  const { name, file } = source.parts[0]!;
  function* pieces() {
    let position = 0;
    for (const { start, end, bytes } of edits) {
      yield* piecesOf(file, position, start);
      if (bytes !== undefined) yield bytes;
      position = Math.max(position, end);
    }
  }
  const copy = await temporaryFile((path) => writeFile(path, pieces(), { mode: 0o600 }));
  const note = `; the import is INCOMPLETE: ${findings}`;
  return { source: { ...source, parts: [{ name, file: copy }] }, note };
}

/** Resolves to the error of a check, with the advice to skip a key if that would restore others. */
export async function withSkipAdvice(error: unknown, source: ImportSource): Promise<unknown> {
  if (!(error instanceof UnreadableValueError)) return error;
  const damage = await damageOf(source);
  if (damage === undefined || damage.refusal !== undefined) return error;
  const advice = "To import the other keys, add --skip-unreadable";
  return new RdbError(error.code, `${error.message}. ${advice}`);
}

async function damageOf({ parts, hasManifest }: ImportSource): Promise<Damage | undefined> {
  if (hasManifest || !parts[0]!.file.isRdb) return undefined;
  return findDamage(parts[0]!.file, loadRdbModule());
}

function* piecesOf(file: RdbFile, start: number, end: number): Generator<Uint8Array> {
  for (let at = start; at < end; at += PIECE_BYTES)
    yield file.read(at, Math.min(PIECE_BYTES, end - at));
}
