// Asks all members how many of their keys a floor would delete.

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import type { FlushCounts } from "../../native-snapshot/flush-question.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { countFlushed, type FlushQuery } from "../../store/flushed-keys.ts";

export interface FlushSurveyParts {
  readonly ring: Pick<RingPort, "topology" | "request">;
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly timeoutMs: number;
}

/**
 * Returns a count for each rack, which has every key once. A floor spreads to all datacenters, so
 * all of them are asked.
 */
export async function surveyFlush(
  parts: FlushSurveyParts,
  query: FlushQuery,
): Promise<FlushCounts> {
  const { ring, runtime, store, timeoutMs } = parts;
  const body = new FieldWriter().list(query.floors).list(query.among).done();
  let isComplete = true;
  const countAt = async (member: Member): Promise<number> => {
    if (member === ring.topology.self) return countFlushed(store, runtime, query);
    try {
      const response = await ring.request(member, REQUEST_KIND.flushedKeys, body, timeoutMs);
      return new FieldReader(response).u32();
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
    }
    isComplete = false;
    return 0;
  };
  const racks = ring.topology.datacenters.flatMap(({ racks }) => racks);
  const counts = await Promise.all(racks.map(({ members }) => Promise.all(members.map(countAt))));
  return { copies: counts.map((rack) => rack.reduce((sum, count) => sum + count, 0)), isComplete };
}
