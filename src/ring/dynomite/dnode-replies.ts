// Compares the replies from a replica set that includes a Dynomite node. Dynomite has no stamps, so
// the replies are compared by content, as Dynomite itself does.

import { areEqualBytes } from "../../base/compare-bytes.ts";
import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import { QuorumFailure } from "../../cluster/quorum/quorum.ts";
import { concat } from "../../codec/concat.ts";
import { isError, itemsOf } from "../../engine/encoded-replies.ts";
import type { ReplicaCommand } from "../commands/requests/own-copy.ts";

/**
 * Resolves to the first reply on which `need` replicas agree. If all replicas have responded
 * without such agreement:
 * - At DC_QUORUM, resolves to the earliest successful reply, if there were at least `need`.
 * - If all replies were errors, resolves to the first error.
 * - Otherwise, rejects with QuorumFailure.
 */
export function agreed(
  { found, options }: ReplicaCommand,
  asked: readonly Promise<Uint8Array>[],
  need: number,
): Promise<Uint8Array> {
  const level: ConsistencyLevel = options.level;
  const together = found.command.dynomite?.unordered;
  return new Promise((resolve, reject) => {
    const good: Uint8Array[] = [];
    const shapes: Uint8Array[] = [];
    const errors: Uint8Array[] = [];
    let left = asked.length;
    const settle = (): void => {
      if (--left > 0) return;
      const [first] = good;
      const [error] = errors;
      if (good.length >= need && level === "DC_QUORUM" && first !== undefined) resolve(first);
      else if (first === undefined && error !== undefined) resolve(error);
      else reject(new QuorumFailure(good.length, need, asked.length, found.writes));
    };
    const answered = (reply: Uint8Array): void => {
      if (isError(reply)) errors.push(reply);
      else {
        good.push(reply);
        const shape = together === undefined ? reply : inOrder(reply, together);
        shapes.push(shape);
        if (shapes.filter((one) => areEqualBytes(one, shape)).length >= need) resolve(reply);
      }
      settle();
    };
    for (const one of asked) one.then(answered, settle);
  });
}

/**
 * Sorts the items of an array reply, in groups of `together`, so that replies that differ only in
 * order compare as equal.
 */
function inOrder(reply: Uint8Array, together: number): Uint8Array {
  if (reply[0] !== STAR) return reply;
  const items = itemsOf(reply);
  const groups: Uint8Array[] = [];
  for (let i = 0; i < items.length; i += together)
    groups.push(concat(items.slice(i, i + together)));
  return concat(groups.sort(compareBytes));
}

function compareBytes(one: Uint8Array, other: Uint8Array): number {
  const length = Math.min(one.length, other.length);
  for (let i = 0; i < length; i++) if (one[i] !== other[i]) return one[i]! - other[i]!;
  return one.length - other.length;
}

const STAR = 42;

const NULL = new TextEncoder().encode("$-1\r\n");
const NULL_3 = new TextEncoder().encode("_\r\n");

/**
 * Converts a RESP2 reply to the client's protocol. Handles only the conversions that Dynomite's
 * commands need.
 */
export function inProtocol(reply: Uint8Array, { found, options }: ReplicaCommand): Uint8Array {
  if (options.protocol === 2) return reply;
  if (areEqualBytes(reply, NULL)) return NULL_3;
  if (found.name !== "hgetall" || isError(reply)) return reply;
  const end = reply.indexOf(13);
  const count = Number(new TextDecoder().decode(reply.subarray(1, end))) / 2;
  const head = new TextEncoder().encode(`%${count}`);
  const map = new Uint8Array(head.length + reply.length - end);
  map.set(head);
  map.set(reply.subarray(end), head.length);
  return map;
}
