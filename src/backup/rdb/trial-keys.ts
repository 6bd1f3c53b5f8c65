// Tests whether values of a file arrive intact when no other client interferes: imports them again
// under temporary names, reads their digests, and deletes them.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { isDamage, judge } from "../../digest/difference-rules.ts";
import { isSameKey } from "../../digest/key-digest.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { HEAD_BYTES, versionIn } from "../../rdb/read-file.ts";
import { TimeSlice } from "../time-slice.ts";
import type { KeyPart } from "./commands-of.ts";
import { KeyReader } from "./key-reader.ts";
import { type CheckedFile, lookThrough } from "./look-through.ts";
import { MemoryFile } from "./memory-file.ts";
import type { NodeConnection } from "./node-connection.ts";
import { RdbWriter } from "./rdb-writer.ts";
import { inSlices } from "./seal-check.ts";
import { readDigests, type Suspect, type Trial } from "./suspects.ts";
import { readClocks } from "./target-clock.ts";

/** The values of one trial have up to this size in the file. A larger value is not tried. */
const TRIAL_BYTES = 16 * 1024 * 1024;
const TRIAL_KEYS = 500;
const NO_PROGRESS = { count() {} };

interface FoundValue {
  readonly suspect: Suspect;
  readonly part: KeyPart;
  /** The positions of the value in the file. */
  readonly start: number;
  readonly end: number;
}

/** `write` imports a file into the node. */
export function trialOf(
  checked: CheckedFile,
  node: NodeConnection,
  write: (file: CheckedFile) => Promise<unknown>,
): Trial {
  return async (suspects, isExcusable) => {
    const excused = new Set<Suspect>();
    const values: FoundValue[] = [];
    let bytes = 0;
    const run = async () => {
      for (const suspect of await tryValues(checked, values.splice(0), node, write)) {
        excused.add(suspect);
      }
      bytes = 0;
    };
    for await (const value of findValues(checked, suspects)) {
      const { suspect, part, start, end } = value;
      if (!isExcusable(suspect, part.kind)) continue;
      if (end - start > TRIAL_BYTES) {
        excused.add(suspect);
        continue;
      }
      const isFull = bytes + end - start > TRIAL_BYTES || values.length === TRIAL_KEYS;
      if (values.length > 0 && (isFull || values[0]!.part.database !== part.database)) await run();
      values.push(value);
      bytes += end - start;
    }
    if (values.length > 0) await run();
    return excused;
  };
}

/** `suspects` are in the order of the file. */
async function* findValues({ file, module }: CheckedFile, suspects: readonly Suspect[]) {
  const slice = new TimeSlice();
  const reader = new KeyReader(file, { module, now: 0, yieldsEachKey: true });
  for (let next = 0; next < suspects.length;) {
    const { from } = suspects[next]!;
    for (const part of reader.parts(from)) {
      if (part.is !== "key") continue;
      const { input } = reader;
      const start = part.kind === "module" ? part.valueStart : input.position;
      await inSlices(digestOfEncoded(input, part), slice);
      if (slice.isOver) await slice.next();
      const suspect = suspects[next]!;
      if (part.database !== suspect.database || latin1(part.key) !== latin1(suspect.key)) continue;
      yield { suspect, part, start, end: input.position };
      if (++next === suspects.length || suspects[next]!.from !== from) break;
    }
    // The file has ended without the key, which therefore stays a failure.
    if (suspects[next] !== undefined && suspects[next]!.from === from) next++;
  }
}

/** Returns the suspects whose values have not arrived damaged. All are of one database. */
async function tryValues(
  { file, module, now }: CheckedFile,
  values: readonly FoundValue[],
  node: NodeConnection,
  write: (file: CheckedFile) => Promise<unknown>,
): Promise<Suspect[]> {
  const { database } = values[0]!.part;
  const version = versionIn(file.read(0, HEAD_BYTES))!;
  const suffix = fromLatin1(`:ringlet-trial-${Math.random().toString(36).slice(2)}`);
  const names = values.map(({ suspect }) => concat([suspect.key, suffix]));
  const copy = new MemoryFile("the trial");
  const writer = new RdbWriter(copy, module);
  for (const [at, { part, start, end }] of values.entries()) {
    const body = concat([Uint8Array.of(part.type), file.read(start, end - start)]);
    writer.key(database, names[at]!, part.expiry, { body, version });
  }
  writer.finish();
  const suspects = values.map(({ suspect }) => suspect);
  try {
    await write(await lookThrough({ file: copy, module, now }, NO_PROGRESS));
    const digests = await readDigests(node, names);
    const clocks = await readClocks(node);
    return suspects.filter(({ expected: original }, at) => {
      const copy = digests?.[at] ?? undefined;
      if (copy !== undefined && isSameKey(copy, original)) return true;
      const isUnreadable = digests === undefined;
      return !isDamage(judge({ original, copy, clocks, writes: "none", isUnreadable }));
    });
  } catch (error) {
    // The node has no memory for the copies, or does not permit their names.
    if (error instanceof RdbError) return suspects;
    throw error;
  } finally {
    node.writes += names.length;
    await Promise.all(names.map((name) => node.probe("DEL", name)));
  }
}
