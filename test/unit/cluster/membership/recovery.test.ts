// Tests RINGLET MEMBER RECOVER with whole nodes in a simulated network.
import { expect, it, vi } from "vitest";
import { places } from "../../../../src/sim/places.ts";
import {
  type RuleClient,
  RuleRing,
  type Told,
  TWO_RACKS_OF_TWO,
} from "../../ring/rules/ring-under-rule.ts";

const STORED = { disks: true, areChanging: true };
const KEYS = Array.from({ length: 40 }, (_, i) => `key:${i}`);

const keeperOf = (ring: RuleRing, index: number) => ring.node(index).served!.node.ring!.keeper;
const hostsOf = (ring: RuleRing, indexes: number[]) => indexes.map((at) => ring.node(at).host);
const idIn = (plan: string) => /--confirm (\w+)/.exec(plan)?.[1] ?? expect.fail(plan);
const pass = (ring: RuleRing, ms: number) => ring.world.until(() => false, ms);

const ask = async (ring: RuleRing, at: number, ...words: string[]) =>
  String(await ring.ask(at, "RINGLET", "MEMBER", "RECOVER", ...words));

async function filled(facts: Parameters<typeof RuleRing.whole>[0] = {}): Promise<RuleRing> {
  const ring = await RuleRing.whole({ ...STORED, ...facts });
  const client = await ring.client(0);
  for (const key of KEYS) expect(await client.ask("SET", key, key)).toBe("OK");
  await pass(ring, 1500);
  return ring;
}

async function kill(ring: RuleRing, indexes: number[]): Promise<string[]> {
  for (const index of indexes) ring.node(index).crash("process");
  await pass(ring, 1000);
  return hostsOf(ring, indexes);
}

/** Plans and starts a recovery at the first node, and returns the plan. */
async function start(ring: RuleRing, lost: string[]): Promise<string> {
  const plan = await ask(ring, 0, "LOST", ...lost);
  const reply = await ask(ring, 0, "LOST", ...lost, "CONFIRM", idIn(plan), "ACCEPT-DATA-LOSS");
  expect(reply).toMatch(/^waiting/);
  return plan;
}

async function finish(ring: RuleRing, plan: string, at = 0): Promise<void> {
  let reply = "waiting";
  for (let left = 200; left > 0 && reply.startsWith("waiting"); left--) {
    await pass(ring, 250);
    reply = await ask(ring, at, "CONFIRM", idIn(plan));
  }
  expect(reply).toMatch(/^done/);
}

async function expectServing(ring: RuleRing, at: number): Promise<void> {
  expect(await (await ring.client(at, "DC_ONE")).ask("MGET", ...KEYS)).toEqual(KEYS);
  expect(await ring.ask(at, "SET", "later", "1")).toBe("OK");
}

it("changes nothing without the right members, the right plan and the accepted loss", async () => {
  const ring = await filled();
  const [first, second, third] = hostsOf(ring, [0, 1, 2]) as [string, string, string];
  expect(await ask(ring, 0, "LOST", second)).toContain(`still connected to ${second}:8101`);
  expect(await ask(ring, 0, "LOST", first)).toContain("is itself in --lost");
  expect(await ask(ring, 0, "LOST", "nobody")).toContain('"nobody" is not a host');
  await kill(ring, [2]);
  const earlier = idIn(await ask(ring, 0, "LOST", third));
  expect(idIn(await ask(ring, 1, "LOST", `${third}:8101`))).toBe(earlier);
  await kill(ring, [1]);
  expect(await ask(ring, 0, "LOST", third)).toContain(`no answer from ${second}:8101`);
  const lost = ["LOST", second, third];
  expect(await ask(ring, 0, ...lost, "BY", "a")).toContain("one new host for each host");
  expect(await ask(ring, 0, ...lost, "BY", "a", "b")).toContain("Leave out --by");
  expect(await ask(ring, 0, ...lost, "CONFIRM", earlier, "ACCEPT-DATA-LOSS")).toContain(
    "not match",
  );
  const id = idIn(await ask(ring, 0, ...lost));
  expect(await ask(ring, 0, ...lost, "CONFIRM", id)).toContain("add --accept-data-loss");
  expect(keeperOf(ring, 0).version).toBe(0);
});

it("continues a forced recovery only after the new topology is stored", async () => {
  const ring = await RuleRing.whole(STORED);
  await pass(ring, 1500);
  const lost = await kill(ring, [1, 2]);
  const keeper = keeperOf(ring, 0);
  const asked = vi.spyOn(keeper, "ask");
  const askedWhileStoring: unknown[] = [];
  // Concurrent calls share one write, because two timers for the same time fire in any order.
  let storing: Promise<void> | undefined;
  const store = async () => {
    const before = asked.mock.calls.length;
    await new Promise<void>((done) => ring.node(0).process!.after(200, done));
    askedWhileStoring.push(...asked.mock.calls.slice(before));
    storing = undefined;
  };
  const persist = vi.spyOn(keeper, "persist").mockImplementation(() => (storing ??= store()));
  await start(ring, lost);
  expect(persist).toHaveResolved();
  expect(askedWhileStoring).toEqual([]);
});

it("removes a minority with an ordinary change", async () => {
  const ring = await filled();
  const plan = await start(ring, await kill(ring, [2]));
  expect(plan).toContain("Every majority survives");
  await finish(ring, plan, 1);
  expect(keeperOf(ring, 0).document.epoch).toBeUndefined();
  await expectServing(ring, 0);
});

