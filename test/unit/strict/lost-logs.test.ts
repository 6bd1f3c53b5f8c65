// Whole nodes in virtual time whose strict members restart without their Raft logs.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { PLAIN } from "../../../src/cli/output/colours.ts";
import { strictWarningsText } from "../../../src/cli/status/strict.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { runRestarts } from "../../sim/strict/restarts-run.ts";
import { groupOf, SLOW_RAFT, strictRing } from "../cluster/membership/strict-ring.ts";
import { SIX, type SimulatedRing, THREE } from "../ring/simulated-ring.ts";

/** After this time, a leader without a majority has stepped down, and gives its log to nobody. */
const STEP_DOWN_MS = 1300;

type Three = [SimNode, SimNode, SimNode];

const run = async (ring: SimulatedRing, node: SimNode, ...lines: string[]) =>
  (await ring.connect(node)).run(...lines);

/** Starts a cluster, by default without disks, in which the key "b" has a value. */
async function start(shape = THREE, settings: Partial<SettingValues> = {}, disks = false) {
  const ring = await strictRing(shape, { ...SLOW_RAFT, ...settings }, { disks });
  expect(await run(ring, ring.nodes[0]!, "SET b old")).toBe("OK");
  await ring.settle(500);
  return ring;
}

/** Restarts nodes without their data, and lets them meet the other members. */
async function wipe(ring: SimulatedRing, nodes: readonly SimNode[], ms = 1000) {
  for (const node of nodes) node.empty();
  await ring.settle(STEP_DOWN_MS);
  for (const node of nodes) node.start();
  await ring.settle(ms);
}

const untilReady = (ring: SimulatedRing, nodes = ring.nodes) =>
  ring.until(() => nodes.every((node) => node.served !== undefined && groupOf(node).isReady));

/** Returns the hosts that have logged a text. */
const hostsThatLogged = ({ cluster }: SimulatedRing, text: string) =>
  cluster.log.flatMap(({ node, message }) => (message.includes(text) ? node.split("/")[0]! : []));

/** Returns the warnings of `ringlet status` about the strict databases, on one line. */
function warningsAt({ served }: SimNode): string {
  const { dispatcher } = served!;
  const ring = { members: [], strict: dispatcher.strict!.describe(dispatcher) };
  return strictWarningsText(ring as never, PLAIN).replace(/\s+/g, " ");
}

/** Stops nodes together, as close() does. Resolves to the virtual time that this took, in ms. */
async function stop(ring: SimulatedRing, ...nodes: readonly SimNode[]): Promise<number> {
  const startedAt = ring.world.nowMs;
  for (const node of nodes) {
    void Promise.resolve(node.served!.stepDown()).then(() => node.crash("process"));
  }
  await ring.until(() => nodes.every(({ isRunning }) => !isRunning));
  return ring.world.nowMs - startedAt;
}

describe("members that lose their logs in turn restart empty, and say so", () => {
  it.each([
    ["without disks", THREE, {}, false],
    ["with some strict databases in a ring", THREE, { strictDatabases: "0" }, false],
    ["with erased disks", THREE, { diskReserveBytes: 4096 }, true],
    ["in one of two shards", SIX, { strictShards: true }, false],
  ] as const)("%s", async (_, shape, settings, disks) => {
    const ring = await start(shape, settings, disks);
    const { origin } = groupOf(ring.nodes[0]!).own;
    const members = ring.nodes.filter((node) => groupOf(node).own.origin === origin);
    const [last, ...first] = members as Three;
    await wipe(ring, first);
    await wipe(ring, [last]);
    await untilReady(ring);
    expect(hostsThatLogged(ring, " empty, because no").sort()).toEqual(members.map((n) => n.host));
    expect(await run(ring, last, "APPEND b new")).toBe(3);
    for (const node of members) {
      expect(await run(ring, node, "GET b")).toBe("new");
      expect(warningsAt(node)).toMatch(/restarted empty at .* The earlier data is lost/);
    }
    // The new log survives a failure like any other.
    last.crash("process");
    await ring.settle(3000);
    expect(await run(ring, first[0], "GET b")).toBe("new");
  });
});

it("continues with the log that a restarted voter has copied just before the last one fails", async () => {
  const ring = await start();
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const followers = ring.nodes.filter((node) => node !== leader);
  for (const node of followers) node.start();
  await ring.until(() => followers.some((node) => node.served && groupOf(node).own.raft?.holdsLog));
  await ring.settle(100);
  await wipe(ring, [leader]);
  await untilReady(ring);
  expect(await run(ring, leader, "GET b")).toBe("old");
  expect(hostsThatLogged(ring, "Writes that only the restarted voters had")).toHaveLength(1);
});

