// Implements ZSCAN. The scan follows the hashes of the members, because scores may change during an
// iteration. A sorted set is not ordered by hash, so each call examines all members and returns
// those in the next hash range. In a large sorted set, each range therefore holds many members.

import { fnv1a } from "../../base/fnv1a.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Call } from "../../store/command.ts";
import type { Member, OpenElements, Views } from "../../store/elements.ts";
import type { Glob } from "../../store/glob.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import type { Computation } from "../../store/slices/computation.ts";
import type { LongReply, Steps } from "../../store/slices/steps.ts";
import { combine, type Source } from "../../store/sources.ts";
import { isMeant, readCursor, readScanOptions } from "../scan-options.ts";
import { fullText, scoreText } from "../score-text.ts";

/** The most calls that a full iteration takes, regardless of COUNT. */
const MAX_PARTS = 64;
const HASHES = 2 ** 32;
/** The number of members processed per step. */
const STEP_MEMBERS = 2000;

export function scanMembers(call: Call): void {
  const { args, database, store } = call;
  const cursor = store.walker.placeOf(readCursor(args, 2));
  combine<Member[]>(call, [1], [KIND.zset], (size) => {
    const isPacked = size === 0 || database.encoding(database.peek(call.key(1))) === "listpack";
    // Redis does not parse the options if the key does not exist.
    const { count, pattern, withoutValues } =
      size === 0 ? NO_OPTIONS : readScanOptions(args, 3, "noscores");
    const start = isPacked ? 0 : cursor;
    const parts = isPacked ? 1 : Math.min(MAX_PARTS, Math.ceil(size / count));
    const end = Math.min(HASHES, start + Math.ceil(HASHES / parts));
    return {
      compute: ([source]) => membersBetween(source!, start, end, pattern),
      tell(members, reply) {
        reply.array(2);
        reply.latin1(String(store.walker.cursor(end === HASHES ? 0 : end)));
        return replyMembers(reply, members, withoutValues, isPacked ? scoreText : fullText);
      },
    };
  });
}

function* replyMembers(
  reply: LongReply,
  members: readonly Member[],
  withoutScores: boolean,
  formatScore: (score: number) => string,
): Steps {
  reply.array(members.length * (withoutScores ? 1 : 2));
  for (const [i, [name, score]] of members.entries()) {
    reply.latin1(name);
    if (!withoutScores) reply.latin1(formatScore(score));
    if (i % STEP_MEMBERS === STEP_MEMBERS - 1) yield;
  }
}

const NO_OPTIONS = { count: 1, pattern: undefined, withoutValues: false };

function* membersBetween(
  source: Source,
  start: number,
  end: number,
  pattern: Glob | undefined,
): Computation<Member[]> {
  const isWhole = start === 0 && end === HASHES;
  const isInside = ({ bytes }: Views, from: number, to: number) => {
    const hash = hashOf(bytes, from, to);
    return hash >= start && hash < end;
  };
  const found: Member[] = [];
  for (let rank = 0; rank < source.size; rank += STEP_MEMBERS) {
    const open: OpenElements = source.open();
    const some = isWhole
      ? open.members(rank, STEP_MEMBERS)
      : open.someMembers(rank, STEP_MEMBERS, isInside);
    for (const member of some) {
      if (isMeant(pattern, () => fromLatin1(member[0]))) found.push(member);
    }
    yield;
  }
  return found;
}

/**
 * Returns a stable 32-bit hash of a member: FNV-1a, followed by the Murmur3 finalizer to mix all
 * bits.
 */
function hashOf(bytes: Uint8Array, from: number, to: number): number {
  let hash = fnv1a(bytes, from, to);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
