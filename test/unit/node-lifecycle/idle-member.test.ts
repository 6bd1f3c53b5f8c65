// An idle member omits most periodic checks, and its store is not swept until a key expires. The
// tests count checks and sweeps in virtual time.
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { FRAME, FRAME_AT } from "../../../src/base/layouts/frames.ts";
import { LATEST_LOG_VERSION } from "../../../src/base/log-version.ts";
import { Status } from "../../../src/ring/sessions/status.ts";
import { limitToContainer } from "../../../src/runtime/node/server-container.ts";
import { type EmbeddedStore, TICK_SLOTS } from "../../../src/store/embedded-store.ts";
import { IdleWork } from "../../../src/store/idle-work.ts";
import { SweepStatistics } from "../../../src/store/sweep-statistics.ts";
import { strictRing } from "../cluster/membership/strict-ring.ts";
import { leadersFirst, RawClient } from "../doors/watch/watched-cluster.ts";
import { RuleRing } from "../ring/rules/ring-under-rule.ts";
import { THREE } from "../ring/simulated-ring.ts";
import { Member } from "../strict/machine-under-test.ts";

const HOUR_MS = "3600000";

function countSweeps() {
  const measure = vi.spyOn(SweepStatistics.prototype, "measure");
  onTestFinished(() => measure.mockRestore());
  return () => measure.mock.calls.splice(0).length;
}

const expiredIn = (store: EmbeddedStore) =>
  store.counter("expired") + store.counter("expiredFields");

/** Commands that make one key or field expire in 3 s. They run while the store is resting. */
const WRITES = [
  "SET new v PX 3000",
  "SET string w PX 3000",
  "PEXPIRE string 3000",
  "GETEX string PX 3000",
  "PEXPIRE hash 3000",
  "HPEXPIRE hash 3000 FIELDS 1 a",
  "HPEXPIRE hash 3000 FIELDS 1 b",
];
const PREPARATION = [
  `SET string v PX ${HOUR_MS}`,
  "HSET hash a 1 b 2 c 3",
  `HPEXPIRE hash ${HOUR_MS} FIELDS 1 a`,
];

