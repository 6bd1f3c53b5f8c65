// Compares search results with brute force on a ring of processes that join, fail and restart.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { type Send, Workload } from "../../unit/ring/search/workload.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { type ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { MixedMember, restartHere, startInProcess } from "./in-process.ts";

const HOST = "127.0.0.1";
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

const via =
  (member: ClusterMember): Send =>
  async (command) =>
    decodeReply((await member.send(command))[0]!);

async function joinFirstRack(seed: ClusterMember, data: readonly string[]): Promise<ClusterMember> {
  const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
  const flags = [
    ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
    ...["--rack", "r1", "--dyn-listen", `${HOST}:${peers}`, "--join", `${HOST}:${seed.peerPort}`],
    ...data,
  ];
  return new MixedMember(clients, peers, { flags }, true);
}

it("search results stay exact while members join, are paused, are killed and restart", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-ring-search-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const dataOf = (index: number) => ["--data", join(folder, String(index))];
  const cluster = await startInProcess({
    places: places(3),
    processes: [0, 1, 2],
    flags: QUORUM,
    flagsOf: dataOf,
  });
  await cluster.ready();
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const workload = new Workload("processes", breadth(3, 1));
  await workload.createIndex(via(first));
  await workload.write(via(second), 100);

  const fourth = await joinFirstRack(second, dataOf(3));
  const members = [...cluster.members, fourth];
  await fourth.start();
  await until(async () => {
    await workload.write(via(second), 3);
    await workload.check(via(first));
    await sleep(breadth(200, 0));
    return String(await via(first)(["RINGLET", "MEMBER", "STATUS"])).includes("no change");
  });
  await fourth.ready();
  await workload.check(via(fourth));

  fourth.pause();
  await workload.check(via(first));
  await fourth.kill();
  await workload.write(via(third), 30);
  await workload.check(via(first));
  await fourth.start();
  await workload.check(via(fourth), true);
  await workload.check(via(first));

  expect(await via(third)(["FT.ALIASADD", "shop", "products"])).toBe("OK");
  await Promise.all(members.map((member) => member.kill()));
  await restartHere(...members);
  await cluster.ready();
  await fourth.ready();
  for (const member of members) await workload.check(via(member));
  expect(await via(fourth)(["FT.TAGVALS", "shop", "tags"])).toEqual([
    "dark blue",
    "green",
    "red",
    "rose",
  ]);
}, 120_000);
