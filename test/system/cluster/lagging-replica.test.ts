// Tests quorum reads at a real member that has not received the latest writes yet.
import { expect, it } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { PartitionedCluster } from "./partitions.ts";

const WRITES = [
  ["HSET KEY f v", "HDEL KEY f"],
  ["RPUSH KEY v", "LPOP KEY"],
  ["JSON.SET KEY $ 1", "JSON.DEL KEY"],
];
const REPLIES = { EXISTS: ":0\r\n", TTL: ":-2\r\n", GET: "$-1\r\n" };

it("a quorum read finds no key at a replica that has missed a collection and its emptying", async () => {
  const partitioned = await PartitionedCluster.start(
    places(3),
    [
      ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
      ...["--link-timeout-ms", "60000", "--request-timeout-ms", "60000"],
    ],
    undefined,
    [],
  );
  const [executor, , reader] = partitioned.cluster.members;
  await expect.poll(() => executor!.send(["JSON.SET", "ready", "$", "1"])).toEqual(["+OK\r\n"]);
  const cases = WRITES.flatMap((writes, i) =>
    Object.entries(REPLIES).map(([name, reply]) => ({ writes, name, reply, key: `${name}-${i}` })),
  );

  const held = partitioned.holdBack(2);
  const written = await executor!.send(
    ...cases.flatMap(({ writes, key }) =>
      writes.map((line) => line.replace("KEY", key).split(" ")),
    ),
  );
  expect(written.filter((reply) => reply.startsWith("-"))).toEqual([]);
  const replies = reader!.send(...cases.map(({ name, key }) => [name, key]));
  await expect.poll(() => held.hasSent(cases.at(-1)!.key)).toBe(true);
  held.release();
  expect(await replies).toEqual(cases.map(({ reply }) => reply));
});
