// SENTINEL names another master only together with +switch-master, which clients such as Jedis
// need.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { pinLeader } from "../strict/pin-leader.ts";
import { startInProcess } from "./in-process.ts";

async function masterAt(member: ClusterMember): Promise<number> {
  const [reply] = await member.send(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "jobs"]);
  return Number(reply!.split("\r\n").at(-2));
}

/** Returns a list that collects the switches of the master "jobs". */
async function switchesAt({ port }: ClusterMember): Promise<string[]> {
  const messages: string[] = [];
  const client = new Redis({ host: "127.0.0.1", port }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  client.on("message", (_, message) => message.startsWith("jobs ") && messages.push(message));
  await client.subscribe("+switch-master");
  return messages;
}

it.each([
  ["killed", (leader: ClusterMember) => leader.kill(), []],
  ["terminated", (leader: ClusterMember) => leader.stop(), []],
  [
    "paused, and the election outlasts the link timeout",
    (leader: ClusterMember) => leader.pause(),
    ["--group-election", "2500", "--link-timeout-ms", "1200"],
  ],
])("followers publish +switch-master when the leader is %s", async (_, stop, flags) => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: ["--strict", "all", ...flags],
  });
  await cluster.ready();
  const leader = await pinLeader(cluster, 0);
  const heard = await Promise.all(cluster.members.map(switchesAt));
  const old = leader.port;
  await until(async () =>
    (await Promise.all(cluster.members.map(masterAt))).every((p) => p === old),
  );
  await stop(leader);
  await Promise.all(
    cluster.members.map(async (member, index) => {
      if (member.port === old) return;
      let next = old;
      await until(async () => {
        next = await masterAt(member);
        return next !== old;
      });
      // The first other address is that of the elected leader, and not a stand-in.
      const expected = `jobs 127.0.0.1 ${old} 127.0.0.1 ${next}`;
      await until(
        () => heard[index]!.includes(expected),
        () => `expected ${expected}, heard ${heard[index]}`,
      );
    }),
  );
});

it("ring members offer themselves in place of a dead member, unless they are a minority", async () => {
  const cluster = await startInProcess({ places: places(3), processes: [1, 2] });
  await cluster.ready();
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const described = async () => (await first.send(["SENTINEL", "SENTINELS", "jobs"]))[0]!;
  await until(async () => (await described()).split("\r\nsentinel\r\n").length === 3);
  expect(await masterAt(first)).toBe(first.port);
  const heard = await switchesAt(first);
  await third.kill();
  await until(() => heard.length !== 0);
  await second.kill();
  await until(async () => (await described()).split("s_down").length === 3);
  await first.send(["PUBLISH", "+switch-master", "jobs end"]);
  await until(() => heard.includes("jobs end"));
  expect(heard).toEqual([`jobs 127.0.0.1 ${third.port} 127.0.0.1 ${first.port}`, "jobs end"]);
});
