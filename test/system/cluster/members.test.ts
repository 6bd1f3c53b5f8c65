// Tests what real members report to operators about each other: identity, location and
// reachability.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { LATEST_RING_FORMAT } from "../../../src/base/ring-format.ts";
import type { MemberDescription, RingDescription } from "../../../src/cluster/report/view.ts";
import { encodeMemberMessage } from "../../../src/gossip/member-messages.ts";
import {
  encodeRecord,
  MAX_RECORD_BYTES,
  type MemberRecord,
} from "../../../src/gossip/member-record.ts";
import { encodeMembers } from "../../../src/link/host-frame.ts";
import { membership } from "../../../src/node-lifecycle/membership.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { nodeLinkCrypto } from "../../../src/runtime/node/cluster/link-crypto.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../src/runtime/node/disk/data-folder.ts";
import { turnEnds } from "../../../src/runtime/node/net/end-of-turn.ts";
import { tcpTransport } from "../../../src/runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadKernel } from "../../../src/runtime/node/wasm/kernel.ts";
import type { Persistence } from "../../../src/store/persistence.ts";
import { parseOpenMetrics } from "../../reference/open-metrics.ts";
import { ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { AT_ONE, AT_ONE_FLAGS } from "../helpers/levels.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { MixedMember, restartHere, startInProcess } from "./in-process.ts";

const HOST = "127.0.0.1";
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

type Three = readonly [ClusterMember, ClusterMember, ClusterMember];

/** `processes` are the members that the test kills, pauses or signals. */
async function threeMembers(processes: number[], ...flags: string[]): Promise<Three> {
  const cluster = await startInProcess({
    places: places(3),
    processes,
    flags: [...QUORUM, ...flags],
  });
  await cluster.ready();
  return cluster.members as unknown as Three;
}

async function viewOf(member: ClusterMember, index: number): Promise<MemberDescription> {
  const ring: RingDescription = JSON.parse(await member.page("/ring"));
  return ring.members[index]!;
}

/** Waits until a member holds another one for something. */
async function holds(
  member: ClusterMember,
  index: number,
  wanted: Partial<MemberDescription>,
): Promise<void> {
  let view: MemberDescription | undefined;
  await until(
    async () => {
      view = await viewOf(member, index);
      const found = view as unknown as Record<string, unknown>;
      return Object.entries(wanted).every(([name, value]) => found[name] === value);
    },
    () => `the member is ${JSON.stringify(view)}`,
  );
}

/** The samples of one metric, by their last label. */
async function metric(member: ClusterMember, name: string): Promise<Record<string, number>> {
  const samples = parseOpenMetrics(await member.page("/metrics")).get(name)?.samples ?? [];
  return Object.fromEntries(samples.map(({ labels, value }) => [Object.values(labels)[0], value]));
}

it("a killed member is reported as dead, still counts towards the quorum size, and is alive after a restart", async () => {
  const [one, two, three] = await threeMembers([1, 2]);
  const [clientAddress, consoleUrl] = [`127.0.0.1:${three.port}`, `${three.statsUrl}/`];
  await holds(one, 2, { life: "active", health: "alive", clientAddress, consoleUrl });
  await three.kill();
  await holds(one, 2, { state: "down", health: "dead" });
  await holds(two, 2, { state: "down", health: "dead" });
  const status = await runInProcess(["status", "--stats", one.statsUrl.replace("http://", "")]);
  expect(status.stdout).toMatch(/ down +\d+ s +active\n/);
  expect(status.stdout.replace(/ +/g, " ")).toContain(
    `127.0.0.1:${three.peerPort} ${clientAddress} 100.0 % ${consoleUrl}\n`,
  );
  // A new cluster has no format switch to announce.
  expect(status.stdout).toContain(
    `Ring format ${LATEST_RING_FORMAT}: all data types and search.\n`,
  );
  await one.logs(`The cluster uses ring format ${LATEST_RING_FORMAT}`);
  expect(status.stdout + one.log).not.toMatch(/switch/);
  expect(status.stdout).toMatch(/ dead +[\d.>]+ /);
  expect(status.stdout.replace(/\s+/g, " ")).toMatch(/received no response from it for [\d.]+ s/);
  await expect
    .poll(() => metric(one, "ringlet_members"))
    .toEqual({ alive: 1, suspect: 0, dead: 1, left: 0 });
  expect((await metric(one, "ringlet_members_found")).dead).toBe(1);

  // Two of three are a quorum, and one of the two that are not dead is none.
  expect(await one.send(["SET", "k", "v"], ["GET", "k"])).toEqual(["+OK\r\n", "$1\r\nv\r\n"]);
  await two.kill();
  await holds(one, 1, { health: "dead" });
  expect((await one.send(["SET", "k", "w"]))[0]).toContain("(2 of 3 needed, 1 answered)");

  await restartHere(two, three);
  await holds(one, 1, { state: "up", life: "active", health: "alive" });
  await holds(one, 2, { state: "up", life: "active", health: "alive" });
});

it("a paused member is detected as dead while its link is open, and as alive when it resumes", async () => {
  const [one, , three] = await threeMembers([2], "--link-timeout-ms", "60000");
  three.pause();
  await holds(one, 2, { state: "up", health: "dead" });
  three.goOn();
  await holds(one, 2, { state: "up", health: "alive" });
});

it("a member that shuts down announces it, so the others do not suspect it", async () => {
  // The counters do not name the member, so a third one that stalls would be counted too.
  const cluster = await startCluster({ places: places(2) });
  await cluster.ready();
  const [one, two] = cluster.members as [ClusterMember, ClusterMember];
  const before = await metric(one, "ringlet_members_found");
  expect(Object.keys(before)).toEqual(["suspect", "dead"]);
  process.kill(two.pid, "SIGTERM");
  await holds(one, 1, { state: "down", life: "left", health: "left" });
  expect(await metric(one, "ringlet_members_found")).toEqual(before);
});

it("a member that restarts at a new address finds all others through one seed, without their restart", async () => {
  const [one, two, three] = await threeMembers([2]);
  await three.kill();
  const [clients, peers, stats, nobody] = (await freePorts(4)) as [number, number, number, number];
  const seedOf = (port: number, rack: string) => `${HOST}:${port}:${rack}:dc1:0`;
  const seeds = [seedOf(one.peerPort, "r1"), seedOf(nobody, "r2"), seedOf(peers, "r3")];
  const moved = new MixedMember(clients, peers, {
    flags: [
      ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
      ...["--cluster-name", "tested", "--datacenter", "dc1", "--rack", "r3", "--tokens", "0"],
      ...["--dyn-listen", `${HOST}:${peers}`, "--dyn-seeds", seeds.join(","), ...QUORUM],
    ],
  });
  await moved.start();
  await holds(two, 2, { state: "up", address: `${HOST}:${peers}` });
  await holds(one, 2, { state: "up", address: `${HOST}:${peers}` });
  await holds(moved, 1, { state: "up", address: `${HOST}:${two.peerPort}` });
  await moved.ready();
});

/** A member in rack r1, and where it looks for another one in rack r2. */
async function memberBesideAnother() {
  const [clients, peers, stats, foreign] = (await freePorts(4)) as [number, number, number, number];
  const seeds = [`${HOST}:${peers}:r1:dc1:0`, `${HOST}:${foreign}:r2:dc1:0`];
  const served = new ClusterMember(clients, peers, {
    flags: [
      ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
      ...["--cluster-name", "tested", "--datacenter", "dc1", "--rack", "r1", "--tokens", "0"],
      ...["--dyn-listen", `${HOST}:${peers}`, "--dyn-seeds", seeds.join(",")],
      ...AT_ONE_FLAGS,
    ],
  });
  await served.start();
  return { served, foreign, seeds };
}

/** The member in rack r2, in this process. */
async function memberHere(
  port: number,
  seeds: readonly string[],
  persistence?: Persistence,
): Promise<RingletNode> {
  const node = new RingletNode({
    runtime: { ...nodeRuntime, ...turnEnds() },
    kernel: loadKernel(),
    log: SILENT,
    settings: {},
    cluster: membership({
      options: {
        name: "tested",
        datacenter: "dc1",
        rack: "r2",
        tokens: "0",
        seeds,
        listen: { host: HOST, port },
      },
      transport: tcpTransport(),
      crypto: nodeLinkCrypto,
      codec: loadCodec(),
    }),
    persistence,
  });
  onTestFinished(() => node.close());
  await node.start();
  return node;
}

it("a member with a disk knows the membership after a restart, although no peer is up", async () => {
  const { served, foreign, seeds } = await memberBesideAnother();
  const directory = mkdtempSync(join(tmpdir(), "ringlet-members-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const knowledgeOf = ({ ring }: RingletNode) => {
    const { members, self } = ring!.topology;
    const other = ring!.members.of(members.find((member) => member !== self)!);
    return { life: other.life, incarnation: ring!.members.membership.table.self.incarnation };
  };
  const open = () =>
    openDataFolder(directory, { log: SILENT, hasOthers: true, acceptsLoss: false });
  const keptOnce = await open();
  const once = await memberHere(foreign, seeds, keptOnce.persistence);
  await until(() => knowledgeOf(once).life === "active");
  const before = knowledgeOf(once).incarnation;
  await once.close();
  await keptOnce.close();
  await served.kill();

  const kept = await open();
  onTestFinished(() => kept.close());
  const again = await memberHere(foreign, seeds, kept.persistence);
  expect(knowledgeOf(again)).toEqual({ life: "active", incarnation: before + 1 });
  await again.close();
});

it("onMember() reports a paused member as dead, and as alive when it resumes", async () => {
  const { served, foreign, seeds } = await memberBesideAnother();
  const node = await createNode({
    data: false,
    listen: { host: HOST, port: 0 },
    linkTimeoutMs: 60_000,
    cluster: {
      name: "tested",
      datacenter: "dc1",
      rack: "r2",
      tokens: "0",
      seeds,
      listen: { host: HOST, port: foreign },
    },
    ...AT_ONE,
  });
  onTestFinished(() => node.close());
  const heard: string[] = [];
  node.onMember(({ kind, member }) => {
    if (member.rack === "r1") heard.push(kind);
  });
  const hears = (kind: string) =>
    until(
      () => heard.includes(kind),
      () => `heard: ${heard.join()}`,
    );
  await until(() => node.members().some(({ finding }) => finding?.health === "alive"));
  heard.length = 0;
  served.pause();
  await hears("dead");
  served.goOn();
  await hears("alive");
  expect(heard.filter((kind) => kind !== "caught-up")).toEqual(["suspect", "dead", "alive"]);
});

it("an invalid membership record is refused and counted, and the link stays open", async () => {
  const { served, foreign, seeds } = await memberBesideAnother();
  // This one is a member like any other, but for what it is made to say.
  const node = await memberHere(foreign, seeds);
  await holds(served, 1, { state: "up", life: "active", health: "alive" });

  const ring = node.ring!;
  const { index } = ring.topology.members.find((member) => member !== ring.topology.self)!;
  const session = ring.hub.session(index)!;
  const say = (...records: Uint8Array[]) =>
    session.send(encodeMembers(encodeMemberMessage({ kind: "records", records })));
  const record: MemberRecord = {
    cluster: "tested",
    id: "stranger",
    name: "a stranger",
    datacenter: "dc1",
    rack: "r9",
    addresses: [],
    tokens: ["5"],
    capabilities: [],
    state: "active",
    epoch: "e",
    incarnation: 5,
    sequence: 5,
    since: Date.now(),
    writtenAt: Date.now(),
  };
  const say1 = (changes: Partial<MemberRecord>) => say(encodeRecord({ ...record, ...changes }));
  say1({});
  say1({ sequence: 4 });
  say1({ cluster: "another", id: "x" });
  say1({ writtenAt: Date.now() + 3_600_000, id: "x" });
  say(new Uint8Array(MAX_RECORD_BYTES + 1), new TextEncoder().encode("{}"));
  session.send(encodeMembers(Uint8Array.of(99)));
  let refused: Record<string, number> = {};
  await until(
    async () => {
      refused = await metric(served, "ringlet_members_refused");
      return refused.unreadable === 1;
    },
    () => `refused: ${JSON.stringify(refused)}`,
  );
  expect(refused).toEqual({
    backwards: 1,
    cluster: 1,
    future: 1,
    oversized: 1,
    malformed: 1,
    unreadable: 1,
    full: 0,
    gone: 0,
  });
  expect(session.isOpen).toBe(true);
  // Whoever is no member of the ring counts for none.
  expect((await metric(served, "ringlet_members")).alive).toBe(1);
});