it("voters without disks do not start empty while a learner is cut off", async () => {
  const ring = await start(places({ dc1: 5 }));
  const learner = ring.nodes.find((node) => groupOf(node).status!.role === "learns")!;
  const others = ring.nodes.filter((node) => node !== learner);
  await ring.cutOff(learner);
  await wipe(ring, others, 7000);
  expect(groupOf(others[0]!).unavailableReason).toContain("has not started: it is waiting for");
  ring.partition("unblock", learner);
  await ring.until(() => /Run `ringlet group recover/.test(warningsAt(learner)));
  expect(await run(ring, learner, "RINGLET GROUP RECOVER strict ACCEPT-DATA-LOSS")).toBe("OK");
  await ring.until(() => groupOf(others[0]!).isReady);
  expect(await run(ring, others[0]!, "GET b")).toBe("old");
});

it("members do not restart empty beside logs that they have set aside", async () => {
  const ring = await start(THREE, { fsync: "everysec", diskReserveBytes: 4096 }, true);
  const [last, ...first] = ring.nodes as Three;
  for (const node of first) node.crash("power");
  await ring.settle(STEP_DOWN_MS);
  for (const node of first) node.start();
  await ring.settle(1500);
  await wipe(ring, [last], 10_000);
  expect(hostsThatLogged(ring, "restart empty")).toEqual([]);
  expect(groupOf(first[0]).unavailableReason).toMatch(/complete log.*--accept-data-loss yes/);
});

it("a recovery at a member without a log is refused beside a log, and else starts empty", async () => {
  const ring = await start();
  const [holder, one, two] = ring.nodes as Three;
  const recover = (word = "") => run(ring, one, `RINGLET GROUP RECOVER strict ${word}`.trim());
  await wipe(ring, [one, two], 4000);
  expect(await recover("ACCEPT-DATA-LOSS")).toMatchObject({
    error: expect.stringMatching(/^ERR this member has no log, but .*10\.0\.1\.1.* has one/),
  });
  holder.crash("process");
  await ring.settle(1000);
  expect(await recover()).toMatchObject({ error: expect.stringMatching(/^MAYLOSE .*empty data/) });
  expect(await recover("ACCEPT-DATA-LOSS")).toBe("OK");
  holder.start();
  await untilReady(ring);
  expect(await run(ring, two, "APPEND b new")).toBe(3);
  expect(await run(ring, holder, "GET b")).toBe("new");
  expect(warningsAt(two)).toContain("restarted empty");
});

it("status names the followers that get no state from a leader", async () => {
  const ring = await start();
  const [last, ...first] = ring.nodes as Three;
  await wipe(ring, first);
  await wipe(ring, [last]);
  for (const { served } of ring.nodes) served!.dispatcher.strict!.machine.moving = () => undefined;
  await ring.until(() => hostsThatLogged(ring, "cannot commit writes").length > 0);
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  expect(warningsAt(leader)).toMatch(/cannot commit writes, because .* and .* have not copied/);
});

describe("an orderly stop without a disk", () => {
  const LAST_COPY = "stops with the last copy of the strict databases";

  it("passes the last copy on to members that have restarted", async () => {
    const ring = await start();
    const [last, ...first] = ring.nodes as Three;
    await wipe(ring, first);
    await stop(ring, last);
    await untilReady(ring, first);
    expect(await run(ring, first[0], "GET b")).toBe("old");
    expect(hostsThatLogged(ring, "Writes that only the restarted voters had")).toEqual([last.host]);
    expect(hostsThatLogged(ring, LAST_COPY)).toEqual([]);
  });

  it("ends at the drain timeout if a member stays down, and reports the loss", async () => {
    const ring = await start(THREE, { drainTimeoutMs: 3000 });
    const [last, restarted, down] = ring.nodes as Three;
    down.crash("process");
    await wipe(ring, [restarted], 2000);
    expect(await stop(ring, last)).toBeCloseTo(3000, -2);
    expect(hostsThatLogged(ring, LAST_COPY)).toEqual([last.host]);
  });

  it.each([2, 3, 5])("does not wait if one or all of %i members stop", async (size) => {
    const ring = await start(places({ dc1: size }));
    const one = ring.nodes.at(-1)!;
    expect(await stop(ring, one)).toBeLessThan(500);
    expect(hostsThatLogged(ring, LAST_COPY)).toEqual([]);
    one.start();
    await untilReady(ring);
    expect(await run(ring, one, "GET b")).toBe("old");
    await ring.settle(1000);
    expect(await stop(ring, ...ring.nodes)).toBeLessThan(500);
    expect(hostsThatLogged(ring, LAST_COPY)).not.toEqual([]);
  });
});

// In seed 55, a member becomes the leader while it still fetches a snapshot.
it.each([1, 2, 55])("random restarts without disks follow the rules (seed %i)", async (seed) => {
  expect((await runRestarts({ seed: String(seed), makeKernel: loadTypes })).problems).toEqual([]);
});