describe("the store of an idle member", () => {
  test("rests in a ring, and expires what any member has written on time", async () => {
    const ring = await RuleRing.whole();
    const client = await ring.client(0);
    const stores = ring.cluster.nodes.map(({ served }) => served!.node.store);
    const sweeps = countSweeps();
    for (const write of WRITES) {
      for (const line of ["DEL hash", ...PREPARATION]) await client.ask(...line.split(" "));
      await ring.world.advance(500);
      expect(sweeps()).toBeGreaterThan(0);
      await ring.world.advance(1000);
      expect([write, sweeps()]).toEqual([write, 0]);
      const before = stores.map(expiredIn);
      const expired = () => stores.map((store, at) => expiredIn(store) - before[at]!);
      await client.ask(...write.split(" "));
      await ring.world.advance(2900);
      expect([write, expired()]).toEqual([write, [0, 0, 0]]);
      expect(sweeps()).toBeLessThanOrEqual(3 * 3);
      await ring.world.advance(250);
      expect([write, expired()]).toEqual([write, [1, 1, 1]]);
    }
  });

  /** A strict member whose log advances by 100 ms per round of maintenance. */
  function openStrict() {
    const member = new Member().begin();
    let now = 1000;
    member.timeOf = () => now;
    member.switchTo(LATEST_LOG_VERSION);
    const store = member.machine.store!;
    store.sweeps = new SweepStatistics(() => now);
    const advance = (ms: number) => {
      for (const end = now + ms; now < end; member.machine.runMaintenance()) {
        now += 100;
        member.run("PING");
      }
    };
    return { member, store, advance, sweeps: countSweeps() };
  }

  test.each(WRITES)("rests in a strict database, and expires on time after %s", (write) => {
    const { member, store, advance, sweeps } = openStrict();
    member.run(...PREPARATION);
    advance(500);
    expect(sweeps()).toBeGreaterThan(0);
    advance(10_000);
    expect(sweeps()).toBe(0);
    member.run(write);
    advance(2900);
    expect(expiredIn(store)).toBe(0);
    advance(100);
    expect(expiredIn(store)).toBe(1);
  });

  test.each(WRITES)("sweeps slowly while all expiries are distant, until %s", (write) => {
    const { member, store, advance } = openStrict();
    const sweep = vi.spyOn(store.sweeps!, "measure");
    const slotsAfter = (...commands: string[]) => {
      member.run(...commands);
      advance(100);
      return sweep.mock.lastCall![1];
    };
    const distant = PREPARATION.slice(0, 2);
    expect(slotsAfter(...distant)).toBe(TICK_SLOTS / 8);
    expect(slotsAfter(write)).toBe(TICK_SLOTS);
    advance(4000);
    expect(slotsAfter("DEL hash", ...distant)).toBe(TICK_SLOTS / 8);
  });

  test("is swept slowly on a standalone node only while the node is in use", () => {
    const { member, store } = openStrict();
    member.run(...Array.from({ length: 10_000 }, (_, key) => `SET ${key} v PX ${HOUR_MS}`));
    const work = new IdleWork(store, () => {});
    const tick = vi.spyOn(store, "tick");
    for (let round = 0; round < 2; round++) {
      work.tick(store.now, true);
      work.idleMs(true);
    }
    const [used, unused] = tick.mock.calls.map(([, slots]) => slots);
    expect(used).toBe(TICK_SLOTS / 8);
    expect(unused).toBeGreaterThan(used!);
  });

  test("finds the keys that are written while a sweep takes several rounds", () => {
    const { member, store, advance, sweeps } = openStrict();
    member.run(...Array.from({ length: 60_000 }, (_, key) => `SET ${key} v PX ${HOUR_MS}`));
    for (let key = 0; key < 12; key++) {
      advance(100 * (key % 3));
      member.run(`SET other${key} v PX ${HOUR_MS}`);
      advance(100);
      member.run(`PEXPIRE ${key} 2000`);
      advance(1000);
      sweeps();
      advance(900);
      expect([sweeps(), expiredIn(store)]).toEqual([0, key]);
      advance(400);
      expect(expiredIn(store)).toBe(key + 1);
    }
  });
});

describe("the periodic checks of an idle member", () => {
  test("run twice a second, and on every tick after any event", async () => {
    const ring = await RuleRing.whole({ settings: { strictDatabases: "1" } });
    const { node, dispatcher } = ring.node(0).served!;
    const [near, far, strict] = [await ring.client(0), await ring.client(1), await ring.client(1)];
    await strict.ask("SELECT", "1");
    const spies = [vi.spyOn(node.ring!.keeper, "tick"), vi.spyOn(dispatcher, "tick")];
    const ticks = vi.spyOn(node, "tick");
    const checksIn = async (ms: number) => {
      for (const spy of [...spies, ticks]) spy.mockClear();
      await ring.world.advance(ms);
      // Each simulated timer is up to 1 ms late, so the last tick may fall just after the interval.
      if (ticks.mock.calls.length < ms / 100) await ring.world.advance(ms / 100);
      return spies.map(({ mock }) => mock.calls.length);
    };
    const events = {
      "a local command": () => near.ask("PING"),
      "a replicated write": () => far.ask("SET", "key", "value"),
      "a strict write": () => strict.ask("SET", "key", "value"),
      "a setting": () => node.settings.set("memberProbeMs", 900),
      "a crash": () => ring.node(2).end(),
    };
    await ring.world.advance(8000);
    for (const [name, cause] of Object.entries(events)) {
      await ring.world.advance(2000);
      expect([name, await checksIn(1000)]).toEqual([name, [2, 2]]);
      await cause();
      await ring.world.advance(10);
      expect([name, await checksIn(500)]).toEqual([name, [5, 5]]);
    }
    await ring.world.advance(5000);
    expect(await checksIn(500)).toEqual([5, 5]);
  });
});

