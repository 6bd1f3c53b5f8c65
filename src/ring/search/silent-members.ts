/**
 * Makes a query as complete as a quorum read while members do not respond to the survey.
 *
 * A silent member cannot report the writes that it has failed to send to this member. But each
 * acknowledged write is on a quorum, which overlaps the quorum that has responded. This member
 * therefore copies the silent member's writes from the replicas that have responded.
 */

import { sleep } from "../../base/sleep.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import { notHere } from "../commands/ring-error.ts";
import type { MemberParts, SearchRing } from "./search-ring.ts";
import type { Reports } from "./survey.ts";

const POLL_MS = 5;

/** Resolves when this member has the writes. Rejects with NOT_HERE if it cannot get them in time. */
export async function copySilentWrites(parts: MemberParts, reports: Reports): Promise<void> {
  const { ring, runtime, settings } = parts;
  const { self, members } = ring.topology;
  const silent = members.filter(
    ({ index, datacenter }) => datacenter === self.datacenter && !reports.has(index),
  );
  if (silent.length === 0) return;
  const holders = respondingReplicas(ring, reports);
  for (const holder of holders) {
    const { heardAt } = reports.get(holder.index)!;
    for (const writer of silent) {
      // The holder may be one topology version apart, and not know the writer.
      ring.missedWrites.copyFrom(holder, writer, heardAt.get(writer.index) ?? runtime.monotonic());
    }
  }
  const deadline = runtime.monotonic() + settings.get("requestTimeoutMs");
  for (const holder of holders) {
    while (ring.missedWrites.awaitsCopyFrom(holder)) {
      if (!ring.isUp(holder) || runtime.monotonic() >= deadline) {
        throw notHere("the target node is still copying missed writes");
      }
      await sleep(runtime, POLL_MS);
    }
  }
}

/** Returns the other replicas that have responded and have their data. Throws without a quorum. */
function respondingReplicas({ sets, topology: { self } }: SearchRing, reports: Reports): Member[] {
  const replicas = sets
    .filter(({ local }) => local.includes(self))
    .flatMap(({ local }) => {
      const responding = local.filter(({ index }) => reports.get(index)?.isFenced === false);
      if (isMajority(responding.length, local.length)) return responding;
      throw notHere("the target node reaches no quorum of replicas that have their data");
    });
  return [...new Set(replicas)].filter((member) => member !== self);
}
