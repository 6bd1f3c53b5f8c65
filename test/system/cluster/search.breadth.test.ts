// Compares search results with brute force on a ring of processes that is partitioned.
import { expect, it } from "vitest";
import { type Send, Workload } from "../../unit/ring/search/workload.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { places } from "../helpers/cluster-harness.ts";
import { PartitionedCluster } from "./partitions.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

it("a member that is cut off refuses queries, and returns exact results afterwards", async () => {
  const partitioned = await PartitionedCluster.start(places(3), QUORUM);
  const [apart, writer, reader] = partitioned.cluster.members.map(
    (member): Send =>
      async (command) =>
        decodeReply((await member.send(command))[0]!),
  ) as [Send, Send, Send];
  const workload = new Workload("partition");
  await workload.createIndex(apart);
  await workload.write(apart, 100);
  await partitioned.partition([0]);
  await workload.write(writer, 100);
  await workload.check(reader);
  expect(await apart(["FT.SEARCH", "products", "*"])).toEqual({
    error: expect.stringContaining("Quorum"),
  });
  await partitioned.heal();
  await workload.check(apart);
}, 120_000);
