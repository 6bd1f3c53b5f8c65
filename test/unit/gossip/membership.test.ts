/**
 * Tests membership in virtual time. Updates reach all members, dead members are detected, and live
 * ones are not declared dead.
 */
import { describe, expect, it } from "vitest";
import { Draw } from "../../../src/gossip/draw.ts";
import { FailureDetector, type Health } from "../../../src/gossip/failure-detector.ts";
import {
  type HealthChange,
  MemberWorld,
  type MemberWorldOptions,
} from "../../../src/sim/member-world.ts";

const SEEDS = ["a", "b", "c", "d", "e"];

/** A world that has run for a while, and all that its members have found since. */
function worldOf(options: MemberWorldOptions) {
  const found: HealthChange[] = [];
  const world = new MemberWorld({ ...options, onHealth: (change) => found.push(change) });
  world.run(5000);
  found.length = 0;
  return { world, found };
}

function healthOf(world: MemberWorld, by: number, of: number): Health | undefined {
  const { membership } = world.members[by]!;
  return membership.find(world.members[of]!.id, world.moment)?.health;
}

const isAgreed = (world: MemberWorld): boolean =>
  new Set(world.members.filter((one) => one.isAlive).map((one) => one.membership.table.hash))
    .size === 1;

describe("the records of members", () => {
  it.each([2, 3, 5, 8, 40])(
    "reach all %i members that initially know only the first member",
    (n) => {
      for (const seed of SEEDS.slice(0, n > 10 ? 1 : 5)) {
        const { world } = worldOf({ seed, members: n, acquainted: false });
        for (const { membership } of world.members) expect(membership.table.size).toBe(n);
        expect(isAgreed(world)).toBe(true);
      }
    },
  );

  it.each(["sqrt", "unbounded", 1] as const)(
    "reach all members with a fan-out of %s despite message loss",
    (fanout) => {
      for (const seed of SEEDS) {
        const { world } = worldOf({ seed, members: 20, loss: 0.2, fanout });
        world.let(3, ({ table }, { wallMs }) => table.say({ epoch: "another" }, wallMs));
        expect(isAgreed(world)).toBe(false);
        expect(world.run(5000, () => isAgreed(world))).toBe(true);
      }
    },
  );

  it("cost the same traffic per node in a large idle cluster as in a small one", () => {
    const perNode = [8, 64].map((members) => {
      const { world } = worldOf({ seed: "rest", members });
      const sent = () => world.members.reduce((sum, { sentBytes }) => sum + sentBytes, 0) / members;
      const before = sent();
      world.run(10_000);
      return sent() - before;
    });
    expect(perNode[1]! / perNode[0]!).toBeGreaterThan(0.95);
    expect(perNode[1]! / perNode[0]!).toBeLessThan(1.05);
  });

  it("spread the new address of a restarted member that knows only one peer", () => {
    const { world } = worldOf({ seed: "moved", members: 6 });
    world.crash(4);
    world.run(10_000);
    const addresses = [{ host: "10.9.9.9", port: 1 }];
    world.restart(4, 2, { addresses });
    expect(world.run(3000, () => isAgreed(world))).toBe(true);
    const { id } = world.members[4]!;
    for (const { membership } of world.members) {
      expect(membership.table.get(id)).toMatchObject({ addresses, incarnation: 2 });
    }
  });
});

describe("a member that dies", () => {
  it.each([2, 3, 8])("is detected by all other members in a cluster of %i", (members) => {
    for (const seed of SEEDS) {
      const { world, found } = worldOf({ seed, members });
      world.crash(1);
      world.run(10_000);
      const dead = found.filter(({ health }) => health === "dead");
      expect(dead.map(({ of }) => of)).toEqual(Array.from({ length: members - 1 }, () => 1));
    }
  });

  it("is detected even if it was only briefly in the cluster", () => {
    const world = new MemberWorld({ seed: "once", members: 4, acquainted: false });
    world.run(300);
    world.crash(3);
    world.run(10_000);
    expect([0, 1, 2].map((by) => healthOf(world, by, 3))).toEqual(["dead", "dead", "dead"]);
  });

  it("is detected even if most members die together", () => {
    const { world } = worldOf({ seed: "most", members: 8 });
    for (const index of [1, 2, 3, 4, 5]) world.crash(index);
    world.run(30_000);
    for (const by of [0, 6, 7]) {
      expect([1, 2, 3, 4, 5].map((of) => healthOf(world, by, of))).toEqual(Array(5).fill("dead"));
    }
    expect([healthOf(world, 0, 6), healthOf(world, 6, 7)]).toEqual(["alive", "alive"]);
  });

  it("is seen as alive by all members after it restarts", () => {
    const { world } = worldOf({ seed: "back", members: 5 });
    world.crash(2);
    world.run(60_000);
    world.restart(2, 0);
    world.run(3000);
    expect([0, 1, 3, 4].map((by) => healthOf(world, by, 2))).toEqual(Array(4).fill("alive"));
  });
});

