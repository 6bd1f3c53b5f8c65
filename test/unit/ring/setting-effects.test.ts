// Tests that settings change the traffic between members, each in contrast with its default.
import { expect, it, vi } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { REQUEST_KIND } from "../../../src/cluster/ring-api.ts";
import { Membership } from "../../../src/gossip/membership.ts";
import { Ring } from "../../../src/ring/ring.ts";
import { begin, done } from "../group/counting-group.ts";
import { startRing } from "./commands/simulated-ring.ts";

type Given = Partial<SettingValues>;

it.each([
  [{}, "compare", 2],
  [{ repairParallel: 1 }, "compare", 1],
  [{}, "copy", 1],
  [{ copyParallel: 2 }, "copy", 2],
] as const)(
  "with %j, a member sends %j requests to %i of two members at a time",
  async (settings, name, count) => {
    const { nodes, world, ask } = await startRing({ settings });
    await ask(nodes[0], ["SET", "key", "value"]);
    const asked = new Set<number>();
    const { request } = Ring.prototype;
    vi.spyOn(Ring.prototype, "request").mockImplementation(function (
      this: Ring,
      to,
      kind,
      ...rest
    ) {
      if (kind !== REQUEST_KIND[name] || this.topology.self.index !== 0) {
        return request.call(this, to, kind, ...rest);
      }
      asked.add(to.index);
      return new Promise(() => {});
    });
    if (name === "copy") {
      nodes[0].crash("process");
      nodes[0].start();
    }
    await world.advance(2000);
    expect(asked.size).toBe(count);
  },
);

it("repairBytesPerSecond slows a repair down", async () => {
  async function virtualMs(settings: Given): Promise<number> {
    const { nodes, world, ask } = await startRing({ settings });
    const since = world.nowMs;
    await ask(nodes[0], ["RINGLET", "REPAIR"]);
    return world.nowMs - since;
  }
  expect(await virtualMs({ repairBytesPerSecond: 4096 })).toBeGreaterThan(
    2 * (await virtualMs({})),
  );
});

it.each([
  [{}, true],
  [{ dialTimeoutMs: 50 }, false],
])("with %j, a member that is 100 ms away reconnects: %s", async (settings, isWhole) => {
  let latencyMs = 1;
  const { nodes, world, cluster } = await startRing({ settings, latencyMs: () => latencyMs });
  nodes[0].crash("process");
  latencyMs = 100;
  nodes[0].start();
  expect(await world.until(() => cluster.isWhole, 10_000)).toBe(isWhole);
});

it("a longer memberGossipMs reduces the membership messages", async () => {
  async function messages(settings: Given): Promise<number> {
    const { world } = await startRing({ settings });
    const received = vi.spyOn(Membership.prototype, "received").mockClear();
    await world.advance(2000);
    return received.mock.calls.length;
  }
  expect(await messages({ memberGossipMs: 60_000 })).toBeLessThan(await messages({}));
});

it.each([
  [{}, 2],
  [{ memberFanoutBound: 1 }, 1],
])("with %j, a bounded fanout sends an update to %i of two members", async (settings, count) => {
  const { nodes } = await startRing({ settings: { memberFanout: "bounded", ...settings } });
  const { ring, runtime } = nodes[0].served!.node;
  const { membership } = ring!.members;
  membership.take();
  membership.table.say({}, Math.floor(runtime.now()));
  expect(membership.take()).toHaveLength(count);
});

it.each([
  [{}, "applied"],
  [{ groupMaxWaitingBytes: 1024 * 1024 }, "GROUP_BUSY"],
])("with %j, the second of two large writes to a group ends as %j", async (settings, outcome) => {
  const group = await begin({ nodes: 1, settings });
  const propose = () =>
    group
      .node(0)
      .group!.propose({ machine: 1, command: new Uint8Array(600_000) })
      .then(
        () => "applied",
        ({ code }) => code,
      );
  expect(await done(group, Promise.all([propose(), propose()]))).toEqual(["applied", outcome]);
});
