/**
 * A node in a simulated world: a real one with its kernel, doors and links, on a simulated process, clock and streams. It can be paused, killed and
 * started again; what it holds goes with it, unless it has a disk.
 */
import type { LogFields, Logger } from "../base/logger.ts";
import { memberDoors } from "../doors/member-doors.ts";
import { ServedNode } from "../doors/served-node.ts";
import { collections } from "../node/groups.ts";
import {
  type ClusterParts,
  type Membership,
  membership,
  type NodeConfig,
} from "../node/membership.ts";
import { RingletNode } from "../node/node.ts";
import { keptOn } from "../node/open-disk-table.ts";
import { dynomitePeers } from "../ring/dynomite/dynomite-peers.ts";
import type { TopologyDocument } from "../ring/membership/document.ts";
import { keepTopology, readTopology, readVotes } from "../ring/membership/persisted.ts";
import { Ring } from "../ring/ring.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { MemoryPersistence } from "../store/memory-persistence.ts";
import type { Persistence } from "../store/persistence.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import type { MembersView } from "./checkers/members.ts";
import type { ClientTarget } from "./client/client.ts";
import type { ClusterFacts, LogLine, SimPlatform } from "./cluster-facts.ts";
import { SimDisk } from "./disk.ts";
import { DiskInTime } from "./group/disk-in-time.ts";
import { overWebSockets } from "./network/web-sockets.ts";
import type { Network } from "./network.ts";
import { SERVED } from "./node-facts.ts";
import { CLIENT_PORT, type NodePlace, PEER_PORT, targetAt } from "./places.ts";
import { type SimProcess, START_MS } from "./process.ts";
import type { World } from "./world.ts";

/** What a node needs of its cluster: see SimCluster. */
interface NodeCluster {
  readonly world: World;
  readonly network: Network;
  readonly platform: SimPlatform;
  readonly facts: ClusterFacts;
  readonly nodes: readonly SimNode[];
  readonly log: LogLine[];
  readonly document: TopologyDocument | undefined;
  beforeEnd(node: SimNode): void;
}

export class SimNode {
  readonly place: NodePlace;
  readonly #cluster: NodeCluster;
  readonly disk: SimDisk | undefined;
  #process: SimProcess | undefined;
  #served: ServedNode | undefined;
  #kernel: KernelExports | undefined;
  #hasForgotten = true;
  /** Its clock in the processes to come: they run on the same machine. */
  #clockOffMs = 0;
  #clockRate = 1;
  /** When it was paused, if it is. */
  #pausedMs: number | undefined;
  /** Times in which it did not run. */
  readonly pauses: { readonly fromMs: number; readonly toMs: number }[] = [];
  /** How often it has been started. */
  starts = 0;
  /** Whether it is no member any more. */
  hasLeft = false;
  isDead = false;
  /** No other member reaches it: what it holds is lost to them. */
  isApart = false;
  /** What outlives its process beside the keys, where members may change. */
  #records: MemoryPersistence | undefined;
  readonly #joins: boolean;

  /** `joins`: it asks the members who they are, each time that it starts. */
  constructor(cluster: NodeCluster, place: NodePlace, joins = false) {
    this.#cluster = cluster;
    this.place = place;
    this.#joins = joins;
    const { random } = cluster.world;
    if (cluster.facts.disks !== true) return;
    this.disk = new SimDisk(random.fork(`disk ${place.host}`));
    if (cluster.facts.areChanging === true) this.#records = new MemoryPersistence();
  }

  get host(): string {
    return this.place.host;
  }

  get target(): ClientTarget {
    return targetAt(this.place);
  }

