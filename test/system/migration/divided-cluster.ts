/** Starts two members that divide the keys by hash slot, each with an entropy channel. */
import { onTestFinished } from "vitest";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { connect, HOST } from "./servers.ts";

export const NATIVE = ["--entropy-allow-plain", "yes"];
export const KEYS = Array.from({ length: 40 }, (_, at) => `key:${at}`);

export const DIVISIONS = [
  ["a ring with one replica", { hash: "slot", pipelineOrder: "key", clusterEnabled: true }],
  ["strict shards", { strict: "all", strictShards: true }],
] as const;

export async function startDivided(
  options: CreateNodeOptions,
  more = (): CreateNodeOptions => ({}),
) {
  const channel = { entropyListen: `${HOST}:0`, entropyAllowPlain: true };
  const ring = await InProcessRing.start(places(1, 2), () => ({
    ...channel,
    ...options,
    ...more(),
  }));
  onTestFinished(() => ring.close());
  const [first, second] = ring.indexes.map((index) => connect(ring.node(index).address.port));
  // Without SELECT, a connection counts as a Cluster client, and sees the keys of one member.
  for (const { client } of [first!, second!]) await client.select(0);
  return { ring, first: first!, second: second! };
}