it("removes one of two datacenters, and continues elsewhere after the coordinator restarts", async () => {
  const ring = await filled({ places: places({ dc1: 3, dc2: 3 }) });
  await kill(ring, [3, 4, 5]);
  const plan = await start(ring, ["dc2"]);
  expect(plan).toContain("Datacenter dc2 keeps 0 of 3 copies");
  await kill(ring, [0]);
  ring.node(0).start();
  await ring.reaches(0, 2);
  await finish(ring, plan, 1);
  for (const at of [0, 1, 2]) await expectServing(ring, at);
});

it.each([
  ["a datacenter", { dc1: 3, dc2: 3 }, [3, 4, 5]],
  ["two of five racks", { dc1: 5 }, [3, 4]],
])("keeps serving quorum requests while it removes %s", async (_, racks, indexes) => {
  const ring = await filled({ places: places(racks) });
  const lost = await kill(ring, indexes);
  const clients = [await ring.client(0), await ring.client(1), await ring.client(2)];
  // Wait until the survivors have taken over the keys of the lost executors.
  for (const client of clients) for (const key of KEYS) await client.ask("APPEND", key, "");
  const operator = await ring.client(0);
  const plan = await ask(ring, 0, "LOST", ...lost);
  const confirm = ["CONFIRM", idIn(plan), "ACCEPT-DATA-LOSS"];
  operator.send("RINGLET", "MEMBER", "RECOVER", "LOST", ...lost, ...confirm);
  const sent: [RuleClient, number, Told][] = [];
  for (const key of KEYS) {
    for (const client of clients) {
      sent.push([client, client.send("GET", key), key]);
      sent.push([client, client.send("SET", `new:${key}`, "1"), "OK"]);
      sent.push([client, client.send("APPEND", key, ""), key.length]);
    }
    await pass(ring, 3);
  }
  for (const [client, number, reply] of sent) expect(await client.reply(number)).toBe(reply);
  await finish(ring, plan);
  for (const at of [0, 1, 2]) expect(keeperOf(ring, at).document.epoch).toBe(1);
});

it("copies the ranges that survivors inherit within their racks", async () => {
  const ring = await filled({ places: TWO_RACKS_OF_TWO });
  const plan = await start(ring, await kill(ring, [1, 2]));
  expect(plan).not.toContain("no surviving replica");
  await finish(ring, plan);
  for (const at of [0, 3]) await expectServing(ring, at);
});

it("reports the keys that have no surviving replica", async () => {
  const ring = await filled({ places: TWO_RACKS_OF_TWO });
  const plan = await start(ring, await kill(ring, [1, 3]));
  expect(plan).toContain("50.0 % of the keys have no surviving replica");
  await finish(ring, plan);
  expect(await ring.ask(0, "MSET", ...KEYS.flatMap((key) => [key, key]))).toBe("OK");
});

it.each(["writing", "reading", "settling"])("ends a change that stopped in %s", async (step) => {
  const ring = await filled();
  ring.cluster.join({ ...ring.node(0).place, host: "10.0.9.1", rack: "new" });
  await ring.until(() => keeperOf(ring, 0).document.change?.step === step);
  ring.node(3).die();
  await kill(ring, [1, 2]);
  await ring.reaches(0, 0);
  const plan = await start(ring, hostsOf(ring, [1, 2, 3]));
  expect(plan).toContain(`in progress is ${step === "settling" ? "completed" : "undone"}`);
  await finish(ring, plan);
  await expectServing(ring, 0);
});

it("stops an old majority that returns with later topology versions", async () => {
  const ring = await filled();
  const heal = ring.isolate(0);
  await ring.reaches(0, 0);
  await ring.reaches(1, 1);
  const old = keeperOf(ring, 1);
  for (const version of [1, 2, 3]) {
    void old.decide({ ...old.document, version });
    await ring.until(() => keeperOf(ring, 2).version === version);
  }
  expect(await ring.ask(1, "SET", KEYS[0]!, "diverged")).toBe("OK");
  await finish(ring, await start(ring, hostsOf(ring, [1, 2])));
  heal();
  await ring.until(() => old.isOut && keeperOf(ring, 2).isOut);
  expect(await ring.ask(1, "SET", "key", "1")).toContain("it has left the cluster");
  expect(ring.node(1).served!.health!.whyNotReady()).toMatch(/^removed: /);
  await expectServing(ring, 0);
});

it("continues a Raft group with the newest surviving log, and only once", async () => {
  const ring = await filled({ places: places({ dc1: 5 }), settings: { groupVoters: 5 } });
  const groupAt = (at: number) => ring.node(at).served!.node.groups!.group();
  await ring.until(() => [0, 1, 2, 3, 4].every((at) => groupAt(at).isOnline));
  // The first node misses the entry that a new leader appends.
  await kill(ring, [0]);
  await ring.until(() => groupAt(1).isOnline);
  const { place } = keeperOf(ring, 1).document.members[
    groupAt(4).own.raft!.role === "leader" ? 3 : 4
  ]!;
  expect(await ring.ask(1, "RINGLET", "GROUP", "LEAD", place)).toBe("OK");
  await pass(ring, 500);
  const lost = await kill(ring, [2, 3, 4]);
  ring.node(0).start();
  await ring.reaches(0, 1);
  await pass(ring, 3000);
  const plan = await start(ring, lost);
  expect(plan).toContain(`It continues with the log of ${ring.node(1).host}:8101`);
  await finish(ring, plan);
  await ring.until(() => groupAt(0).isOnline);
  const { term } = groupAt(0).status!;
  await finish(ring, plan, 1);
  expect(groupAt(0).status!.term).toBe(term);
});
