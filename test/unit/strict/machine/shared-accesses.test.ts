/** Tests that every member learns of the reads that the others serve. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { startCaching } from "../../../sim/strict/cache-use.ts";
import { Cluster, type ClusterOptions, proposalOf, type Seat } from "../cluster-under-test.ts";

type Policy = SettingValues["maxMemoryPolicy"];

async function start(maxMemoryPolicy: Policy, options: ClusterOptions = {}) {
  const traffic = { packets: 0, bytes: new Map<string, number>() };
  const cluster = await Cluster.start({
    ...options,
    settings: { maxMemoryPolicy, groupHeartbeatMs: 200, groupElectionMs: 1000 },
    attach: (parts, seat) => {
      const { links } = parts;
      const send = links.send.bind(links);
      links.send = (to, channel, packet) => {
        if (channel.endsWith("accesses")) {
          traffic.packets++;
          traffic.bytes.set(to, (traffic.bytes.get(to) ?? 0) + packet.length);
        }
        send(to, channel, packet);
      };
      startCaching(parts, seat);
    },
  });
  const write = async (keys: readonly string[]) => {
    const words = ["MSET", ...keys.flatMap((key) => [key, "1"])];
    expect(await cluster.send(cluster.leader, proposalOf(words))()).toBe("+OK");
    await cluster.advance(10_000);
  };
  const everywhere = (...words: string[]) =>
    cluster.running.map((seat) => Number(seat.holds(...words).slice(1)));
  const areRecent = (key: string) => everywhere("OBJECT", "IDLETIME", key).map((idle) => idle < 2);
  return { cluster, traffic, write, everywhere, areRecent };
}

const names = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
const readAll = (seat: Seat, keys: readonly string[]) =>
  seat.machine.read(proposalOf(["TOUCH", ...keys], true), () => {});
/** The members' clocks may be in different seconds. */
const spread = (values: readonly number[]) => Math.max(...values) - Math.min(...values);
const ALL = [true, true, true];

it("reads count on all members without an entry, and an idle cluster sends nothing", async () => {
  const { cluster, traffic, write, areRecent } = await start("allkeys-lru");
  await write(["plain", "host", "read-only", "logged", "script", "idle", "untouched"]);
  const [follower] = cluster.followers;
  const { index } = cluster.leader.machine;
  follower!.holds("GET", "plain");
  follower!.holds("LCS", "host", "missing");
  follower!.holds("EVAL_RO", "return redis.call('GET', 'read-only')", 0);
  follower!.machine.read({ ...proposalOf(["GET", "untouched"], true), noTouch: true }, () => {});
  await cluster.advance(300);
  expect(cluster.leader.machine.index).toBe(index);
  for (const key of ["plain", "host", "read-only"]) expect(areRecent(key), key).toEqual(ALL);
  await cluster.send(follower!, { ...proposalOf(["GET", "logged"], true), reads: "logged" })();
  await cluster.run(follower!, "EVAL", "return redis.call('GET', 'script')", 0);
  await cluster.advance(300);
  for (const key of ["logged", "script"]) expect(areRecent(key), key).toEqual(ALL);
  for (const key of ["idle", "untouched"]) expect(areRecent(key), key).not.toContain(true);
  const { packets } = traffic;
  await cluster.advance(5000);
  await cluster.run(follower!, "GETEX", "idle", "PERSIST");
  await cluster.advance(5000);
  expect(traffic.packets).toBe(packets);
});

it("the members' reads add up in the LFU counter, which decays while nothing is written", async () => {
  const { cluster, write, everywhere } = await start("allkeys-lfu");
  await write(["shared", "single"]);
  for (let round = 0; round < 30; round++) {
    readAll(cluster.seats[round % 3]!, Array(300).fill("shared"));
    if (round % 3 === 0) readAll(cluster.seats[0]!, Array(300).fill("single"));
    await cluster.advance(200);
  }
  const [shared, single] = ["shared", "single"].map((key) => everywhere("OBJECT", "FREQ", key));
  expect(new Set(shared).size).toBe(1);
  // 9,000 reads give a counter of about 47, and 3,000 of about 30.
  expect(shared![0]).toBeGreaterThan(38);
  expect(single![2]).toBeGreaterThan(22);
  await cluster.advance(60_000);
  expect(everywhere("OBJECT", "FREQ", "shared")).toEqual(shared!.map((counter) => counter - 1));
});

it.each([
  ["without such a policy", "allkeys-random", []],
  ["before the log version", "allkeys-lru", [LOG_VERSION.sharedAccesses - 1]],
] as const)("sends nothing %s", async (_, policy, versions) => {
  const { cluster, traffic, write, areRecent } = await start(policy, { versions });
  await write(["key"]);
  cluster.seats[0]!.holds("GET", "key");
  await cluster.advance(300);
  expect([traffic.packets, ...areRecent("key")]).toEqual([0, true, false, false]);
});

it.each([
  ["has restarted", { durable: true }, 0],
  ["has copied the state", { maxLogBytes: 8192 }, 1],
])("a member that %s gets the idle times of all keys", async (_, options, states) => {
  const { cluster, write, everywhere } = await start("allkeys-lru", options);
  const keys = names(states === 0 ? 10 : 70_000);
  const returning = cluster.followers[0]!;
  await write(keys);
  const read = keys.filter((_, at) => at % 2 === 0);
  readAll(cluster.leader, read);
  await cluster.advance(10_000);
  await write(["later"]);
  returning.node.crash();
  returning.node.start();
  await cluster.ready();
  await cluster.advance(2000);
  expect(returning.member.takenStates).toBe(states);
  for (const key of keys.slice(0, 40)) {
    expect(spread(everywhere("OBJECT", "IDLETIME", key)), key).toBeLessThan(2);
  }
  const idle = (key: string) => everywhere("OBJECT", "IDLETIME", key)[0]!;
  expect(idle("k1") - idle("k0")).toBeGreaterThan(8);
});

it("limits a report, and the reports to a member that does not confirm them", async () => {
  const { cluster, traffic, write, everywhere } = await start("allkeys-lru");
  const keys = names(70_000);
  await write([...keys, "last"]);
  const { leader } = cluster;
  const [slow, other] = cluster.followers;
  const sentTo = ({ node }: Seat) => traffic.bytes.get(node.name)! / 2 ** 19;
  slow!.node.process!.pause();
  traffic.bytes.clear();
  for (let round = 0; round < 6; round++) {
    readAll(leader, round === 5 ? ["last", ...keys] : keys);
    await cluster.advance(1000);
  }
  expect([sentTo(slow!), sentTo(other!)].map((lists) => lists.toFixed(2))).toEqual([
    "4.00",
    "6.00",
  ]);
  slow!.node.process!.resume();
  await cluster.advance(3000);
  expect(spread(everywhere("OBJECT", "IDLETIME", "last"))).toBeLessThan(2);
});
