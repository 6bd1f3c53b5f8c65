/** Simulated operator actions on a healthy cluster, including mistakes. */
import { SimNode } from "../../../src/sim/cluster.ts";
import { request, sleep } from "../offline/scene.ts";
import { demand, hostsOf, type Scene } from "./scene.ts";

/** The state of the cluster after an action, in which the failure tolerance is checked. */
export interface Aftermath {
  /** The member that is down or cannot store. */
  readonly impaired?: SimNode;
  /** Removes the cause. The cluster must then recover by itself. */
  mend?(): void;
}

/** The first five are of different kinds, so that a few seeds cover every kind. */
export const ACTIONS = {
  "restore-one": restoreOne,
  "clocks-forward": (scene) => stepClocks(scene, STEP_MS),
  exchange,
  "fill-memory": fillMemory,
  "copy-all": copyAll,
  "copy-one": copyOne,
  "restore-all": restoreAll,
  "move-one": moveOne,
  "move-all": (scene) => moveAll(scene, newHosts(scene)),
  "clocks-back": (scene) => stepClocks(scene, -STEP_MS),
  "fill-disk": fillDisk,
  "stop-one": stopOne,
} satisfies Record<string, (scene: Scene) => Promise<Aftermath>>;

export type ActionName = keyof typeof ACTIONS;

/** The setting `repairSettleMs` of the runs. Tombstones last up to twice as long. */
export const REPAIR_SETTLE_MS = 2000;
/** The time in which a copy has connected to every member that it can, in ms. */
const COPY_MS = 2000;
const STEP_MS = 8 * 3_600_000;
const TTL_MS = 60_000;

/** Clones a member's machine, and adds the clone to the peer list as if it were a new member. */
async function copyOne(scene: Scene): Promise<Aftermath> {
  const { cluster, world } = scene;
  const original = pickMember(scene);
  const host = newHosts(scene)[0]!;
  const copy = await copyOf(scene, original, host);
  scene.note("a copy started beside its original", [original, copy]);
  copy.peers = [...hostsOf(cluster.nodes), host];
  copy.start();
  await sleep(world, COPY_MS);
  await request(scene, copy, [["FLUSHALL"]]);
  if (copy.refusal !== undefined) scene.note(`a copy was refused with ${copy.refusal.code}`);
  // Once the original has stopped, a copy cannot be told from a member that has moved.
  copy.end();
  return {};
}

/** Starts a test cluster from copies of all disks, with the same secret, and empties it. */
async function copyAll(scene: Scene): Promise<Aftermath> {
  const hosts = newHosts(scene);
  const copies = await Promise.all(
    scene.cluster.nodes.map((node, at) => copyOf(scene, node, hosts[at]!)),
  );
  scene.note("a cluster started from copies", copies);
  for (const copy of copies) {
    copy.peers = hosts;
    copy.start();
  }
  await sleep(scene.world, COPY_MS);
  for (const copy of copies) {
    await demand(scene, "liveness", async () => {
      const [reply] = (await request(scene, copy, [["FLUSHALL"]])) ?? [];
      if (reply === "OK") return undefined;
      return `the copy ${copy.host} answers FLUSHALL with ${JSON.stringify(reply)}`;
    });
  }
  return {
    mend() {
      for (const copy of copies) copy.end();
    },
  };
}

/** Returns one member to a snapshot of its volume, which may be older than the tombstones. */
async function restoreOne(scene: Scene): Promise<Aftermath> {
  const { random, world, ledger } = scene;
  const node = pickMember(scene);
  const image = await node.copyDisk();
  await ledger.write(node, 20);
  const isOld = random.chance(0.7);
  // A copy from the last second may pass as current: see docs/operations/recovery.md.
  await sleep(world, (isOld ? 4 : 1) * REPAIR_SETTLE_MS);
  scene.note(`a member returned to ${isOld ? "an old" : "a recent"} copy of its disk`, [node]);
  await node.restoreDisk(image);
  await sleep(world, random.between(0, 1000));
  node.start();
  return {};
}

/** Stops all members, and restores each from a copy that was taken then. */
async function restoreAll(scene: Scene): Promise<Aftermath> {
  const { nodes } = scene.cluster;
  for (const node of nodes) node.crash("process");
  for (const node of nodes) await node.restoreDisk(await node.copyDisk());
  await sleep(scene.world, 4 * REPAIR_SETTLE_MS);
  await startInAnyOrder(scene);
  return {};
}

/** Restarts a member at a new address. The others get the new list at their next start. */
async function moveOne(scene: Scene): Promise<Aftermath> {
  const { cluster, random, world } = scene;
  const node = random.pick(cluster.nodes);
  if (!node.forgets("power") && random.chance(0.5)) node.crash("power");
  node.moveTo(newHosts(scene)[0]!);
  scene.note("a member moved", [node]);
  for (const member of cluster.nodes) member.peers = hostsOf(cluster.nodes);
  await sleep(world, random.between(0, 1000));
  node.start();
  return {};
}

