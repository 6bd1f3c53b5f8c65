/** A simulated platform that runs application instances, with its name service and its network. */
import type { HostPort } from "../../../src/base/host-port.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { TopologyDocument } from "../../../src/cluster/membership/document.ts";
import type { Reply } from "../../../src/sim/client/replies.ts";
import type { LogLine, SimPlatform } from "../../../src/sim/cluster-facts.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { CLIENT_PORT, PEER_PORT } from "../../../src/sim/places.ts";
import type { World } from "../../../src/sim/world.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { PASSWORD, request } from "../offline/scene.ts";
import { type InstanceOptions, SimInstance, type Surroundings, type Volume } from "./instance.ts";

/** Database 0 is a ring database, and database 1 is strict. Short timeouts keep histories short. */
export const SETTINGS: Partial<SettingValues> = {
  password: PASSWORD,
  strictDatabases: "1",
  fsync: "always",
  pingIntervalMs: 400,
  linkTimeoutMs: 1000,
  dialTimeoutMs: 400,
  reconnectMinMs: 20,
  reconnectMaxMs: 300,
  requestTimeoutMs: 500,
  drainTimeoutMs: 1000,
  groupHeartbeatMs: 100,
  groupElectionMs: 400,
  memberGossipMs: 500,
  // Anti-entropy could hide a handover that copies too little.
  repairIntervalMs: 0,
};

export class Deployment implements Surroundings {
  readonly world: World;
  readonly network: Network;
  readonly platform: SimPlatform;
  readonly log: LogLine[] = [];
  readonly origins = new Set<string>();
  /** The options of the instances that start from now on. */
  template: Partial<InstanceOptions> = {};
  hasVolumes = false;
  /** The probability that an answer of the name service omits an instance. */
  omitChance = 0;
  /** The probability that a new instance gets the address that was freed last. */
  reuseChance = 0;
  /** How long a new instance must have been ready before a paced rollout continues, in ms. */
  minReadyMs = 8000;
  /** The value that bootstrap.claim has stored. */
  claimed: string | undefined;
  readonly #instances: SimInstance[] = [];
  #freed: string[] = [];
  #blocked: (readonly [from: string, to: string])[] = [];

  constructor(world: World, platform: SimPlatform, latencyMs = 1) {
    const path = { ...CALM_PATH, latencyMs, jitterMs: latencyMs };
    this.world = world;
    this.platform = platform;
    this.network = new Network(world, { path: () => path });
  }

  /** The running instances, oldest first. */
  get instances(): SimInstance[] {
    return this.#instances.filter(({ process }) => process.isAlive);
  }

  get owners(): SimInstance[] {
    return this.instances.filter(({ pilot }) => pilot.owner !== undefined);
  }

  /** The newest document of any running node. */
  get document(): TopologyDocument | undefined {
    const documents = this.instances.flatMap(({ ring }) => ring?.keeper.document ?? []);
    return documents.sort((one, other) => other.version - one.version)[0];
  }

  /** True if all instances are ready, and as many as possible are owners that reach each other. */
  get isSettled(): boolean {
    const { instances, owners, document } = this;
    const wanted = Math.min(instances.length, this.template.replicas ?? 3);
    if (document?.members.length !== wanted || document.change !== undefined) return false;
    const isWhole = ({ ring, pilot }: SimInstance) =>
      ring!.keeper.version === document.version &&
      ring!.topology.members.every((member) => ring!.isReadable(member)) &&
      pilot.owner!.served.dispatcher.strict?.group.isReady !== false;
    const areReady = instances.every(({ pilot }) => pilot.state.isReady);
    return areReady && owners.length === wanted && owners.every(isWhole);
  }

  readonly claim = (origin: string): boolean => {
    this.claimed ??= origin;
    return this.claimed === origin;
  };

  start(options: Partial<InstanceOptions> = {}): SimInstance {
    const number = this.#instances.length + 1;
    const reused = this.world.random.chance(this.reuseChance) ? this.#freed.at(-1) : undefined;
    const host = options.host ?? reused ?? `10.0.${number >> 8}.${number & 255}`;
    if (this.#freed.includes(host)) this.world.sometimes.hit("an address is reused");
    this.#freed = this.#freed.filter((one) => one !== host);
    const instance = new SimInstance(this, `${host}#${number}`, {
      host,
      volume: this.hasVolumes ? this.#newVolume(number) : undefined,
      discover: async () => this.#resolve(host),
      bootstrap: { claim: this.claim },
      given: SETTINGS,
      stableMs: 500,
      replaceAfterMs: 1500,
      ...this.template,
      ...options,
    });
    instance.process.onKill(() => this.#freed.push(host));
    this.#instances.push(instance);
    return instance;
  }

  startMany(count: number, options?: Partial<InstanceOptions>): SimInstance[] {
    return Array.from({ length: count }, () => this.start(options));
  }

  /** Blocks the traffic between two groups of instances until heal(). */
  cut(group: readonly SimInstance[], others = this.instances): void {
    for (const { host: one } of group) {
      for (const { host: other } of others.filter((instance) => !group.includes(instance))) {
        this.#blocked.push([one, other], [other, one]);
        this.network.block(one, other);
        this.network.block(other, one);
      }
    }
  }

  heal(): void {
    for (const [from, to] of this.#blocked.splice(0)) this.network.unblock(from, to);
  }

  /** Advances time until `condition` is true, for at most `limitMs`. Returns whether it is true. */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    const endMs = this.world.nowMs + limitMs;
    while (!condition() && this.world.nowMs < endMs) await this.world.advance(20);
    return condition();
  }

  /** Sends commands to the owner that an instance would use. Resolves like request(). */
  async send(
    { pilot }: SimInstance,
    database: number,
    commands: readonly (readonly string[])[],
  ): Promise<Reply[] | undefined> {
    const owner = pilot.owner === undefined ? pilot.owners[0] : pilot.address;
    if (owner === undefined) return undefined;
    const target = { address: { host: owner.host, port: CLIENT_PORT } };
    const all = [["SELECT", String(database)], ...commands];
    return (await request({ world: this.world, cluster: this }, { target }, all))?.slice(1);
  }

  /** Like send(), and advances time until the request has ended. */
  async ask(...request: Parameters<Deployment["send"]>): Promise<Reply[] | undefined> {
    let hasEnded = false;
    const replies = this.send(...request).finally(() => {
      hasEnded = true;
    });
    await this.until(() => hasEnded, Number.POSITIVE_INFINITY);
    return replies;
  }

  end(): void {
    for (const { process } of this.instances) process.kill();
  }

  /** During a partition, the name service lists only the instances on the caller's side. */
  #resolve(caller: string): HostPort[] {
    const { random } = this.world;
    if (random.chance(this.omitChance / 4)) throw new Error("the name does not resolve");
    const outdated = random.chance(this.omitChance) ? this.#freed.slice(-1) : [];
    return [...this.instances.map(({ host }) => host), ...outdated]
      .filter((host) => !this.network.isBlocked(caller, host) && !random.chance(this.omitChance))
      .map((host) => ({ host, port: PEER_PORT }));
  }

  #newVolume(number: number): Volume {
    const disk = new SimDisk(this.world.random.fork(`disk ${number}`));
    return { disk, records: new MemoryPersistence() };
  }
}
