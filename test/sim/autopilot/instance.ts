/** A simulated application instance: the real autopilot, and real nodes, in one simulated process. */
import { Autopilot } from "../../../src/autopilot/autopilot.ts";
import type { AutopilotParts, Owner, OwnerStart } from "../../../src/autopilot/parts.ts";
import type { LogFields, Logger } from "../../../src/base/logger.ts";
import { readTopology } from "../../../src/cluster/membership/persisted.ts";
import { memberDoors } from "../../../src/doors/member-doors.ts";
import { ServedNode } from "../../../src/doors/served-node.ts";
import { collections } from "../../../src/node-lifecycle/groups.ts";
import { membership } from "../../../src/node-lifecycle/membership.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { persistOn } from "../../../src/node-lifecycle/open-disk-table.ts";
import { meetCluster } from "../../../src/node-lifecycle/start/meet-cluster.ts";
import type { Ring } from "../../../src/ring/ring.ts";
import { usersOf } from "../../../src/server/users/users.ts";
import type { LogLine, NodeSabotage, SimPlatform } from "../../../src/sim/cluster-facts.ts";
import type { SimDisk } from "../../../src/sim/disk.ts";
import { DiskInTime } from "../../../src/sim/group/disk-in-time.ts";
import type { Network } from "../../../src/sim/network.ts";
import { SERVED } from "../../../src/sim/node-facts.ts";
import { CLIENT_PORT, PEER_PORT } from "../../../src/sim/places.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import type { World } from "../../../src/sim/world.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { openStrict } from "../../../src/strict/open.ts";

/** A data directory, which can outlive its instance. */
export interface Volume {
  readonly disk: SimDisk;
  records: MemoryPersistence;
}

export type InstanceOptions = Omit<
  AutopilotParts,
  "runtime" | "log" | "transport" | "codec" | "crypto" | "listen" | "advertise" | "host"
> & {
  readonly host: string;
  /** If false, the start of a node is recorded, and never completes. */
  readonly runsNodes?: boolean;
  /** If true, a repeated stop request kills the process, as a signal without a handler does. */
  readonly diesOnRepeatedStop?: boolean;
  readonly volume?: Volume | undefined;
  readonly sabotage?: Pick<NodeSabotage, "ring"> | undefined;
};

export interface Surroundings {
  readonly world: World;
  readonly network: Network;
  readonly platform: SimPlatform;
  readonly log: LogLine[];
  /** The cluster of every node that has started. */
  readonly origins: Set<string>;
}

export class SimInstance {
  readonly options: InstanceOptions;
  readonly process: SimProcess;
  readonly pilot: Autopilot;
  /** The ring of the node that runs in this instance, if one does. */
  ring: Ring | undefined;
  /** The error with which the handover has failed. */
  handoverError: unknown;
  readonly #around: Surroundings;

  constructor(around: Surroundings, name: string, options: InstanceOptions) {
    const { world, network, platform } = around;
    const { host, volume } = options;
    const address = { host, port: PEER_PORT };
    this.#around = around;
    this.options = options;
    this.process = world.process(name);
    network.powerUp(host);
    this.pilot = new Autopilot({
      ...options,
      runtime: this.process,
      log: this.#logger(),
      transport: network.transport(this.process, host),
      codec: platform.codec,
      crypto: platform.crypto,
      listen: address,
      advertise: address,
      host: {
        stored: async () => volume && readTopology(volume.records),
        start: (start) => this.#startNode(start),
        discard: async (why) => {
          if (volume === undefined) return;
          world.sometimes.hit(`a data directory is discarded: ${why}`);
          volume.disk.empty();
          volume.records = new MemoryPersistence();
        },
      },
    });
    void this.pilot.start();
  }

  get host(): string {
    return this.options.host;
  }

  /** Hands over and exits, as on SIGTERM. */
  stop(graceMs: number): void {
    if (this.pilot.state.isStopping && this.options.diesOnRepeatedStop) this.process.kill();
    if (!this.process.isAlive) return;
    void this.pilot
      .handOver(graceMs)
      .catch((error: unknown) => {
        this.handoverError = error;
      })
      .then(() => this.pilot.close())
      .then(() => this.process.kill());
  }

  /** Kills the process. With "power", its peers are not notified. */
  crash(how: "process" | "power"): void {
    if (how === "power") this.#around.network.powerDown(this.host);
    this.process.kill();
    if (how === "power") this.options.volume?.disk.losePower();
  }

  async #startNode({ transport, address, joined }: OwnerStart): Promise<Owner> {
    const { platform, network, origins } = this.#around;
    const { process, host } = this;
    const { volume, given, secret, sabotage } = this.options;
    if (joined !== undefined) origins.add(joined.topology.document.origin);
    if (this.options.runsNodes === false) return new Promise(() => {});
    const persistence = volume && new DiskInTime(volume.records, process);
    const options = { listen: address, tokens: "0", ...(secret !== undefined && { secret }) };
    const { crypto, codec } = platform;
    const common = { options, transport, crypto, codec };
    const log = this.#logger();
    const { persisted, defaults } = await meetCluster({
      ...common,
      runtime: process,
      log,
      given,
      persistence,
      joined,
    });
    const disk = volume?.disk.lend(process, () => process.isAlive);
    const kernel = platform.takeKernel();
    process.onKill(() => platform.releaseKernel(kernel));
    const node = new RingletNode({
      runtime: process,
      kernel,
      log,
      settings: given,
      defaults,
      cluster: membership({ ...common, persisted }),
      table: disk && persistOn(disk),
      groups: collections,
      persistence,
    });
    sabotage?.ring?.(node.ring!);
    const storage = disk && persistence && { disk, persistence, fsync: given.fsync };
    const strict = openStrict({ node, disk: storage, ...platform.strict! });
    const served = new ServedNode({ node, ...SERVED, strict, member: memberDoors });
    await usersOf(served.dispatcher).open(persistence);
    await node.start();
    await strict?.group.start();
    const clients = network.transport(process, host);
    await served.listen((accept) => clients.listen({ host, port: CLIENT_PORT }, accept));
    this.ring = node.ring;
    const close = async () => {
      this.ring = undefined;
      await strict?.group.close();
      await served.close();
    };
    return { served, drain: () => served.drain(), close };
  }

  #logger(): Logger {
    const { log, world } = this.#around;
    const say = (level: LogLine["level"]) => (message: string, fields?: LogFields) => {
      log.push({ level, node: this.process.name, atMs: world.nowMs, message, fields });
    };
    return { debug() {}, info: say("info"), warn: say("warn"), error: say("error") };
  }
}
