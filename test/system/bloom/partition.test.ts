// Bloom filters in a ring of real processes, through a partition and crashes.
import { expect, it } from "vitest";
import { DatacenterLink } from "../../../src/cli/dev/datacenter-link.ts";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { places } from "../helpers/cluster-harness.ts";

const itemsOf = (side: number) => Array.from({ length: 2000 }, (_, at) => `${side}:${at}`);

it("keeps the items of both sides, although both are killed before the partition heals", async () => {
  const link = new DatacenterLink();
  const shape = [...places(1, 1, "dc1"), ...places(1, 1, "dc2")];
  const folders = shape.map(() => testDirectory());
  const cluster = await startInProcess({
    places: shape,
    processes: [0, 1],
    flagsOf: (index) => ["--data", folders[index]!],
    proxyOf: (index, port) => link.relay(shape[index]!.datacenter, port),
  });
  const { members } = cluster;
  await cluster.ready();
  await members[0]!.send(["BF.RESERVE", "reserved", "0.001", "100000"]);
  await cluster.equal();

  link.cut("dc2");
  const keys = ["reserved", "created"];
  for (const [side, member] of members.entries()) {
    expect(await member.send(["EXISTS", "created"])).toEqual([":0\r\n"]);
    await member.send(...keys.map((key) => ["BF.MADD", key, ...itemsOf(side)]));
    expect(await member.send(["BF.INFO", "created", "FILTERS"])).toEqual(["*1\r\n:5\r\n"]);
  }
  for (const member of members) await member.kill();
  link.heal();
  await restartHere(...members);
  await cluster.ready();
  await cluster.equal();

  const items = [...itemsOf(0), ...itemsOf(1)];
  for (const member of members) {
    const replies = await member.send(...keys.map((key) => ["BF.MEXISTS", key, ...items]));
    expect(replies.map((reply) => reply.match(/:1/g)?.length)).toEqual([
      items.length,
      items.length,
    ]);
    expect(await member.send(["BF.EXISTS", "reserved", "absent"])).toEqual([":0\r\n"]);
  }
});