describe("a member of a quiet strict cluster", () => {
  async function quietCluster(strictDatabases = "all") {
    const ring = await strictRing(THREE, { strictDatabases });
    await ring.settle(6000);
    const [leader] = leadersFirst(ring);
    const served = leader!.served!;
    /** Runs exactly this many ticks of the member. */
    const runTicks = async (count: number) => {
      const ticks = vi.spyOn(served.node, "tick");
      while (ticks.mock.calls.length < count) await ring.settle(10);
      ticks.mockRestore();
    };
    return { ring, leader: leader!, served, runTicks };
  }

  test("omits the checks of the ring, but not those of clients, while its own client writes", async () => {
    const { ring, leader, served, runTicks } = await quietCluster();
    const client = await RawClient.connect(ring, leader);
    client.send("SET key value");
    await runTicks(30);
    client.send("SET key value");
    await ring.until(() => client.text === "+OK\r\n+OK\r\n");
    const spies = [vi.spyOn(served.node.ring!.keeper, "tick"), vi.spyOn(served.dispatcher, "tick")];
    await runTicks(10);
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([2, 10]);
  });

  test.each([
    ["all", false],
    ["1", true],
  ])("with --strict %s, compares the indexes of the ring: %s", async (databases, compares) => {
    const { served, runTicks } = await quietCluster(databases);
    const compare = vi.spyOn(served.dispatcher.ring!.search!.catalog.replicated, "compare");
    await runTicks(40);
    expect(compare.mock.calls.length > 0).toBe(compares);
  });

  test("omits a periodic STATUS frame only if the ring rests and it has just sent the same state", async () => {
    const { ring, served, runTicks } = await quietCluster();
    const periodic = vi.spyOn(Status.prototype, "sayPeriodically");
    const announced = vi.spyOn(Status.prototype, "sayToAll");
    onTestFinished(() => void vi.restoreAllMocks());
    const { node } = served;
    node.ring!.announceUsers(0);
    const status = announced.mock.contexts[0] as Status;
    const send = vi.spyOn(node.ring!.peers[0]!.session!, "send");
    const framesOfNextPeriod = async () => {
      periodic.mockClear();
      send.mockClear();
      while (!periodic.mock.contexts.includes(status)) await ring.settle(10);
      return send.mock.calls.filter(([frame]) => frame[FRAME_AT.type] === FRAME.status).length;
    };
    await runTicks(40);
    await framesOfNextPeriod();
    expect(await framesOfNextPeriod()).toBe(1);
    status.sayToAll();
    expect(await framesOfNextPeriod()).toBe(0);
    expect(await framesOfNextPeriod()).toBe(1);
    status.sayToAll();
    status.noteDropped(node.ring!.peers[1]!.member.index);
    expect(await framesOfNextPeriod()).toBe(1);
    status.sayToAll();
    node.ring!.rest.interrupt();
    expect(await framesOfNextPeriod()).toBe(1);
  });

  test("sizes its data twice a second, and in the tick in which its container is resized", async () => {
    const { served, runTicks } = await quietCluster();
    const { settings } = served.node;
    let limitBytes = 2 ** 32;
    const measure = vi.fn(() => ({ limitBytes, usedBytes: 2 ** 26, lowestBytes: limitBytes }));
    limitToContainer(served, {}, 1, measure);
    const sized = vi.spyOn(settings, "limitToContainer");
    await runTicks(40);
    for (const spy of [sized, measure]) spy.mockClear();
    await runTicks(10);
    expect([sized.mock.calls.length, measure.mock.calls.length]).toEqual([2, 10]);
    // The tick after a full one omits the checks.
    while (served.node.ring!.rest.isOnForRing) await runTicks(1);
    const before = settings.memoryLimitBytes;
    limitBytes /= 2;
    await runTicks(1);
    expect(settings.memoryLimitBytes).toBeLessThan(before);
  });
});
