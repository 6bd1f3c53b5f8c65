// Cancelled changes, lost shards and advice to operators in a cluster with strict databases.
import { describe, expect, it } from "vitest";
import { statusText } from "../../../../src/cli/status/status.ts";
import type { Ring } from "../../../../src/ring/ring.ts";
import { PEER_PORT, type SimNode } from "../../../../src/sim/cluster.ts";
import { SIX, type SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { begin, outcomeOf, placeOf, replace, ringOf } from "./changing-ring.ts";
import { groupOf, SLOW_RAFT, strictRing } from "./strict-ring.ts";

const SHARDED = { strictShards: true, ...SLOW_RAFT };
/** With two shards, these keys belong to shard 0 and shard 1. */
const [LOW, HIGH] = ["b", "a"];

const run = async (ring: SimulatedRing, ...lines: string[]) =>
  (await ring.connect(ring.nodes[0]!)).run(...lines);

describe("cancelling a replacement", () => {
  const NEW_HOSTS = "10.0.9.";
  const sabotage = {
    ring({ keeper, topology }: Ring) {
      if (!topology.self.address.host.startsWith(NEW_HOSTS)) return;
      Object.defineProperty(keeper.copies, "isDone", { value: false });
    },
  };
  const FORMAT_1 = { ...SLOW_RAFT, formatUpgrade: "postpone" } as const;

  /** Begins to replace the last `count` members with members that never finish their copy. */
  async function stall(ring: SimulatedRing, count: number): Promise<SimNode[]> {
    expect(await run(ring, `SET ${HIGH} value`)).toBe("OK");
    const replaced = ring.nodes.slice(-count);
    const adds = replaced.map((node, at) => ({
      address: { host: NEW_HOSTS + (at + 1), port: PEER_PORT },
      instead: placeOf(node),
    }));
    await begin(ring, { adds, removes: [] });
    await ring.settle();
    const heirs = replaced.map(({ place }, at) =>
      ring.cluster.join({ ...place, host: adds[at]!.address.host }),
    );
    await ring.until(() => ringOf(ring.nodes[0]!).keeper.document.change?.step === "copying");
    await ring.settle(4000);
    return heirs;
  }

  const cancel = (ring: SimulatedRing) =>
    outcomeOf(ring, ringOf(ring.nodes[0]!).keeper.memberRequests.cancel());

  it.each([
    ["two voters of a shard", THREE, 2, SHARDED, { sabotage }],
    ["the only voter of a shard", SIX.slice(0, 2), 1, SHARDED, { sabotage }],
    ["one of three voters in ring format 1", THREE, 1, FORMAT_1, { sabotage }],
  ])("keeps the majority: %s", async (_, shape, count, settings, facts) => {
    const ring = await strictRing(shape, settings, facts);
    const heirs = await stall(ring, count);
    await cancel(ring);
    for (const heir of heirs) heir.die();
    await ring.settle(3000);
    expect(await run(ring, `GETSET ${HIGH} later`)).toBe("value");
  });

  it("is refused if the majority has moved, as it does in ring format 1", async () => {
    const ring = await strictRing(THREE, FORMAT_1, { sabotage });
    await stall(ring, 2);
    await expect(cancel(ring)).rejects.toThrow("group strict, which would lose its majority");
    expect(await run(ring, `GETSET ${HIGH} later`)).toBe("value");
  });
});

it("moves the only vote of a shard to its replacement", async () => {
  const ring = await strictRing(SIX.slice(0, 2), SHARDED);
  await run(ring, `SET ${HIGH} value`);
  await replace(ring, ring.nodes[1]!, "10.0.9.1");
  expect(await run(ring, `GETSET ${HIGH} later`)).toBe("value");
});

describe("the recovery of a shard without a survivor", () => {
  async function recover(ring: SimulatedRing, lost: readonly SimNode[]) {
    expect(await run(ring, `SET ${LOW} low`, `SET ${HIGH} high`)).toBe("OK");
    for (const node of lost) ring.cluster.letGo(node);
    await ring.settle(3000);
    const command = `RINGLET MEMBER RECOVER LOST ${lost.map(({ host }) => host).join(" ")}`;
    const ask = async (more = "") => JSON.stringify(await run(ring, command + more));
    const plan = await ask();
    expect(plan).toContain("shard 1: all keys in the slots 8192-16383");
    const confirm = ` CONFIRM ${/--confirm (\w+)/.exec(plan)![1]}`;
    expect(await ask(confirm)).toContain("add --accept-data-loss");
    let result = "";
    for (let left = 100; left > 0 && !result.includes("is complete"); left--) {
      result = await ask(`${confirm} ACCEPT-DATA-LOSS`);
      await ring.settle(250);
    }
    expect(result).toContain("is complete");
    expect(await run(ring, `GET ${LOW}`)).toBe("low");
    return { plan, result };
  }

  async function join(ring: SimulatedRing, host: string): Promise<SimNode> {
    const node = ring.cluster.join({ ...SIX[0]!, host });
    await ring.until(() => node.isWhole && groupOf(node).isReady);
    await ring.settle(2000);
    return node;
  }

  it("starts the shard empty on a spare member", async () => {
    const ring = await strictRing(SIX.slice(0, 2), SHARDED);
    const spare = await join(ring, "10.0.9.1");
    const { plan } = await recover(ring, [ring.nodes[1]!]);
    expect(plan).toContain(`It starts empty on ${spare.host}`);
    expect(await run(ring, `INCR ${HIGH}`)).toBe(1);
    spare.crash("process");
    spare.start();
    await ring.settle(5000);
    expect(await run(ring, `INCR ${HIGH}`)).toBe(2);
  });

  it("starts the shard empty on the next member that joins", async () => {
    const ring = await strictRing(SIX.slice(0, 4), SHARDED);
    const { result } = await recover(ring, ring.nodes.slice(1));
    expect(result).toContain("Shard 1 has no member");
    expect(JSON.stringify(await run(ring, `GET ${HIGH}`))).toContain("CLUSTERDOWN");
    expect(await statusOf(ring)).toMatch(/^Unavailable.*\nShard 1: none\n/s);
    await join(ring, "10.0.9.1");
    expect(await run(ring, `INCR ${HIGH}`)).toBe(1);
  });
});

const statusOf = async (ring: SimulatedRing) =>
  statusText(JSON.parse(String(await run(ring, "RINGLET DESCRIBE"))), 0);

it("names client addresses in the Raft tables and in the advice of a group", async () => {
  const ring = await strictRing(THREE, SHARDED);
  const status = await statusOf(ring);
  expect(status).toContain("Shard 0: 10.0.1.1:8102, 10.0.1.2:8102, 10.0.1.3:8102");
  expect(status).toMatch(/0-16383 +10.0.1.\d:8102 .*\n10.0.1.\d:8102 +follower/s);
  for (const node of ring.nodes.slice(1)) node.crash("process");
  await ring.settle(5000);
  expect(groupOf(ring.nodes[0]!).unavailableReason).toMatch(
    /reconnect \S+ \(10.0.1.2:8102\) and .* at \S+ \(10.0.1.1:8102\), which has the newest log/,
  );
});
