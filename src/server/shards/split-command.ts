/** Runs a command such as MGET or DEL whose keys are in several slots, as one command per slot. */
import { keySlot } from "../../base/key-slot.ts";
import { concat } from "../../codec/concat.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import { errorReply, isError, itemEnd } from "../../engine/encoded-replies.ts";
import { encodeRequest, type RestOfReply } from "../../engine/kernel-driver.ts";
import { mergeReplies } from "../../ring/commands/multi-key/reply-parts.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { replyTooLong } from "../../store/reply.ts";
import type { Caller } from "./calls.ts";
import { hasCode, partlyRun, replyLost } from "./errors.ts";
import { ForwardedPipeline } from "./forwarded-pipeline.ts";
import type { Router } from "./router.ts";

/** Returns true if each key of the command is read or deleted independently of the others. */
export const isSplittable = ({ facts }: CommandRow): boolean =>
  facts.ring?.merge === "sum" || facts.ring?.merge === "items";

/** `limitBytes` is the maximum size of the reply. */
export async function runSplit(
  router: Router,
  caller: Caller,
  row: CommandRow,
  words: readonly Uint8Array[],
  limitBytes: number,
): Promise<Uint8Array> {
  const indexes = keyIndexes(row.keyspace!, words);
  const bySlot = new Map<number, number[]>();
  for (const [position, index] of indexes.entries()) {
    const slot = keySlot(words[index]!);
    const positions = bySlot.get(slot);
    if (positions === undefined) bySlot.set(slot, [position]);
    else positions.push(position);
  }
  const parts = [...bySlot.values()].map((positions) => ({ positions }));
  const [before, after] = [words.slice(0, indexes[0]), words.slice(indexes.at(-1)! + 1)];
  const requests = parts.map(({ positions }) =>
    encodeRequest([...before, ...positions.map((at) => words[indexes[at]!]!), ...after]),
  );
  let end = 0;
  const ends = requests.map(({ length }) => {
    end += length;
    return end;
  });
  const slots = [...bySlot.keys()];
  const all = { bytes: concat(requests), ends, slots, writes: slots.map(() => row.write) };
  let isAborted = false;
  const writer = new RespWriter();
  let rest: RestOfReply | undefined = new ForwardedPipeline(router, caller, all, () => {
    isAborted = true;
  });
  while (rest !== undefined) {
    const write: Awaited<ReturnType<RestOfReply["next"]>> = await rest.next();
    write(writer);
    rest = write.rest;
    if (writer.length <= limitBytes) continue;
    rest?.abandon();
    return errorReply(replyTooLong({ limitBytes }));
  }
  if (isAborted) return replyLost("a member");
  const bytes = writer.view();
  let at = 0;
  const replies = parts.map(() => {
    const start = at;
    at = itemEnd(bytes, start);
    return bytes.subarray(start, at);
  });
  const merged = mergeReplies(row.facts.ring!.merge as "sum" | "items", parts, replies);
  const isPartial = row.write && isError(merged) && !replies.every(isError);
  return isPartial && !hasCode(merged, "UNKNOWN") ? partlyRun(merged) : merged;
}
