// Tests native imports into nodes of release 0.7.0, which cannot answer the newer questions.
import { expect, it } from "vitest";
import { freePorts, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { startNode as startProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { contentsOf } from "../system/migration/contents.ts";
import { connect, HOST, runSnapshot } from "../system/migration/servers.ts";
import {
  ask,
  exported,
  PLAIN,
  range,
  startNode,
  startRing,
} from "../system/native-snapshot/import-rig.ts";
import { releasedMain } from "./package/released.ts";

const ITEMS = range(600).map((i) => `${i}`.padEnd(1000, "."));

it("a node of 0.7.0 gets whole values, and keeps its keys despite a flush", async (context) => {
  const main = releasedMain(context, "31ed7bd0");
  const to = `${HOST}:${(await freePorts(1))[0]}`;
  const flags = ["--listen", `${HOST}:0`, "--entropy-listen", to, ...PLAIN];
  const target = connect((await startProcess({ main, flags })).port);
  await target.client.set("own", "1");
  const own = await contentsOf(target);
  const sources = [await startNode(), (await startRing(places(2))).node(0)];
  for (const [at, source] of sources.entries()) {
    await ask(source, "FLUSHALL");
    await ask(source, "RPUSH", `list${at}`, ...ITEMS);
    await ask(source, "HSET", `hash${at}`, ...ITEMS);
    await ask(source, "BF.INSERT", `filter${at}`, "CAPACITY", 400_000, "ITEMS", ...range(3000));
    const line = await runSnapshot("import", await exported(source), "--to", to, ...PLAIN);
    expect(line).toMatch(/were new(; the file's flush was skipped)?; not verified: the target/);
    const expected = await contentsOf(connect(source.address.port));
    expect(await contentsOf(target)).toMatchObject({ ...own, ...expected });
  }
});

it("a node of 0.7.0 takes the periodic snapshots of its peer", async (context) => {
  const main = releasedMain(context, "31ed7bd0");
  const entropyPeers = `${HOST}:${(await freePorts(1))[0]}`;
  const flags = ["--listen", `${HOST}:0`, "--entropy-listen", entropyPeers, ...PLAIN];
  const { client } = connect((await startProcess({ main, flags })).port);
  const source = await startNode({ entropyPeers, entropyIntervalMs: 200 });
  await ask(source, "RPUSH", "list", ...ITEMS);
  await until(async () => (await client.llen("list")) > 0);
  expect(await client.lrange("list", 0, -1)).toEqual(ITEMS);
});

it("a member of 0.7.0 counts towards the quorum of an import", async (context) => {
  const main = releasedMain(context, "31ed7bd0");
  const to = `${HOST}:${(await freePorts(1))[0]}`;
  const cluster = await startCluster({
    places: places(2),
    flags: ["--write-consistency", "dc_quorum"],
    flagsOf: (at) => (at === 0 ? ["--entropy-listen", to, ...PLAIN] : []),
    runOf: (at) => (at === 0 ? {} : { main }),
  });
  await cluster.ready();
  const source = await startNode();
  await ask(source, "MSET", ...ITEMS);
  await ask(source, "RPUSH", "list", ...ITEMS);
  const line = await runSnapshot("import", await exported(source), "--to", to, ...PLAIN);
  expect(line).toContain("not verified");
  const digests = cluster.members.map(({ port }) => connect(port).client.call("RINGLET", "DIGEST"));
  expect(await digests[1]).toEqual(await digests[0]);
});
