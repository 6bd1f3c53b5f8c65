// Tests writes that arrive after a membership change. They must not delay the next change, and must
// leave no record on a member that has lost its range. Periodic repair is off, so that it hides no
// fault.
import { expect, it, vi } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { FRAME_FLAG } from "../../../../src/link/frame.ts";
import { PEER_PORT, places, type SimNode } from "../../../../src/sim/cluster.ts";
import { newMemberAt } from "../../../../src/sim/faults/changes.ts";
import { replicaState } from "../../../../src/sim/replica-state.ts";
import { recordFrames } from "../../../../src/store/replication/record-frames.ts";
import { QUORUM, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { begin, dismiss, outcomeOf, placeOf, ringOf } from "./changing-ring.ts";

const SETTINGS = { ...QUORUM, repairIntervalMs: 0 };
/** Commands that leave each type of record at the key K. Commands are separated by "; ". */
const WRITES = [
  "SET K v",
  `SET K ${"v".repeat(70_000)}`,
  "SET K v; DEL K",
  "INCR K",
  "HSET K f v",
  "SADD K m",
  "SADD K m; DEL K",
  "ZADD K 1 m",
  "RPUSH K e",
  "XADD K * f v",
  "PFADD K e",
  "JSON.SET K $ [1]",
];

const storeOf = ({ served }: SimNode) => served!.node.store;
const keysFrom = (prefix: string, length: number) =>
  Array.from({ length }, (_, i) => `${i * 7919}${prefix}`);
const ownedBy = (node: SimNode, keys: readonly string[]) =>
  keys.filter((key) => ringOf(node).holds(fromLatin1(key)));
/** Returns the keys of which a member has a record, which may be a tombstone. */
const storedBy = (node: SimNode) =>
  [...replicaState(storeOf(node)).keys()].map((name) => name.slice("0/".length));
const isClean = (node: SimNode) => ringOf(node).keeper.progress.isClean;

function expectOnlyOwners(nodes: readonly SimNode[], keys: readonly string[]): void {
  for (const node of nodes) expect(storedBy(node).sort()).toEqual(ownedBy(node, keys).sort());
}

/** Adds a member to the rack of `former`, and waits until `watched` have cleaned up. */
async function join(ring: SimulatedRing, former: SimNode, watched = ring.nodes): Promise<SimNode> {
  const { keeper } = ringOf(former);
  const before = keeper.version;
  const joined = ring.cluster.join(newMemberAt(former.place, 2));
  await ring.until(() => keeper.version > before && keeper.document.change === undefined);
  await ring.settle();
  await ring.until(() => watched.every(isClean));
  return joined;
}

/** Writes keys of every type in a separate ring. Returns a function that gives their frames. */
async function recordsFor(keys: readonly string[]) {
  const ring = await SimulatedRing.start(places({ dc1: 2 }), SETTINGS);
  const client = await ring.connect(ring.nodes[0]!);
  for (const [i, key] of keys.entries()) {
    await client.run(...WRITES[i % WRITES.length]!.replaceAll(" K", ` ${key}`).split("; "));
  }
  return (some: readonly string[], flags = 0) => {
    const frames = some.flatMap((key) => recordFrames(storeOf(ring.nodes[0]!), 0, fromLatin1(key)));
    for (const frame of frames) frame[5]! |= flags;
    return concat(frames);
  };
}

it("starts a membership change while a member is receiving hints", async () => {
  const ring = await SimulatedRing.start(THREE, { ...SETTINGS, hintBytesPerSecond: 320_000 });
  const [former, writer, away] = ring.nodes as [SimNode, SimNode, SimNode];
  const joined = await join(ring, former);
  ring.partition("block", away);
  await ring.until(() => ringOf(writer).linkTo(ringOf(away).topology.self) === undefined);
  const client = await ring.connect(writer);
  for (const key of keysFrom("k", 44)) await client.run(`SET ${key} ${"v".repeat(60_000)}`);
  ring.partition("unblock", away);
  await ring.until(() => ring.nodes.some((node) => ringOf(node).hints.counts.delivered > 0));
  await ring.settle(200);
  await begin(ring, { adds: [], removes: [placeOf(joined)] });
  expect(ringOf(former).keeper.document.change).toBeDefined();
  expect(ring.nodes.some((node) => ringOf(node).owesWrites(ringOf(away).topology.self))).toBe(true);
});

it("forwards late hints of every type, and stores late hints and pages only on owners", async () => {
  const keys = keysFrom("k", 12 * WRITES.length);
  const framesOf = await recordsFor(keys);
  const ring = await SimulatedRing.start(places({ dc1: 2, dc2: 1 }), SETTINGS, { disks: true });
  const [former, other, far] = ring.nodes as [SimNode, SimNode, SimNode];
  const joined = await join(ring, former);
  const deliver = (hints: Uint8Array) =>
    outcomeOf(ring, ringOf(far).deliver(ringOf(former).topology.self.index, hints));
  const lost = ownedBy(joined, keys);
  const typesOf = (some: string[]) => new Set(some.map((key) => keys.indexOf(key) % WRITES.length));
  expect(typesOf(lost).size).toBe(WRITES.length);
  expect(typesOf(ownedBy(former, keys)).size).toBe(WRITES.length);

  await deliver(framesOf(keys, FRAME_FLAG.spread));
  expect(isClean(former)).toBe(true);
  await ring.settle();
  expectOnlyOwners([former, other, joined], keys);

  ringOf(former).missedWrites.pages.applyRow!(framesOf(lost));
  expectOnlyOwners([former], keys);

  former.crash("process");
  former.start();
  await ring.whole();
  await deliver(framesOf(lost));
  await ring.until(() => isClean(former));
  expectOnlyOwners([former, other, joined], keys);
});

it("stores the hints of each step on their final owners while members join and leave", async () => {
  const steps = ["waiting", "writing", "copying", "reading", "settling", undefined];
  const keysOf = (step: string | undefined) => keysFrom(step ?? "done", WRITES.length);
  const keys = steps.flatMap(keysOf);
  const framesOf = await recordsFor(keys);
  const ring = await SimulatedRing.start(places({ dc1: 2, dc2: 1 }), SETTINGS);
  const [former, , far] = ring.nodes as [SimNode, SimNode, SimNode];
  const leaving = await join(ring, former);
  ringOf(far).keeper.onChange(({ change }) => {
    const hints = framesOf(keysOf(change?.step));
    // A joining member has no link at first, and a leaving member has none in the end.
    void Promise.allSettled(
      ringOf(far).peers.map(async ({ member }) => ringOf(far).deliver(member.index, hints)),
    );
  });
  const heirs = [3, 4].map((net) => newMemberAt(former.place, net));
  const adds = heirs.map(({ host, datacenter, rack }) => ({
    address: { host, port: PEER_PORT },
    datacenter,
    rack,
  }));
  await begin(ring, { adds, removes: [placeOf(leaving)] });
  await ring.settle();
  for (const heir of heirs) ring.cluster.join(heir);
  await dismiss(ring, leaving);
  await ring.until(() => ring.nodes.every((node) => ringOf(node).keeper.isIdle));
  expectOnlyOwners(
    ring.nodes.filter((node) => node !== far),
    keys,
  );
});

it("forwards a value that was fetched after its range has moved, and does not store it", async () => {
  const ring = await SimulatedRing.start(places({ dc1: 1, dc2: 1 }), SETTINGS);
  const [writer, former] = ring.nodes as [SimNode, SimNode];
  const keys = keysFrom("k", 12);
  const value = "v".repeat(4000);
  const receiver = ringOf(former);
  const request = receiver.request.bind(receiver);
  let fetch = (): void => {};
  const mayFetch = new Promise<void>((resolve) => {
    fetch = resolve;
  });
  vi.spyOn(receiver, "request").mockImplementation(async (member, kind, ...rest) => {
    if (kind === REQUEST_KIND.records) await mayFetch;
    return request(member, kind, ...rest);
  });
  // The keys expire in the other datacenter before PERSIST arrives there without their values.
  ring.network.delay(writer.host, former.host, 200);
  const client = await ring.connect(writer);
  client.send(...keys.map((key) => `SET ${key} ${value} PX 1000`));
  await ring.settle(900);
  client.send(...keys.map((key) => `PERSIST ${key}`));
  await ring.settle(500);
  const joined = await join(ring, former);
  expect(receiver.whenValuesFetched()).toBeDefined();
  expect(ownedBy(joined, keys)).not.toEqual([]);

  fetch();
  await ring.until(() => receiver.whenValuesFetched() === undefined);
  expect(isClean(former)).toBe(true);
  expectOnlyOwners([former, joined], keys);
  const reader = await ring.connect(former);
  for (const key of keys) expect(await reader.run(`GET ${key}`)).toBe(value);
});

it("cleans up again after a member returns that still writes to the former owners", async () => {
  const ring = await SimulatedRing.start(THREE, SETTINGS);
  const [former, other, lagging] = ring.nodes as [SimNode, SimNode, SimNode];
  const { keeper } = ringOf(lagging);
  // A member defers the next version for a few seconds if one of its peers is silent.
  const take = vi.spyOn(keeper, "take");
  keeper.onChange(({ change }) => {
    if (change?.step !== "settling") return;
    take.mockImplementation(() => {});
    ring.partition("block", lagging);
  });
  const joined = await join(ring, former, [former, other]);
  ring.partition("unblock", lagging);
  await ring.until(() => ringOf(lagging).peers.every(({ session }) => session !== undefined));
  await ring.settle();
  const keys = keysFrom("k", 20);
  const client = await ring.connect(lagging);
  await client.run("RINGLET CONSISTENCY DC_ONE", ...keys.map((key) => `SET ${key} v`));
  await ring.settle();
  expect(ownedBy(joined, storedBy(former))).not.toEqual([]);

  take.mockRestore();
  await ring.until(() => ring.nodes.every((node) => ringOf(node).keeper.isIdle));
  expectOnlyOwners(ring.nodes, keys);
});