/** Gives each member the address of another, as a container network may after a restart. */
function exchange(scene: Scene): Promise<Aftermath> {
  const hosts = hostsOf(scene.cluster.nodes);
  const by = 1 + scene.random.below(hosts.length - 1);
  return moveAll(scene, [...hosts.slice(by), ...hosts.slice(0, by)]);
}

async function moveAll(scene: Scene, hosts: readonly string[]): Promise<Aftermath> {
  const { nodes } = scene.cluster;
  for (const [at, node] of nodes.entries()) {
    node.moveTo(hosts[at]!);
    node.peers = hosts;
  }
  scene.note("all members moved", nodes);
  await startInAnyOrder(scene);
  return {};
}

/** Steps all clocks. The cluster must follow, if need be after a command that its status prints. */
async function stepClocks(scene: Scene, byMs: number): Promise<Aftermath> {
  const { cluster, random, world } = scene;
  const apartMs = random.pick([0, 300]);
  for (const node of random.shuffled(cluster.nodes)) {
    node.jumpClock(byMs);
    await sleep(world, random.between(0, apartMs));
  }
  const node = random.pick(cluster.nodes);
  await demand(scene, "time", async () => {
    const key = `expiring${Math.round(world.nowMs)}`;
    const set = ["SET", key, "1", "PXAT", String(node.process!.now() + TTL_MS)];
    const replies = await request(scene, node, [set, ["PTTL", key]]);
    if (Math.abs(Number(replies?.[1]) - TTL_MS) < TTL_MS / 10) return undefined;
    const { summary } = scene.statusAt(node)!;
    const [remedy] = /CONFIG SET [\w-]+ \w+/.exec(summary) ?? [];
    if (remedy !== undefined) {
      scene.note("the operator ran the command that status printed", [node]);
      await request(scene, node, [remedy.split(" ")]);
    }
    return `a key that expires in ${TTL_MS} ms gets ${JSON.stringify(replies)}, and ${node.host} reports "${summary}"`;
  });
  return {};
}

async function fillMemory(scene: Scene): Promise<Aftermath> {
  const node = pickMember(scene);
  const { settings } = node.served!.node;
  scene.note("a member's memory was full", [node]);
  settings.set("maxMemoryBytes", 1);
  await scene.ledger.write(node, 20);
  return { impaired: node, mend: () => settings.set("maxMemoryBytes", 0) };
}

async function fillDisk(scene: Scene): Promise<Aftermath> {
  const node = pickMember(scene);
  scene.note("a member's disk was full", [node]);
  node.disk!.maxBytes = 0;
  await scene.ledger.write(node, 20);
  const mend = () => {
    node.disk!.maxBytes = Number.POSITIVE_INFINITY;
  };
  return { impaired: node, mend };
}

/** Stops a member for longer than tombstones last. Its disk stays intact. */
async function stopOne(scene: Scene): Promise<Aftermath> {
  const node = pickMember(scene);
  scene.note("a member had a long outage", [node]);
  node.crash("process");
  await sleep(scene.world, 2 * REPAIR_SETTLE_MS);
  return { impaired: node, mend: () => node.start() };
}

/** Prefers a Raft leader, whose failure has more consequences. */
function pickMember({ cluster: { nodes }, random }: Scene): SimNode {
  const leaders = nodes.filter(({ served }) => served?.dispatcher.strict?.group.leads);
  return random.pick(leaders.length > 0 && random.chance(0.3) ? leaders : nodes);
}

async function copyOf({ cluster, copies }: Scene, node: SimNode, host: string): Promise<SimNode> {
  const copy = new SimNode(cluster, { ...node.place, host });
  copies.push(copy);
  copy.jumpClock(node.clockOffMs);
  await copy.restoreDisk(await node.copyDisk());
  return copy;
}

async function startInAnyOrder({ cluster, random, world }: Scene): Promise<void> {
  const apartMs = random.pick([0, 1000]);
  for (const node of random.shuffled(cluster.nodes)) {
    node.start();
    await sleep(world, random.between(0, apartMs));
  }
}

/** Returns an address for each member in an unused subnet. They sort unlike the present ones. */
function newHosts({ cluster, copies, random }: Scene): string[] {
  const used = hostsOf([...cluster.nodes, ...copies]).map((host) => Number(host.split(".")[2]));
  const subnet = Math.max(...used) + 1;
  return random.shuffled(cluster.nodes.map((_, at) => `10.0.${subnet}.${at + 1}`));
}
