// Repeats a sample of the simulated splits with real processes: clients run while members are killed
// at different steps of a split, and their history must be linearizable.
import { expect, it } from "vitest";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { History } from "../strict/history.ts";
import { asClusterClient, leaderOf, slotOf } from "./sharded-cluster.ts";
import { addSpares, atRest, shardCommand, shardsAt, startOneShard } from "./splitting.ts";

const KEYS = Array.from({ length: 20_000 }, (_, index) => `key:${index}`);

async function restart(members: readonly ClusterMember[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  await Promise.all(members.map((member) => member.start()));
}

const begin = async (member: ClusterMember) =>
  expect(await member.send(["RINGLET", "SHARD", "SPLIT", "0"])).toEqual(["+OK\r\n"]);

it("a split under load is linearizable while members are killed, and can be cancelled", async () => {
  const cluster = await addSpares(await startOneShard(3));
  const { members } = cluster;
  const [asked, spares] = [members[3]!, members.slice(3)];
  const fill = KEYS.map((key) => ["SET", key, key]);
  await asClusterClient(await leaderOf(cluster, KEYS[0]!), ...fill);
  // The last member is paused for a while, and a client would wait there.
  const history = new History(members.slice(0, -1).map(({ port }) => port));
  const clients = history.run(6);
  const goOn = () => {
    const before = history.answered;
    return until(() => history.answered > before + 50);
  };
  try {
    // A paused member keeps the split from being decided.
    spares[2]!.pause();
    await begin(asked);
    await spares[1]!.logs("This member copies a shard");
    const [recovery] = await spares[1]!.send(["RINGLET", "GROUP", "RECOVER", "strict"]);
    expect(recovery).toContain("only copying the shard");
    const busy = await shardCommand(asked, "split", "0");
    expect(busy.output).toContain("shard 0 is being split");
    expect((await shardCommand(asked, "cancel")).output).toContain("The split is cancelled.");
    await spares[1]!.logs("has discarded its copy");
    await restart([spares[2]!]);
    await cluster.ready();
    await goOn();

    spares[2]!.pause();
    await begin(asked);
    await spares[1]!.logs(/(This member copies a shard.*){2}/s);
    await restart([await leaderOf(cluster, "counter"), spares[1]!]);
    await goOn();
    await restart([spares[2]!]);
    // All members die as soon as one of them knows that the slots have moved.
    await until(async () => (await shardsAt(asked)).all.length === 2);
    await restart(members);
    await cluster.ready();
    await goOn();
    await restart([await leaderOf(cluster, "lock")]);
    await cluster.ready();
    await goOn();
  } finally {
    history.end();
  }
  await clients;

  const sides = new Set([...history.operations.keys()].map((key) => slotOf(key) >= 8192));
  expect(sides.size).toBe(2);
  expect(history.violations()).toEqual([]);
  await atRest(asked);
  for (const isHigh of [false, true]) {
    const own = KEYS.filter((key) => slotOf(key) >= 8192 === isHigh);
    const leader = await leaderOf(cluster, own[0]!);
    const replies = await asClusterClient(leader, ...own.map((key) => ["GET", key]));
    expect(replies).toEqual(own.map((key) => `$${key.length}\r\n${key}\r\n`));
  }
}, 180_000);
