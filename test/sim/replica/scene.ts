/** Servers and clients with replicas in simulated time. The simulator and the unit tests share it. */
import { RingletError } from "../../../src/base/errors.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { ReplicaClient, ReplicaFactory } from "../../../src/client/replica-hook.ts";
import type { ClientCodec } from "../../../src/codec/client-codec.ts";
import { RemoteClient } from "../../../src/edge/remote-client.ts";
import { ClientReplica } from "../../../src/replica/client-replica.ts";
import { type ReplicaOptions, readReplicaOptions } from "../../../src/replica/replica-options.ts";
import { places, SimCluster, type SimPlatform } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { CLIENT_PORT } from "../../../src/sim/places.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { type OpeningParts, openStrict } from "../../../src/strict/open.ts";
import { UNSIGNED_TICKETS } from "../unsigned-tickets.ts";

export interface SceneOptions extends WorldOptions, Pick<OpeningParts, "lua"> {
  /** Supplies the kernels of cluster members. */
  readonly platform: SimPlatform;
  /** Returns a new instance of types.wasm. */
  readonly loadTypes: () => KernelExports;
  /** The clusters have three members. */
  readonly mode: "standalone" | "strict" | "ring";
  /** The one-way delay between applications and servers, in ms. */
  readonly latencyMs?: number;
  readonly settings?: Partial<SettingValues>;
}

export interface ApplicationOptions {
  /** Default: no replica. */
  readonly replica?: ReplicaOptions;
  readonly password?: () => string;
  readonly database?: number;
  /** The index of the member that the client tries first. Default: 0. */
  readonly first?: number;
}

export const PASSWORD = "password";
const DIAL_MS = 5000;
const START_MS = 60_000;

export class ReplicaScene {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly options: SceneOptions;

  constructor(options: SceneOptions) {
    const { platform, loadTypes, lua, mode, latencyMs = 5 } = options;
    const world = new World(options);
    const internet = { ...CALM_PATH, latencyMs, jitterMs: latencyMs / 2, cutChance: 0.2 };
    const network = new Network(world, {
      path: (from, to) => ([from, to].some((host) => /^app /.test(host)) ? internet : CALM_PATH),
    });
    const kernels = mode === "standalone" ? { takeKernel: loadTypes, releaseKernel: () => {} } : {};
    const strict = { strictDatabases: "0,1", groupHeartbeatMs: 100, groupElectionMs: 400 };
    this.cluster = new SimCluster(
      world,
      network,
      { ...platform, ...kernels },
      {
        places: places({ dc: mode === "standalone" ? 1 : 3 }),
        settings: {
          password: PASSWORD,
          fsync: "always",
          ...(mode === "strict" && strict),
          ...options.settings,
        },
        disks: true,
        services: (node, disk) => ({
          tickets: UNSIGNED_TICKETS,
          strict: openStrict({ node, disk, makeKernel: loadTypes, lua }),
        }),
      },
    );
    this.world = world;
    this.options = options;
  }

  get isServing(): boolean {
    return this.cluster.nodes.every(
      ({ served }) => served?.clientPort && (served.dispatcher.strict?.group.isReady ?? true),
    );
  }

  /** Starts the servers. Resolves to false if they do not serve in time. */
  start(): Promise<boolean> {
    this.cluster.startAll();
    return this.world.until(() => this.isServing, START_MS);
  }

  application(name: string, options: ApplicationOptions = {}): Application {
    return new Application(this, `app ${name}`, options);
  }

  /** Blocks or unblocks both directions between a host and all members. */
  setCutOff(host: string, isCutOff: boolean): void {
    const { network, nodes } = this.cluster;
    for (const node of nodes) {
      network[isCutOff ? "block" : "unblock"](host, node.host);
      network[isCutOff ? "block" : "unblock"](node.host, host);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.schedule(ms, "wait", resolve));
  }
}

/** A process with one client, whose clocks can drift and whose device can sleep. */
export class Application {
  readonly host: string;
  readonly process: SimProcess;
  readonly db: RemoteClient<"text">;
  readonly warnings: string[] = [];
  readonly #world: World;
  /** The monotonic clock showed `#monotonic` at the simulated time `#since`. */
  #monotonic = 0;
  #since = 0;
  #rate = 1;

  constructor(scene: ReplicaScene, host: string, options: ApplicationOptions) {
    const { world, cluster } = scene;
    const { replica, password = () => PASSWORD, database, first = 0 } = options;
    const process = world.process(host);
    const transport = cluster.network.transport(process, host);
    const hosts = cluster.nodes.map((node) => node.host);
    const platform = {
      loadKernel: async () => scene.options.loadTypes(),
      warn: (message: string) => void this.warnings.push(message),
    };
    const factory: ReplicaFactory | undefined = replica && {
      attach: (client: ReplicaClient) =>
        new ClientReplica(client, platform, readReplicaOptions(replica)),
    };
    this.host = host;
    this.process = process;
    this.#world = world;
    this.db = new RemoteClient({
      runtime: {
        now: () => process.now(),
        monotonic: () => this.#readMonotonic(),
        randomBytes: (length) => process.randomBytes(length),
        after: (ms, task) => process.after(ms, task),
        every: (ms, task) => process.every(ms, task),
      },
      codec: scene.options.platform.codec as ClientCodec,
      addresses: hosts.map((_, at) => hosts[(first + at) % hosts.length]!),
      dial: (address) =>
        transport.dial({ host: address, port: CLIENT_PORT }, DIAL_MS).catch((cause) => {
          // A WebSocket does not report why it has failed.
          throw new RingletError("DIAL_FAILED", "the connection failed", { cause });
        }),
      onWake: () => () => {},
      password,
      database,
      as: "text",
      replica: factory,
    });
  }

  /** Makes both clocks run at this rate. */
  drift(rate: number): void {
    this.#setMonotonicRate(rate);
    this.process.clock.drift(this.#world.nowMs, rate);
  }

  /** Stops the process and its monotonic clock. Returns a function that wakes the device. */
  suspend(): () => void {
    const rate = this.#rate;
    this.process.pause();
    this.#setMonotonicRate(0);
    return () => {
      this.#setMonotonicRate(rate);
      this.process.resume();
    };
  }

  #setMonotonicRate(rate: number): void {
    this.#monotonic = this.#readMonotonic();
    this.#since = this.#world.nowMs;
    this.#rate = rate;
  }

  #readMonotonic(): number {
    return this.#monotonic + (this.#world.nowMs - this.#since) * this.#rate;
  }
}