  /** The node as it runs; undefined while it does not. */
  get served(): ServedNode | undefined {
    return this.isRunning ? this.#served : undefined;
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** Whether its process lives, paused or not. */
  get isRunning(): boolean {
    return this.#process?.isAlive === true;
  }

  get isPaused(): boolean {
    return this.isRunning && this.#process!.isPaused;
  }

  /** Whether it runs and lacks its state, whatever a sabotage has it say. */
  get isFenced(): boolean {
    const ring = this.served?.node.ring;
    return ring !== undefined && Reflect.get(Ring.prototype, "isFenced", ring);
  }

  /** What it knows of the members; undefined where it does not run, or is alone. */
  get membersView(): MembersView | undefined {
    const ring = this.served?.node.ring;
    if (ring === undefined) return undefined;
    const { self, members } = ring.topology;
    const others = members.filter((member) => member !== self);
    return {
      node: this.host,
      hash: ring.members.membership.table.hash,
      others: others.map((member) => {
        const { life, finding } = ring.members.of(member);
        return { name: member.address.host, life, health: finding?.health };
      }),
    };
  }

  get isWhole(): boolean {
    const { served } = this;
    if (served === undefined || this.isPaused) return false;
    const { ring } = served.node;
    if (ring === undefined) return true;
    const { members } = ring.topology;
    const { version } = this.#cluster.document ?? ring.keeper;
    if (ring.keeper.version !== version || ring.keeper.document.change !== undefined) return false;
    return ring.refusal === undefined && members.every((member) => ring.isReadable(member));
  }

  /** Starts its process, with what its disk holds. */
  start(): void {
    if (this.hasLeft || this.isDead) return;
    this.end();
    if (this.#records === undefined) {
      if (this.#joins) this.#askToJoin();
      else this.#begin(undefined);
      return;
    }
    const attempt = ++this.#attempt;
    void this.#persisted(this.#records).then((persisted) => {
      if (attempt !== this.#attempt || this.isRunning || this.hasLeft) return;
      if (this.#joins && persisted.topology === undefined) this.#askToJoin();
      else this.#begin(persisted);
    });
  }

  /** Its operator empties its disk, as a member must do that has left and is to join again. */
  empty(): void {
    this.end();
    this.disk?.empty();
    if (this.#records !== undefined) this.#records = new MemoryPersistence();
  }

  /** Its machine is gone for good. */
  die(): void {
    if (this.isRunning) this.crash("power");
    this.isDead = true;
  }

  /** What it knows of the members from its last process. */
  async #persisted(records: Persistence): Promise<NonNullable<ClusterParts["persisted"]>> {
    return { topology: await readTopology(records), votes: await readVotes(records) };
  }

  /** Asks one member after the other to take it in, until one does. */
  #askToJoin(): void {
    const { world, nodes } = this.#cluster;
    const { host, datacenter, rack } = this.place;
    const attempt = ++this.#attempt;
    const isCurrent = () => attempt === this.#attempt && !this.isRunning && !this.hasLeft;
    const members = nodes.filter((node) => node !== this && node.served?.node.ring !== undefined);
    const asked = members[world.random.below(Math.max(1, members.length))];
    const address = { host, port: PEER_PORT };
    asked?.served?.node.ring?.keeper.memberRequests.join({ address, datacenter, rack }).then(
      async (topology) => {
        if (!isCurrent()) return;
        // As a node does: its files are those of this member from now on.
        if (this.#records !== undefined) await keepTopology(this.#records, topology);
        if (isCurrent()) this.#begin({ topology, votes: undefined });
      },
      () => {},
    );
    world.schedule(JOIN_MS, `join ${host}`, () => {
      if (isCurrent()) this.#askToJoin();
    });
  }
  #attempt = 0;

  #begin(persisted: ClusterParts["persisted"]): void {
    const { world, network, platform, facts } = this.#cluster;
    const { host } = this.place;
    network.powerUp(host);
    this.starts++;
    const process = world.process(`${host}/${this.starts}`);
    this.#process = process;
    this.#setClock();
    this.#kernel = platform.takeKernel();
    const wired = network.transport(process, host);
    const { sabotage } = facts;
    const kernel = sabotage?.kernel?.(this.#kernel) ?? this.#kernel;
    const transport = sabotage?.transport?.(wired) ?? wired;
    const links = facts.webSockets === true ? overWebSockets(transport) : transport;
    const disk = this.disk?.lend(process, () => process.isAlive);
    const start = async () => {
      const node = new RingletNode({
        runtime: process,
        kernel,
        log: this.#logger(),
        settings: { protectedMode: false, ...facts.settings },
        cluster: this.#membership(links, persisted),
        table: disk && keptOn(disk),
        groups: collections,
        persistence: this.#records && new DiskInTime(this.#records, process),
      });
      if (node.ring !== undefined) sabotage?.ring?.(node.ring);
      if (node.persisted !== undefined) sabotage?.kept?.(node.persisted);
      const served = new ServedNode({ node, ...SERVED, member: memberDoors });
      this.#served = served;
      await node.start();
      await served.listen((accept) => transport.listen({ host, port: CLIENT_PORT }, accept));
    };
    world.schedule(0, `start ${host}`, () => this.#guard(start()), process);
  }

  /** Whether what it has acknowledged may be gone: it had no disk, or that had not got it, or it lacks it still. */
  get hasForgotten(): boolean {
    return this.isApart || (this.isRunning ? this.isFenced : this.#hasForgotten);
  }

  /** Whether it forgets when it ends in this way. */
  forgets(how: "process" | "power"): boolean {
    if (this.disk === undefined || this.hasForgotten) return true;
    return how === "power" && this.#cluster.facts.settings.fsync !== "always";
  }

  /** Ends its process at once. "process": its system closes what it had open; "power": nobody is told. */
  crash(how: "process" | "power"): void {
    this.#hasForgotten = this.forgets(how);
    if (this.isRunning) this.#cluster.beforeEnd(this);
    if (how === "power") this.#cluster.network.powerDown(this.host);
    this.resume();
    this.#process?.kill();
    if (how === "power") this.disk?.losePower();
    this.#served = undefined;
  }

  pause(): void {
    if (!this.isRunning || this.isPaused) return;
    this.#process!.pause();
    this.#pausedMs = this.#cluster.world.nowMs;
  }

  resume(): void {
    if (this.#pausedMs === undefined) return;
    this.pauses.push({ fromMs: this.#pausedMs, toMs: this.#cluster.world.nowMs });
    this.#pausedMs = undefined;
    this.#process?.resume();
  }

  /** Moves its clock by so many ms. */
  jumpClock(byMs: number): void {
    this.#clockOffMs += byMs;
    this.#process?.clock.jump(this.#cluster.world.nowMs, byMs);
  }

  driftClock(rate: number): void {
    this.#clockRate = rate;
    this.#process?.clock.drift(this.#cluster.world.nowMs, rate);
  }

  /** Sets its clock right. */
  correctClock(): void {
    this.#clockOffMs = 0;
    this.#clockRate = 1;
    this.#setClock();
  }

  /** Ends its process and gives its kernel back. */
  end(): void {
    if (this.isRunning) this.#cluster.beforeEnd(this);
    this.#process?.kill();
    this.#served = undefined;
    if (this.#kernel !== undefined) this.#cluster.platform.releaseKernel(this.#kernel);
    this.#kernel = undefined;
  }

  #setClock(): void {
    const { nowMs } = this.#cluster.world;
    this.#process?.clock.correct(nowMs, START_MS + nowMs + this.#clockOffMs);
    this.#process?.clock.drift(nowMs, this.#clockRate);
  }

  #membership(
    transport: Transport,
    persisted: ClusterParts["persisted"],
  ): ((node: NodeConfig) => Membership) | undefined {
    const { facts, platform } = this.#cluster;
    const { host, datacenter, rack, tokens } = this.place;
    if (facts.places.length === 1) return undefined;
    const seeds = facts.places.map(
      (place) => `${place.host}:${PEER_PORT}:${place.rack}:${place.datacenter}:${place.tokens}`,
    );
    const listen: PeerAddress = { host, port: PEER_PORT };
    const options = { name: "sim", datacenter, rack, tokens, listen, seeds, ...facts.cluster };
    const { crypto, codec } = platform;
    return membership({
      options,
      transport,
      crypto,
      codec,
      dynomite: dynomitePeers(codec),
      persisted,
    });
  }

  #logger(): Logger {
    const { log, world } = this.#cluster;
    const say = (level: LogLine["level"]) => (message: string, fields?: LogFields) => {
      log.push({ level, node: this.host, atMs: world.nowMs, message, fields });
      world.trace.note(`${this.host} ${level}: ${message} ${JSON.stringify(fields ?? {})}`);
    };
    return { debug() {}, info: say("info"), warn: say("warn"), error: say("error") };
  }

  #guard(work: Promise<void>): void {
    const process = this.#process!;
    work.catch((error: unknown) => {
      this.#cluster.world.failures.push({ process: process.name, error });
      process.kill();
    });
  }
}

/** How long a node waits for an answer before it asks another member to take it in, in ms. */
const JOIN_MS = 400;