describe("a live member", () => {
  it("is not declared dead after a pause of two seconds", () => {
    for (const seed of SEEDS) {
      const { world, found } = worldOf({ seed, members: 8, loss: 0.01 });
      world.pause(5, 2000);
      world.run(10_000);
      expect(found.filter(({ health }) => health === "suspect").length).toBeGreaterThan(0);
      expect(found.filter(({ health }) => health === "dead")).toEqual([]);
    }
  });

  it("is not suspected if only one other member cannot reach it", () => {
    const { world, found } = worldOf({ seed: "one way", members: 6 });
    world.cut(1, 2);
    world.cut(2, 1);
    world.run(60_000);
    expect(found).toEqual([]);
  });

  it("is seen as alive again, with a higher incarnation, after a long pause", () => {
    const { world, found } = worldOf({ seed: "long", members: 5 });
    world.pause(3, 30_000);
    world.run(29_000);
    expect(found.filter(({ health }) => health === "dead")).toHaveLength(4);
    world.run(5000);
    expect([0, 1, 2, 4].map((by) => healthOf(world, by, 3))).toEqual(Array(4).fill("alive"));
    expect(world.members[3]!.membership.table.self.incarnation).toBeGreaterThan(1);
    // Nobody else is to blame for what it has not heard.
    expect(found.filter(({ by }) => by === 3)).toEqual([]);
  });

  it("is seen as alive across a partition after the partition heals", () => {
    const { world } = worldOf({ seed: "halves", members: 6 });
    const halves = [0, 1, 2].flatMap((one) => [3, 4, 5].map((other) => [one, other] as const));
    for (const [one, other] of halves) {
      world.cut(one, other);
      world.cut(other, one);
    }
    world.run(30_000);
    expect(healthOf(world, 0, 4)).toBe("dead");
    for (const [one, other] of halves) {
      world.cut(one, other, false);
      world.cut(other, one, false);
    }
    world.run(10_000);
    for (const [one, other] of halves) expect(healthOf(world, one, other)).toBe("alive");
  });
});

describe("the failure detector", () => {
  it("reports a member that announced its departure as left, not dead", () => {
    const { world, found } = worldOf({ seed: "left", members: 4 });
    world.let(1, ({ table }, { wallMs }) => table.say({ state: "left" }, wallMs));
    world.run(500);
    world.crash(1);
    world.run(20_000);
    expect(found.map(({ of, health }) => [of, health])).toEqual(Array(3).fill([1, "left"]));
    world.restart(1, 2);
    world.run(2000);
    expect(healthOf(world, 0, 1)).toBe("alive");
  });

  it("stays sensitive to a crash after a member's long outage", () => {
    const { world } = worldOf({ seed: "phi", members: 3 });
    const phi = () => world.members[0]!.membership.find(world.members[1]!.id, world.moment)!.phi;
    world.pause(1, 600_000);
    world.run(590_000);
    expect(phi()).toBeGreaterThan(100);
    world.run(20_000);
    world.crash(1);
    world.run(10_000);
    expect(phi()).toBeGreaterThan(3);
  });
});

describe("an idle cluster", () => {
  it("compares hashes once a second, and five times a second after a change", () => {
    const { world } = worldOf({ seed: "calm", members: 3 });
    const sent = () => world.members.reduce((sum, { sentMessages }) => sum + sentMessages, 0);
    const perMemberAndSecond = () => {
      const before = sent();
      world.run(4000);
      return Math.round((sent() - before) / 3 / 4);
    };
    world.run(5000);
    // Four pings and their four replies, and one hash for each of two peers per round.
    expect(perMemberAndSecond()).toBe(8 + 2);
    world.let(0, ({ table }, { wallMs }) => table.say({ epoch: "another" }, wallMs));
    world.run(200);
    expect(perMemberAndSecond()).toBe(8 + 2 * 5);
  });

  /** Watches a member that sends other traffic until `lastAt`, and never answers a ping. */
  function watch(periodMs: number, lastAt: number) {
    const pingedAt: number[] = [];
    const foundAt: Partial<Record<Health, number>> = {};
    let now = 0;
    const detector = new FailureDetector(
      {
        self: "a",
        draw: new Draw(1),
        periodMs: () => periodMs,
        fanout: () => "unbounded",
        nameOf: (id) => id,
        send: (_, { kind }) => kind === "ping" && pingedAt.push(now),
        reaches: () => true,
        accused: () => false,
        changed: (_, health) => {
          foundAt[health] = now;
        },
      },
      now,
    );
    detector.recorded({ id: "b", state: "active", incarnation: 1 } as never, now);
    for (now = 100; now <= lastAt + 5000; now += 100) {
      if (now <= lastAt) detector.heard("b", now);
      detector.tick(now);
    }
    return { pingedAt, foundAt };
  }

  it.each([3000, 3100, 3200, 3300, 3400])(
    "sends no pings to a member whose traffic lasts until %i ms, and finds it dead on time",
    (lastAt) => {
      const { pingedAt, foundAt } = watch(1000, lastAt);
      expect(pingedAt[0]).toBeGreaterThan(lastAt);
      expect(pingedAt[0]).toBeLessThanOrEqual(lastAt + 200);
      expect(foundAt.suspect).toBeLessThanOrEqual(lastAt + 200 + 1000);
      expect(foundAt.dead).toBeLessThanOrEqual(lastAt + 200 + 2300);
    },
  );

  it("sends every ping at once if a tick is a large part of the period", () => {
    expect(watch(200, 3000).pingedAt[0]).toBeLessThanOrEqual(200);
  });
});
