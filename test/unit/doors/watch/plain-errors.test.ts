// Tests the errors with which a plain port reports a lost majority.
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { ABANDONED } from "../../../../src/base/outcome-texts.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { replyError } from "../../../../src/client/plain-reply.ts";
import { withLoading } from "../../../../src/engine/plain-errors.ts";
import { groupOf } from "../../cluster/membership/strict-ring.ts";
import { leadersFirst, RawClient, startCluster } from "./watched-cluster.ts";

const [LOADING, UNKNOWN] = ["-LOADING CLUSTERDOWN", "-UNKNOWN CLUSTERDOWN"];
const ACK = ["MULTI", "ZREM unacked_index tag", "HDEL unacked tag", "EXEC"];

/**
 * For each pipeline, cuts the leader off. Returns the errors that the pipeline gets before the leader
 * has noticed that, and afterwards.
 */
async function errorsOf(pipelines: string[][], settings: Partial<SettingValues> = {}) {
  const ring = await startCluster("strict", settings);
  const run = async (client: RawClient, pipeline: string[]) => {
    client.send(...pipeline);
    await ring.until(() => client.isClosed || /^-/m.test(client.text));
    return client.text.match(/^-[A-Z]+( CLUSTERDOWN)?/gm)?.join() ?? "closed";
  };
  const errors = { inFlight: [] as string[], refused: [] as string[] };
  for (const pipeline of pipelines) {
    const node = leadersFirst(ring)[0]!;
    const [early, late] = [
      await RawClient.connect(ring, node),
      await RawClient.connect(ring, node),
    ];
    early.send("RPUSH full job");
    await ring.until(() => early.text !== "");
    ring.partition("block", node);
    errors.inFlight.push(await run(early, pipeline));
    errors.refused.push(await run(late, pipeline));
    ring.partition("unblock", node);
    await ring.until(() => ring.nodes.every((one) => groupOf(one).isReady));
  }
  return errors;
}

it("replies with LOADING only to commands that certainly had no effect", async () => {
  const pipelines = [
    ["INCR n"],
    ["MULTI", "INCR n", "EXEC"],
    ["EVAL return(redis.call('INCR','n')) 0"],
    ["FLUSHDB"],
  ];
  const { inFlight, refused } = await errorsOf([...pipelines, ["INCR a", "INCR b"]]);
  expect(inFlight).toEqual([...pipelines.map(() => UNKNOWN), `${UNKNOWN},${UNKNOWN}`]);
  expect(refused).toEqual([...pipelines.map(() => LOADING), `${LOADING},${LOADING}`]);
});

it("closes a worker's connection instead of reporting an unknown outcome", async () => {
  // A command that is not on keys takes a transaction off the fast path.
  const slow = ["MULTI", "ZADD unacked_index 1 tag", "CLIENT ID", "EXEC"];
  const pipelines = [["BRPOP empty 1"], ["BRPOP full 1"], ACK, slow];
  expect(await errorsOf(pipelines)).toEqual({
    inFlight: pipelines.map(() => "closed"),
    refused: pipelines.map(() => LOADING),
  });
});

it("replies with LOADING for a shard that is not available", async () => {
  const ring = await startCluster("shards", { answerAs: "plain", requestTimeoutMs: 500 });
  const node = leadersFirst(ring).at(-1)!;
  const client = await RawClient.connect(ring, node);
  await ring.cutOff(node);
  // These keys are in different shards.
  client.send("SET a 1", "SET b 1");
  await ring.until(() => client.text.split("\r\n").length === 3);
  expect(client.text.match(/^-\w+ \w+/gm)).toEqual([LOADING, LOADING]);
});

it.each<[string, string[], Partial<SettingValues>]>([
  ["Cluster clients may use the port", [], { answerAs: "any" }],
  ["the client is the ringlet command", ["RINGLET FORWARD"], {}],
])("keeps CLUSTERDOWN if %s", async (_, first, settings) => {
  const pipelines = [["INCR n"], ["BRPOP empty 1"]].map((one) => [...first, ...one]);
  expect(await errorsOf(pipelines, settings)).toEqual({
    inFlight: [UNKNOWN, UNKNOWN],
    refused: ["-CLUSTERDOWN", "-CLUSTERDOWN"],
  });
});

it("changes neither values nor other errors", () => {
  const origin = { isPlain: () => true, isGone: false, untilChecked: () => undefined };
  const others = `$18\r\n\r\n-CLUSTERDOWN abc\r\n\r\n-UNKNOWN CLUSTERDOWN a\r\n-${ABANDONED}\r\n`;
  const replies = (error: string) => `+OK\r\n${error} a\r\n${others}${error} b\r\n:1\r\n`;
  expect(latin1(withLoading(origin, fromLatin1(replies("-CLUSTERDOWN"))))).toBe(replies(LOADING));
});

it("has the code CLUSTERDOWN in Ringlet's own client", () => {
  expect(replyError("LOADING CLUSTERDOWN no majority").code).toBe("CLUSTERDOWN");
  expect(replyError("LOADING the node is starting").code).toBe("LOADING");
});
