/**
 * Simulates one run of offline pages. Three devices with two tabs each, and an ordinary client,
 * write to a standalone node or a strict cluster while faults occur. Then everything heals, and the
 * checkers compare what the applications saw with the server's data.
 */
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import { isError } from "../../../src/sim/client/replies.ts";
import { places, SimCluster, type SimNode, type SimPlatform } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { START_MS } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { type OpeningParts, openStrict } from "../../../src/strict/open.ts";
import { checkOffline, difference, OfflineHistory } from "../checkers/offline/offline.ts";
import type { Contents } from "../checkers/offline/room.ts";
import { UNSIGNED_TICKETS } from "../unsigned-tickets.ts";
import { Device } from "./device.ts";
import {
  DEVICE_FAULTS,
  DEVICES_PER_SUBJECT,
  drawClockError,
  type FaultName,
  SERVER_FAULTS,
} from "./faults.ts";
import { drawWrite, PASSWORD, ROOMS, request, type Scene, SECRET, sleep, USERS } from "./scene.ts";
import { LONG_TTL_MS, readRoom, SHORT_TTL_MS } from "./workload.ts";

export interface OfflineRunOptions extends WorldOptions, Pick<OpeningParts, "lua"> {
  /** Supplies the kernels of cluster members. */
  readonly platform: SimPlatform;
  /** Returns a new instance of types.wasm. */
  readonly loadTypes: () => KernelExports;
  /** If true, the server is a strict cluster of three members instead of a standalone node. */
  readonly isStrict?: boolean;
  /** The faults that may occur. By default, the seed selects about half of all kinds. */
  readonly faults?: readonly FaultName[] | undefined;
}

export interface OfflineRunReport {
  readonly problems: readonly Problem[];
  /** The number of all writes, and of those whose call never returned. */
  readonly writes: number;
  readonly unanswered: number;
  readonly sometimes: Sometimes;
  /** Identifies the sequence of events. */
  readonly hash: string;
}

/** The length of the period with writes and faults, and the limit for healing, in ms. */
const DURATION_MS = 5000;
const HEALING_MS = 180_000;
/** Pages notice a clock jump and the writes of other tabs within this many ms. */
const NOTICE_MS = 2500;
const FAULTS = { ...DEVICE_FAULTS, ...SERVER_FAULTS };

export async function runOffline(options: OfflineRunOptions): Promise<OfflineRunReport> {
  return new OfflineRun(options).run();
}

class OfflineRun {
  readonly #options: OfflineRunOptions;
  readonly #scene: Scene;
  readonly #devices: readonly Device[];
  #isOver = false;

