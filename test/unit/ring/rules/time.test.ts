// Tests the correctness rules for clocks, expiry and deletions, on complete nodes in a simulated
// network.
import { describe, expect, it } from "vitest";
import { places } from "../../../../src/sim/places.ts";
import { keepOwnClock } from "../../../../src/sim/wrong-clocks.ts";
import { RuleRing } from "./ring-under-rule.ts";

/** The stamp of what replicaState() tells of a record: clock value and node. */
const stampOf = (held: string | undefined) => held?.match(/\d+@\d+/)?.[0];

describe("Clocks", () => {
  it("a node whose clock is too far off is refused, with the reason on both sides", async () => {
    const ring = RuleRing.begin();
    ring.node(2).jumpClock(60_000);
    await ring.reaches(0, 1);
    const says = (index: number, what: RegExp) => () => what.test(ring.log(index));
    await ring.until(says(0, /its clock is \d+ ms ahead of the clock of this node/));
    await ring.until(says(2, /clock/));
    expect(ring.log(2)).toMatch(/its clock is \d+ ms (behind|ahead of) the clock/);
    expect(await ring.ask(0, "SET", "k", "v")).toBe("OK");
    expect(await ring.ask(2, "SET", "k", "from the future")).toMatch(/^-LOADING /);
    expect(await ring.ask(1, "GET", "k")).toBe("v");
  });

  it("a node whose clock drifts from the majority stops coordinating, logs why, and resumes once corrected", async () => {
    const ring = await RuleRing.whole({ settings: { maxStampAheadMs: 2000 } });
    ring.node(2).driftClock(1.1);
    await ring.until(() =>
      /This node coordinates no requests, because its clock is wrong/.test(ring.log(2)),
    );
    expect(await ring.ask(2, "SET", "k", "v")).toMatch(
      /^-ERR Dynomite: .*the clock of this node is more than 2000 ms away from that of most others; correct it/,
    );
    expect(await ring.ask(0, "SET", "k", "v")).toBe("OK");
    ring.node(2).correctClock();
    await ring.isWhole();
    expect(await ring.ask(2, "SET", "k", "again")).toBe("OK");
  });

  it("a node that has lost its data learns the newest stamp from a majority before it coordinates", async () => {
    const ring = RuleRing.begin({ sabotage: { ring: keepOwnClock } });
    ring.node(0).jumpClock(8000);
    await ring.isWhole();
    expect(await ring.ask(0, "SET", "k", "ahead")).toBe("OK");
    ring.node(2).crash("power");
    const rejoin = ring.isolate(2);
    ring.node(2).start();
    await ring.world.advance(100);
    expect(await ring.ask(2, "SET", "k", "behind")).toMatch(
      /^-LOADING .*has reached 1 of the 3 nodes/,
    );
    // Clients that wait until a server has loaded look at this.
    const info = await ring.ask(2, "INFO", "persistence");
    expect(info).toMatch(/^loading:1\r$/m);
    expect(info).toMatch(/^loading_eta_seconds:1\r$/m);
    rejoin();
    await ring.reaches(2, 2);
    const held = await ring.agreed("k");
    expect(await ring.ask(2, "SET", "k", "later")).toBe("OK");
    expect(await ring.ask(2, "INFO", "persistence")).toMatch(/^loading:0\r$/m);
    expect(await ring.ask(0, "GET", "k")).toBe("later");
    const [before, after] = [held, await ring.agreed("k")].map((each) =>
      BigInt(stampOf(each)!.split("@")[0]!),
    );
    expect(after).toBeGreaterThan(before!);
  });
});

describe("Wrong clocks in one of two datacenters", () => {
  it.each([
    [3, 30_000],
    [1, -30_000],
  ])("with %i members each, a jump of %i ms stops only that datacenter", async (size, byMs) => {
    const ring = await RuleRing.whole({ places: places({ dc1: size, dc2: size }) });
    const wrong = ring.cluster.nodes.slice(size);
    await ring.world.advance(500);
    for (const node of wrong) node.jumpClock(byMs);
    await ring.world.advance(10_000);
    expect(await ring.ask(0, "SET", "k", "v")).toBe("OK");
    expect(await ring.ask(size, "SET", "k", "w")).toMatch(/the clock of this node has jumped/);
    for (const node of wrong) node.correctClock();
    await ring.isWhole();
    expect(await ring.ask(size, "GET", "k")).toBe("v");
  });

  it("a member that goes down does not decide the tie", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 3, dc2: 3 }) });
    await ring.world.advance(500);
    for (const index of [3, 4, 5]) ring.node(index).jumpClock(30_000);
    ring.node(2).crash("process");
    await ring.world.advance(3000);
    expect(await ring.ask(0, "SET", "k", "v")).toBe("OK");
    expect(await ring.ask(3, "SET", "k", "w")).toMatch(/the clock of this node has jumped/);
  });

  it("stamps from the future are refused until the clocks are corrected", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 2, dc2: 2 }) });
    for (const index of [2, 3]) ring.node(index).driftClock(4);
    await ring.world.advance(10_000);
    for (const index of [2, 3]) ring.node(index).driftClock(1);
    await ring.world.advance(2000);
    expect(await ring.ask(2, "SET", "k", "from the future")).toBe("OK");
    await ring.world.advance(5000);
    expect(ring.held("k").slice(0, 2)).toEqual([undefined, undefined]);
    expect(await ring.ask(0, "SET", "other", "v")).toBe("OK");
    for (const index of [2, 3]) ring.node(index).correctClock();
    expect(await ring.agreed("k")).toBeDefined();
  });
});

