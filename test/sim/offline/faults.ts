/** The faults of a run of offline pages. Each one resolves when it has been undone. */
import type { SimNode } from "../../../src/sim/cluster.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { Device } from "./device.ts";
import { request, type Scene, SHARED_ROOMS, sleep } from "./scene.ts";

export interface FaultTarget {
  readonly scene: Scene;
  readonly random: Random;
  readonly device: Device;
  /** In a strict cluster, this is usually the leader. */
  readonly node: SimNode;
  /** Waits for the duration of the fault. */
  readonly lasts: () => Promise<void>;
}

type Fault = (target: FaultTarget) => Promise<unknown> | undefined;

/** The number of devices that the server stores for one subject. */
export const DEVICES_PER_SUBJECT = 2;
const YEAR_MS = 365 * 24 * 3_600_000;
/** A tab takes the connection from a tab that is frozen for this long, in ms. */
const FROZEN_MS = 11_000;

export const drawClockError = (random: Random): number =>
  random.pick([0, 3000, 2 * 3_600_000, 20 * YEAR_MS]) * random.pick([-1, 1]);

export const DEVICE_FAULTS = {
  async "no network"({ scene, device, lasts }) {
    const { network, nodes } = scene.cluster;
    for (const { host } of nodes) network.block(device.name, host);
    await loseReplies(scene, device, lasts);
    for (const { host } of nodes) network.unblock(device.name, host);
    device.browser.wake();
  },
  "lost replies": ({ scene, device, lasts }) => loseReplies(scene, device, lasts),
  /** The requests of a connection arrive after the page has given it up, and sent them again. */
  async "delayed requests"({ scene, device, random, lasts }) {
    const connections = connectionsOf(scene, device);
    for (const connection of connections) connection.stall(connection.dialler, true);
    device.write(2);
    await sleep(scene.world, random.between(0, 200));
    for (const { page } of device.tabs) void page?.close();
    await sleep(scene.world, 4 * device.browser.maxDelayMs);
    device.start();
    await lasts();
    for (const connection of connections) connection.stall(connection.dialler, false);
  },
  async "cut connection"({ scene, device, random }) {
    device.write(3);
    await sleep(scene.world, random.between(0, 100));
    const kind = random.pick(["reset", "fin", "half-open", "silent"] as const);
    for (const connection of connectionsOf(scene, device)) connection.cut(kind);
  },
  async "killed tab"({ scene, device, random, lasts }) {
    device.write(2);
    await sleep(scene.world, random.exponential(2 * device.browser.maxDelayMs));
    const slots = random.pick([[0], [1], [0, 1]]);
    for (const slot of slots) device.tabs[slot]!.process.kill();
    if (random.chance(0.5)) await lasts();
    for (const slot of slots) device.open(slot);
  },
  async "closed page"({ device, random, lasts }) {
    const slot = random.below(2);
    device.write(2);
    void device.tabs[slot]!.page?.close();
    await lasts();
    device.open(slot);
  },
  async "frozen tab"({ scene, device, random, lasts }) {
    const { process } = random.pick(device.tabs);
    process.pause();
    await (random.chance(0.5) ? lasts() : sleep(scene.world, FROZEN_MS));
    process.resume();
    device.write(2);
  },
  async "full store"({ device, lasts }) {
    device.browser.isFull = true;
    await lasts();
    device.browser.isFull = false;
  },
  "deleted store"({ scene, device, random }) {
    const { deletions } = scene.history;
    const isClosed = random.chance(0.5);
    if (isClosed) for (const { process } of device.tabs) process.kill();
    deletions.set(device.name, (deletions.get(device.name) ?? 0) + 1);
    // Devices of deleted stores may register late, and displace the current device.
    if (deletions.get(device.name)! >= DEVICES_PER_SUBJECT) scene.history.evicted.add(device.name);
    device.browser.deleteStore(random.chance(0.5));
    if (isClosed) device.start();
    return undefined;
  },
  "clock jump": ({ device, random }) => void device.setClock(drawClockError(random)),
  async "expired tickets"({ device, lasts }) {
    device.ticketOutages++;
    await lasts();
    device.ticketOutages--;
  },
  /** The user opens the application on further devices. */
  "evicted device"({ scene, device, node, random }) {
    scene.history.evicted.add(device.name);
    const registrations = Array.from({ length: DEVICES_PER_SUBJECT }, () => {
      const id = `another-device-${random.u32()}`;
      return ["RINGLET", "SYNC", id, "NEW", "1024", "", `${SHARED_ROOMS[0]}none`];
    });
    return request(scene, node, [["HELLO", "3"], ...registrations], device.ticket());
  },
  /** More writes than may be unconfirmed at once. */
  burst: ({ device }) => void device.write(140),
} satisfies Record<string, Fault>;

/** At most one of these is active at a time. */
export const SERVER_FAULTS = {
  /** The crash comes before one of the next changes to the disk, or after all of them. */
  async crash({ scene, node, device, random, lasts }) {
    const isSynced = scene.cluster.facts.settings.fsync === "always";
    const how = isSynced && random.chance(0.5) ? "power" : "process";
    let changes = random.below(12);
    node.disk!.onChange = (what) => {
      if (changes-- !== 0) return;
      scene.world.sometimes.hit(`a crash comes before ${what.split(" ")[0]}`);
      node.crash("process");
    };
    device.write(3);
    await sleep(scene.world, random.between(0, 400));
    node.disk!.onChange = () => {};
    node.crash(how);
    await lasts();
    node.start();
  },
  async "memory limit"({ scene, random, lasts }) {
    const { nodes } = scene.cluster;
    const [info] = (await request(scene, nodes[0]!, [["INFO", "memory"]])) ?? [];
    const used = Number(/used_memory:(\d+)/.exec(String(info))?.[1] ?? 1);
    const limit = random.pick([1, used + random.below(1000)]);
    for (const { served } of nodes) served?.node.settings.set("maxMemoryBytes", limit);
    await lasts();
    for (const { served } of nodes) served?.node.settings.set("maxMemoryBytes", 0);
  },
  async pause({ node, lasts }) {
    node.pause();
    await lasts();
    node.resume();
  },
  async partition({ scene, node, lasts }) {
    const { network, nodes } = scene.cluster;
    const directions = nodes.flatMap(({ host }) => [
      [host, node.host] as const,
      [node.host, host] as const,
    ]);
    for (const direction of directions) network.block(...direction);
    await lasts();
    for (const direction of directions) network.unblock(...direction);
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof DEVICE_FAULTS | keyof typeof SERVER_FAULTS;

const connectionsOf = ({ cluster }: Scene, device: Device) =>
  cluster.nodes.flatMap(({ host }) => cluster.network.between(device.name, host));

/** Holds back everything that the servers send to a device, and then discards it. */
async function loseReplies(scene: Scene, device: Device, lasts: () => Promise<void>) {
  const { network, nodes } = scene.cluster;
  for (const { host } of nodes) network.block(host, device.name);
  await lasts();
  for (const connection of connectionsOf(scene, device)) connection.cut("reset");
  for (const { host } of nodes) network.unblock(host, device.name);
}
