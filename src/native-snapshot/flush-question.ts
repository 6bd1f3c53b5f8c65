/**
 * Answers how many keys the flushes of a snapshot would delete. `ringlet snapshot import` asks this
 * before it sends the first stream. The question changes nothing. It is FLUSH_QUESTION_HEAD and RESP
 * arrays with one item each, which is prefixOf() and a frame:
 *
 * - a FLOOR for each flushed database, and then
 * - a WRITE without a value for each key that the snapshot writes again, and that is not counted.
 *
 * An application's sink takes it for an empty size list (fit-check.ts), and sends no counts. The
 * answer therefore also shows whether the receiver checks marks.
 */

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { sameBytes } from "../base/same-bytes.ts";
import type { RespRequestFace } from "../codec/resp-request.ts";
import { FRAME, frameDatabase, frameHead } from "../link/frame.ts";
import type { FlushQuery } from "../store/flushed-keys.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { readCommands } from "./commands/read-commands.ts";
import { SIZE_LIST_HEAD } from "./size-list-head.ts";
import { beginningOf, NOTHING_TAKEN, type StreamBytes, type StreamSink } from "./snapshot.ts";
import { checkRecord } from "./snapshot-body.ts";

export const FLUSH_QUESTION_HEAD: Uint8Array = fromLatin1(`${latin1(SIZE_LIST_HEAD)}flushes\r\n`);
/** The byte before each frame, without which a frame could look like an annotation. */
const FRAME_PREFIX = "=".charCodeAt(0);
/** The same for a database above 15. */
const HIGH_FRAME_PREFIX = ">".charCodeAt(0);

export const prefixOf = (frame: Uint8Array): number =>
  frameDatabase(frame) < DATABASES ? FRAME_PREFIX : HIGH_FRAME_PREFIX;

export interface FlushCounts {
  /** The number of keys in each copy of the data, such as a rack. */
  readonly copies: readonly number[];
  /** False if a member has not answered. */
  readonly isComplete: boolean;
}

/** Databases whose keys are counted together. */
export interface FlushedTable {
  covers(database: number): boolean;
  /** True if the table has only the keys of this member's shard. */
  readonly isShard: boolean;
  count(query: FlushQuery): Promise<FlushCounts>;
}

export interface FlushQuestionParts {
  readonly codec: Pick<RespRequestFace, "parseRequests">;
  /** Called when a question arrives. */
  asked(): Promise<void>;
  /** Returns the node's tables. There are none if the keys are in a backend. */
  tables(): readonly FlushedTable[];
}

/** Answers the question, and passes all other streams on. */
export const answeringFlushes = (parts: FlushQuestionParts, others: StreamSink): StreamSink => ({
  async take(stream, from) {
    const head = await beginningOf(stream, FLUSH_QUESTION_HEAD.length);
    if (!sameBytes(head, FLUSH_QUESTION_HEAD)) return others.take(stream, from);
    await parts.asked();
    const tables = parts.tables();
    const counts = { flushed: 0, flushedInShard: 0, uncounted: Number(tables.length === 0) };
    for (const table of tables) {
      const { copies, isComplete } = await countIn(table, stream, parts);
      counts[table.isShard ? "flushedInShard" : "flushed"] += Math.max(0, ...copies);
      if (!isComplete) counts.uncounted++;
    }
    return { ...NOTHING_TAKEN, counts };
  },
});

async function countIn(
  table: FlushedTable,
  question: StreamBytes,
  { codec }: FlushQuestionParts,
): Promise<FlushCounts> {
  const floors: Uint8Array[] = [];
  let rewritten: readonly number[] = [];
  let isComplete = true;
  for await (const items of readCommands(codec, question)) {
    const among: Uint8Array[] = [];
    for (const [item] of items) {
      if (item![0] !== FRAME_PREFIX && item![0] !== HIGH_FRAME_PREFIX) continue;
      const frame = item!.slice(1);
      checkRecord(frame);
      const { type, database } = frameHead(frame);
      if (table.covers(database)) (type === FRAME.floor ? floors : among).push(frame);
    }
    if (among.length === 0) continue;
    const some = await table.count({ floors, among });
    rewritten = some.copies.map((count, at) => count + (rewritten[at] ?? 0));
    isComplete &&= some.isComplete;
  }
  if (floors.length === 0) return { copies: [], isComplete };
  const all = await table.count({ floors, among: [] });
  return {
    copies: all.copies.map((count, at) => count - (rewritten[at] ?? 0)),
    isComplete: isComplete && all.isComplete,
  };
}