describe("Time to live", () => {
  it.each([
    [0, 5000],
    [0, -5000],
    [2, 5000],
  ])("is the same everywhere if the clock of member %i is off by %i ms", async (wrong, byMs) => {
    const ring = RuleRing.begin();
    ring.node(wrong).jumpClock(byMs);
    await ring.isWhole();
    await ring.world.advance(500);
    expect(ring.log(wrong)).toContain("so the node uses their time");
    for (const writer of [0, 1, 2]) {
      expect(await ring.ask(writer, "SET", "k", "v", "PX", "2000")).toBe("OK");
      await ring.world.advance(1800);
      expect(await ring.askEach("GET", "k")).toEqual(["v", "v", "v"]);
      await ring.world.advance(300);
      expect(await ring.askEach("GET", "k")).toEqual([null, null, null]);
    }
    ring.node(wrong).correctClock();
    await ring.until(() => ring.node(wrong).served!.node.ring!.clock.correctionMs === 0);
  });

  it.each([1, 8])(
    "stays right on a cut-off member whose clock is set right in %i steps",
    async (steps) => {
      const ring = RuleRing.begin();
      ring.node(2).jumpClock(-5000);
      await ring.isWhole();
      await ring.world.advance(500);
      expect(await ring.ask(0, "SET", "k", "v", "PX", "100000")).toBe("OK");
      await ring.agreed("k");
      ring.isolate(2);
      await ring.reaches(2, 0);
      const client = await ring.client(2, "DC_ONE");
      for (let step = 0; step < steps; step++) {
        ring.node(2).jumpClock(5000 / steps);
        await ring.world.advance(200);
        const [here, there] = [await client.ask("PTTL", "k"), await ring.ask(0, "PTTL", "k")];
        expect(Math.abs(Number(here) - Number(there))).toBeLessThan(200);
      }
      expect(ring.node(2).served!.node.ring!.clock.correctionMs).toBe(0);
    },
  );

  it("is converted to an absolute time once, so a key expires simultaneously even on a late replica", async () => {
    const ring = await RuleRing.whole();
    const rejoin = ring.isolate(2);
    expect(await ring.ask(0, "SET", "k", "v", "PX", "20000")).toBe("OK");
    await ring.world.advance(8000);
    rejoin();
    await ring.isWhole();
    await ring.agreed("k");
    const ends = await ring.askEach("PEXPIRETIME", "k");
    expect(new Set(ends).size).toBe(1);
    const left = Number(await ring.ask(2, "PTTL", "k"));
    expect(left).toBeGreaterThan(0);
    expect(left).toBeLessThan(12_000);
  });

  it("leaves a tombstone with the stamp of the write when it runs out", async () => {
    const ring = await RuleRing.whole();
    await ring.ask(0, "SET", "k", "v", "PX", "500");
    const written = stampOf(await ring.agreed("k"));
    await ring.world.advance(1000);
    expect(await ring.askEach("GET", "k")).toEqual([null, null, null]);
    expect(await ring.agreed("k")).toBe(`dead ${written}`);
  });
});

describe("Deletes", () => {
  it("DEL of a missing key leaves a tombstone that wins over an older write", async () => {
    const ring = await RuleRing.whole();
    const rejoin = ring.isolate(2);
    await ring.reaches(2, 0);
    await ring.reaches(0, 1);
    expect(await (await ring.client(2, "DC_ONE")).ask("SET", "k", "older")).toBe("OK");
    await ring.world.advance(10);
    expect(await ring.ask(0, "DEL", "k")).toBe(0);
    rejoin();
    await ring.isWhole();
    expect(await ring.agreed("k")).toMatch(/^dead /);
    expect(await ring.askEach("GET", "k")).toEqual([null, null, null]);
  });

  it.each(["FLUSHALL", "FLUSHDB"])(
    "%s sets a floor that deletes all older writes, even on a replica that was partitioned",
    async (flush) => {
      const ring = await RuleRing.whole();
      await ring.ask(0, "MSET", "a", "1", "b", "2");
      await ring.agreed("a");
      const rejoin = ring.isolate(2);
      await ring.reaches(2, 0);
      await ring.reaches(0, 1);
      expect(await (await ring.client(2, "DC_ONE")).ask("SET", "c", "3")).toBe("OK");
      await ring.world.advance(10);
      expect(await ring.ask(0, flush)).toBe("OK");
      expect(await ring.ask(1, "SET", "b", "after")).toBe("OK");
      rejoin();
      await ring.isWhole();
      await ring.agreed("b");
      await ring.until(() => ring.held("c").every((held) => held === undefined));
      expect(await ring.askEach("MGET", "a", "b", "c")).toEqual(
        Array(3).fill([null, "after", null]),
      );
    },
  );
});
