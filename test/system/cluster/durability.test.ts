// Tests members with persistence. They are killed one by one and all at once, and restarted with
// their own, empty or swapped directories.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type Cluster, places } from "../helpers/cluster-harness.ts";
import { restartHere, startInProcess } from "./in-process.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
const KEYS = 300;

async function threeRacks(): Promise<Cluster> {
  const folder = await mkdtemp(join(tmpdir(), "ringlet-ring-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const cluster = await startInProcess({
    places: places(3),
    processes: [0, 1, 2],
    flags: QUORUM,
    flagsOf: (index) => ["--data", join(folder, `node${index}`)],
  });
  await cluster.ready();
  return cluster;
}

it("a killed ring keeps all acknowledged writes, and members copy only what they missed", async () => {
  const cluster = await threeRacks();
  const [one, two, three] = cluster.members;
  const sets = (value: string) => Array.from({ length: KEYS }, (_, i) => ["SET", `key${i}`, value]);
  const gets = Array.from({ length: KEYS }, (_, i) => ["GET", `key${i}`]);
  await one!.send(...sets("old"), ["HSET", "hash", "field", "value"], ["DEL", "key0"]);

  await three!.kill();
  await one!.send(["SET", "key1", "new"], ["DEL", "key2"]);
  await three!.start();
  await three!.ready();
  await cluster.equal();
  // It went on as the store that it was, and was never without its state.
  expect(three!.log).not.toContain("is not serving reads");

  await Promise.all(cluster.members.map((member) => member.kill()));
  await restartHere(...cluster.members);
  await cluster.ready();
  const [none, changed, gone, ...others] = await two!.send(...gets);
  expect([none, changed, gone]).toEqual(["$-1\r\n", "$3\r\nnew\r\n", "$-1\r\n"]);
  expect(new Set(others)).toEqual(new Set(["$3\r\nold\r\n"]));
  expect(await two!.send(["HGET", "hash", "field"])).toEqual(["$5\r\nvalue\r\n"]);
  await cluster.equal();
});
