// Tests that a busy executor sends most looks to one replica, and when it asks the other.

import { describe, expect, it, vi } from "vitest";
import type { Member } from "../../../../src/cluster/placement/member.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { LookPartners } from "../../../../src/ring/commands/claims/look-partners.ts";
import type { Said } from "../../../../src/ring/quorum/quorum-of.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { startRing } from "./simulated-ring.ts";

describe("the choice of replicas", () => {
  const replicas = [0, 1, 2].map((index) => ({ index }) as Member);
  const BOTH = [1, 2];
  const PARTNER = [2];

  /** Returns a function that runs a look, in which replica 2 answers first, and lists who was asked. */
  async function afterAgreements(count = 16) {
    const clock = { now: 0 };
    const partners = new LookPartners({
      monotonic: () => clock.now,
      after: () => ({ cancel() {} }),
    });
    const look = async ({ ballot = 7, failing = 0, differs = false, takesMs = 0 } = {}) => {
      const asked: number[] = [];
      const ask = async ({ index }: Member): Promise<Said> => {
        asked.push(index);
        if (index === 1) await undefined;
        return index === failing ? "failed" : "held";
      };
      const others = replicas.slice(1);
      partners.ask({ replicas, others, ballot, ask, hasDifferences: () => differs });
      clock.now += takesMs;
      await new Promise(setImmediate);
      return asked.sort();
    };
    for (let i = 0; i < count; i++) expect(await look()).toEqual(BOTH);
    return { clock, look };
  }

  it("is the faster replica after 16 agreements, and both every 20 ms", async () => {
    const { clock, look } = await afterAgreements();
    expect([await look(), await look({ ballot: 0 })]).toEqual([PARTNER, PARTNER]);
    clock.now += 20;
    expect([await look(), await look()]).toEqual([BOTH, PARTNER]);
  });

  it("is the faster replica again as soon as it answers in time", async () => {
    const { clock, look } = await afterAgreements();
    clock.now += 20;
    const slow = { takesMs: 3 };
    expect([await look(slow), await look(slow), await look()]).toEqual([BOTH, BOTH, BOTH]);
    expect(await look()).toEqual(PARTNER);
  });

  it.each([
    ["a new ballot", 0, { ballot: 8 }],
    ["a failure of the partner", 0, { failing: 2 }],
    ["a difference at the partner", 0, { differs: true }],
    ["a failure of the other replica", 20, { failing: 1 }],
    ["a slow answer", 20, { takesMs: 3 }],
    ["a pause", 101, {}],
  ])("is both replicas again after %s", async (_, pauseMs, event) => {
    const { clock, look } = await afterAgreements();
    clock.now += pauseMs;
    expect([await look(event), await look({ ballot: 0 })]).toEqual([BOTH, BOTH]);
  });
});

describe("a busy executor", () => {
  /** Sends 300 increments one after the other. `halfway` runs after 150 of them. */
  async function increment(halfway?: (block: (to: "near" | "far") => void) => void) {
    let farHost: string | undefined;
    const latencyMs = (from: string, to: string) => ([from, to].includes(farHost!) ? 0.6 : 0.1);
    const ring = await startRing({ latencyMs });
    const [executor, near, far] = ring.replicasOf("n") as [SimNode, SimNode, SimNode];
    farHost = far.host;
    const send = await ring.connect(executor);
    await ring.finish(send(["SET", "n", "0"]));
    const requests = vi.spyOn(executor.served!.node.ring!, "request");
    const replies: unknown[] = [];
    void (async () => {
      for (let i = 0; i < 300; i++) {
        if (i === 150) halfway?.((to) => ring.network.block({ near, far }[to].host, executor.host));
        replies.push(...(await send(["INCR", "n"])));
      }
    })();
    await ring.world.advance(1500);
    expect(replies).toEqual(Array.from({ length: 300 }, (_, i) => i + 1));
    const looks = requests.mock.calls.filter(([, kind]) => kind === REQUEST_KIND.look);
    return { ring, looks: looks.length };
  }

  it("needs little more than one request per look, and still writes to all replicas", async () => {
    const { ring, looks } = await increment();
    expect(looks).toBeGreaterThanOrEqual(300);
    expect(looks).toBeLessThan(360);
    for (const node of ring.nodes) {
      const replies = await ring.ask(
        node,
        ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"],
        ["GET", "n"],
      );
      expect(replies).toEqual(["OK", "300"]);
    }
  });

  it.each(["near", "far"] as const)("does not stall if the %s replica falls silent", async (to) => {
    await increment((block) => block(to));
  });
});
