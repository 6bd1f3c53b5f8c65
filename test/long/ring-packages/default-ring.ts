// Starts a ring with the layout and the consistency level of `ringlet dev`.
import { afterAll, beforeAll } from "vitest";
import { breadth } from "../../breadth.ts";
import { startEither } from "../../system/cluster/in-process.ts";
import { type Cluster, places } from "../../system/helpers/cluster-harness.ts";

/** Starts a ring for the enclosing file. Returns a function that returns the ring. */
export function useDefaultRing(): () => Cluster {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startEither({
      processes: breadth([], undefined),
      places: places(3).map((place, i) => ({ ...place, tokens: String(i * 0x5555_5555) })),
      flags: ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
      keep: true,
    });
    await cluster.ready();
  });
  afterAll(() => cluster?.stop());
  return () => cluster;
}