  constructor(options: OfflineRunOptions) {
    const { platform, loadTypes, lua, isStrict = false } = options;
    const world = new World({ ...options, seed: `offline/${options.seed}` });
    const random = world.random.fork("plan");
    const latencyMs = random.pick([1, 10, 50]);
    const internet = { ...CALM_PATH, latencyMs, jitterMs: latencyMs / 2, cutChance: 0.05 };
    const isUser = (host: string) => USERS.some((user) => user === host);
    const network = new Network(world, {
      path: (from, to) => (isUser(from) || isUser(to) ? internet : CALM_PATH),
    });
    const kernels = isStrict ? {} : { takeKernel: loadTypes, releaseKernel: () => {} };
    const cluster = new SimCluster(
      world,
      network,
      { ...platform, ...kernels },
      {
        places: places({ dc: isStrict ? 3 : 1 }),
        settings: drawSettings(random, isStrict),
        disks: true,
        services: (node, disk) => ({
          tickets: UNSIGNED_TICKETS,
          strict: openStrict({ node, disk, makeKernel: loadTypes, lua }),
        }),
      },
    );
    const history = new OfflineHistory();
    const hasLargeValues = random.chance(0.15);
    const { codec } = platform;
    this.#options = options;
    this.#scene = { world, cluster, history, problems: [], codec, loadTypes, hasLargeValues };
    this.#devices = USERS.map((user) => new Device(this.#scene, user));
    for (const device of this.#devices) device.setClock(drawClockError(random));
  }

  async run(): Promise<OfflineRunReport> {
    const { world, cluster, history, problems } = this.#scene;
    cluster.startAll();
    if (await this.#await("the servers to start", () => this.#isServing)) await this.#exercise();
    const facts = { failures: world.failures, log: cluster.log };
    problems.push(...checkErrors([], { ...facts, lossExpected: false, clocksAreOff: false }));
    cluster.end();
    const { sometimes, trace } = world;
    const unanswered = history.writes.filter(({ call }) => call === undefined).length;
    return { problems, writes: history.writes.length, unanswered, sometimes, hash: trace.hash };
  }

  async #exercise(): Promise<void> {
    const { world, history, problems } = this.#scene;
    const devices = this.#devices;
    for (const device of devices) device.start();
    const stranger = new Device(this.#scene, "stranger", SECRET);
    stranger.open(0);
    const work = [this.#injectFaults(), this.#client(), ...devices.map((one) => this.#user(one))];
    await this.#finish("the faults to end", Promise.all(work));
    stranger.tabs[0]!.process.kill();
    // With short tickets, the devices might never be online at the same time.
    for (const device of devices) device.ticketMs = LONG_TTL_MS;
    // A page on a dead connection believes that it is online until a ping or a write fails.
    for (const { browser } of devices) browser.wake();
    const isSynced = () => this.#isServing && devices.every((device) => device.isSynced);
    await world.advance(NOTICE_MS);
    if (!(await this.#await("the pages to synchronize", isSynced))) return;
    await world.advance(SHORT_TTL_MS + NOTICE_MS);
    if (!(await this.#await("the pages to synchronize", isSynced))) return;
    if (!(await this.#finish("the final reads", this.#readServers()))) return;
    for (const device of devices) device.lookFinally();
    problems.push(...checkOffline(history));
  }

  get #isServing(): boolean {
    return this.#scene.cluster.nodes.every(
      ({ served }) => served?.clientPort && (served.dispatcher.strict?.group.isReady ?? true),
    );
  }

  /** Advances time until `condition` is true. Reports a problem and returns false otherwise. */
  async #await(what: string, condition: () => boolean): Promise<boolean> {
    if (await this.#scene.world.until(condition, HEALING_MS)) return true;
    const pages = this.#devices.map((device) => device.description).join(" | ");
    this.#report("liveness", `timed out waiting for ${what}. ${pages}`);
    return false;
  }

  async #finish(what: string, work: Promise<unknown>): Promise<boolean> {
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    work.then(done, done);
    if (!(await this.#await(what, () => isDone))) return false;
    await work;
    return true;
  }

  #report(checker: string, text: string): void {
    this.#scene.problems.push({ checker, text, operations: [] });
  }

  async #user(device: Device): Promise<void> {
    const { world } = this.#scene;
    const random = world.random.fork(`user ${device.name}`);
    while (!this.#isOver) {
      await sleep(world, random.exponential(250));
      device.write(1 + random.below(2));
    }
  }

  /** Writes to all rooms with MULTI and EXEC. */
  async #client(): Promise<void> {
    const scene = this.#scene;
    const { world, cluster } = scene;
    const random = world.random.fork("client");
    while (!this.#isOver) {
      await sleep(world, random.exponential(200));
      const facts = { author: "client", tab: "client", isForbidden: false };
      const write = drawWrite(scene, random, { ...facts, rooms: [random.pick(ROOMS)] });
      const commands = [["MULTI"], ...write.commands, ["EXEC"]];
      const replies = await request(scene, random.pick(cluster.nodes), commands);
      if (Array.isArray(replies?.at(-1))) write.call = { isAccepted: true, atMs: world.nowMs };
    }
  }

  async #injectFaults(): Promise<void> {
    const scene = this.#scene;
    const { world, cluster } = scene;
    const random = world.random.fork("faults");
    const all = random.shuffled(Object.keys(FAULTS) as FaultName[]);
    const names = this.#options.faults ?? all.slice(0, 3 + random.below(all.length - 2));
    const end = world.nowMs + DURATION_MS;
    const active: unknown[] = [];
    let isServerFaulty = false;
    while (world.nowMs < end) {
      await sleep(world, random.exponential(300));
      const name = random.pick(names);
      const isOfServer = name in SERVER_FAULTS;
      if (isOfServer && isServerFaulty) continue;
      if (name === "burst" && world.sometimes.of("fault: burst") !== 0) continue;
      const leader = cluster.nodes.find(({ served }) => served?.dispatcher.strict?.group.leads);
      const node = leader !== undefined && random.chance(0.6) ? leader : random.pick(cluster.nodes);
      const device = random.pick(this.#devices);
      const lasts = () => sleep(world, random.between(10, 2000));
      world.sometimes.hit(`fault: ${name}`);
      if (isOfServer && node === leader) world.sometimes.hit("a fault hits the leader");
      world.trace.note(`fault: ${name} of ${isOfServer ? node.host : device.name}`);
      isServerFaulty ||= isOfServer;
      const fault = Promise.resolve(FAULTS[name]({ scene, random, device, node, lasts }));
      active.push(
        fault.then(() => {
          if (isOfServer) isServerFaulty = false;
        }),
      );
    }
    this.#isOver = true;
    await Promise.all(active);
  }

  async #readServers(): Promise<void> {
    const { cluster, history, world } = this.#scene;
    for (const room of ROOMS) {
      for (const node of cluster.nodes) {
        const contents = await this.#read(node, room);
        const wrong = difference(contents, history.server.get(room) ?? contents);
        if (wrong !== undefined) this.#report("equal", `${node.host} differs: ${wrong}`);
        history.server.set(room, contents);
      }
      const late = history.server.get(room)!.get(`${room}expiring-late`);
      const setAtMs = Number(late?.split(" ").at(-1)) - LONG_TTL_MS - START_MS;
      if (setAtMs < 0 || setAtMs > world.nowMs) {
        this.#report("clocks", `an expiry in ${room} does not count from the server's time`);
      }
    }
  }

  async #read(node: SimNode, room: string): Promise<Contents> {
    const reads = readRoom(room);
    let step = reads.next();
    while (!step.done) {
      const [reply] = (await request(this.#scene, node, [step.value])) ?? [];
      if (reply === undefined || isError(reply)) await sleep(this.#scene.world, 100);
      else step = reads.next(reply);
    }
    return step.value;
  }
}

function drawSettings(random: Random, isStrict: boolean): Partial<SettingValues> {
  const common = {
    password: PASSWORD,
    offlineDevices: DEVICES_PER_SUBJECT,
    // The log is so short that crashes often interrupt its compaction.
    rewriteMinBytes: random.pick([1024, 16_384]),
    changesBufferBytes: 64 * 1024,
  };
  if (!isStrict) return { ...common, fsync: random.pick(["always", "everysec"] as const) };
  const raft = { groupHeartbeatMs: 150, groupElectionMs: 600, groupSnapshotEntries: 100 };
  return { ...common, ...raft, strictDatabases: "0", fsync: "always" };
}
