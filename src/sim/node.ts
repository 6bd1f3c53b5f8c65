/**
 * A simulated node: the real node, with its kernel, listeners and links, running on a simulated
 * process, clock and network. It can be paused, killed and restarted. A restart loses its data
 * unless it has a disk.
 */

import { RingletError } from "../base/errors.ts";
import type { LogFields, Logger } from "../base/logger.ts";
import type { TopologyDocument } from "../cluster/membership/document.ts";
import { keepTopology, readTopology, readVotes } from "../cluster/membership/persisted.ts";
import { memberDoors } from "../doors/member-doors.ts";
import { listenMemcached } from "../doors/memcached/listen.ts";
import { type Listen, ServedNode } from "../doors/served-node.ts";
import { collections } from "../node-lifecycle/groups.ts";
import { type ClusterParts, membership } from "../node-lifecycle/membership.ts";
import { RingletNode } from "../node-lifecycle/node.ts";
import { persistOn } from "../node-lifecycle/open-disk-table.ts";
import { meetCluster } from "../node-lifecycle/start/meet-cluster.ts";
import type { PendingFounding } from "../node-lifecycle/start/meet-parts.ts";
import { redisValues } from "../rdb/redis-values.ts";
import { dynomitePeers } from "../ring/dynomite/dynomite-peers.ts";
import type { OldDirectory } from "../ring/old-directories/decision.ts";
import { forgetOldRecords, forgetOldTable } from "../ring/old-directories/records.ts";
import { Ring } from "../ring/ring.ts";
import { usersOf } from "../server/users/users.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { MemoryPersistence } from "../store/memory-persistence.ts";
import type { Entry, Persistence } from "../store/persistence.ts";
import { strictNameOf } from "../store/strict-setting.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import type { MembersView } from "./checkers/members.ts";
import type { ClientTarget } from "./client/client.ts";
import type { ClusterFacts, LogLine, SimPlatform } from "./cluster-facts.ts";
import { SimDisk } from "./disk.ts";
import { DiskInTime } from "./group/disk-in-time.ts";
import { overWebSockets } from "./network/web-sockets.ts";
import type { Network } from "./network.ts";
import { SERVED } from "./node-facts.ts";
import { CLIENT_PORT, MEMCACHED_PORT, type NodePlace, PEER_PORT, targetAt } from "./places.ts";
import { type SimProcess, START_MS } from "./process.ts";
import type { World } from "./world.ts";

/** The parts of SimCluster that a node uses. */
interface NodeCluster {
  readonly world: World;
  readonly network: Network;
  readonly platform: SimPlatform;
  readonly facts: ClusterFacts;
  readonly nodes: readonly SimNode[];
  readonly log: LogLine[];
  readonly document: TopologyDocument | undefined;
  lastLossMs: number;
  beforeEnd(node: SimNode): void;
}

/** The contents of a data directory at one moment, like a snapshot of its volume. */
export interface DiskImage {
  readonly files: Readonly<Record<string, Uint8Array>>;
  readonly records: readonly Entry[];
}

export class SimNode {
  place: NodePlace;
  readonly #cluster: NodeCluster;
  readonly disk: SimDisk | undefined;
  #process: SimProcess | undefined;
  #served: ServedNode | undefined;
  #kernel: KernelExports | undefined;
  #hasForgotten = true;
  /**
   * The clock's offset and rate. They carry over to later processes, which run on the same machine.
   */
  #clockOffMs = 0;
  #clockRate = 1;
  /** The time at which the current pause started. Undefined if the node is not paused. */
  #pausedMs: number | undefined;
  /** The intervals in which the node was paused. */
  readonly pauses: { readonly fromMs: number; readonly toMs: number }[] = [];
  /** The times at which the node noticed that it heard no other member. */
  readonly isolatedMs: number[] = [];
  /** The intervals in which the node had just started, and delayed the admission of commands. */
  readonly startWaits: { readonly fromMs: number; readonly toMs: number }[] = [];
  /** Number of times that the node has started. */
  starts = 0;
  /** True if the node is no longer a member. */
  hasLeft = false;
  isDead = false;
  /** True if no other member can reach this node, so that its data is unavailable to them. */
  isApart = false;
  /**
   * The `--peers` of the next start. With a list, the node finds its place in the cluster as a real
   * node does, and uses only the host of `place`.
   */
  peers: readonly string[] | undefined;
  /** The error with which the last process has declined to run as a member. */
  refusal: RingletError | undefined;
  /**
   * Persistent membership state, which is stored separately from the keys. Present only if the
   * membership can change, or if the node has strict databases.
   */
  #records: MemoryPersistence | undefined;
  readonly #joins: boolean;

  /**
   * If `joins` is true, the node asks the existing members for the topology whenever it starts
   * without one.
   */
  constructor(cluster: NodeCluster, place: NodePlace, joins = false) {
    this.#cluster = cluster;
    this.place = place;
    this.#joins = joins;
    const { random } = cluster.world;
    if (cluster.facts.disks !== true) return;
    this.disk = new SimDisk(random.fork(`disk ${place.host}`));
    const { areChanging, settings } = cluster.facts;
    if (areChanging || settings.strictDatabases) this.#records = new MemoryPersistence();
  }

  get host(): string {
    return this.place.host;
  }

  get target(): ClientTarget {
    return targetAt(this.place);
  }

  /** The running node, or undefined if it is down. */
  get served(): ServedNode | undefined {
    return this.isRunning ? this.#served : undefined;
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** True if the process is alive, even if it is paused. */
  get isRunning(): boolean {
    return this.#process?.isAlive === true;
  }

  get isPaused(): boolean {
    return this.isRunning && this.#process!.isPaused;
  }

  /**
   * True if the node is running but has not recovered its data. A sabotage cannot override this
   * value.
   */
  get isFenced(): boolean {
    const ring = this.served?.node.ring;
    return ring !== undefined && Reflect.get(Ring.prototype, "isFenced", ring);
  }

  /** The node's view of the membership. Undefined if the node is down or standalone. */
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

  /** Starts the node's process with the data on its disk. */
  start(): void {
    if (this.hasLeft || this.isDead) return;
    this.end();
    if (this.#records === undefined || this.peers !== undefined) {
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

  /** Stops the node and erases its disk, which a former member must do before it can rejoin. */
  empty(): void {
    this.end();
    this.#cluster.lastLossMs = this.#cluster.world.nowMs;
    this.disk?.empty();
    if (this.#records !== undefined) this.#records = new MemoryPersistence();
  }

  /** Copies the data directory. The node must have a disk, and may be running. */
  async copyDisk(): Promise<DiskImage> {
    const files = this.disk!.files();
    const records = await this.#records?.scan(Uint8Array.of(0), Uint8Array.of(0xff));
    return { files, records: records ?? [] };
  }

  /** Stops the node, and replaces its data directory with a copy. */
  async restoreDisk({ files, records }: DiskImage): Promise<void> {
    this.empty();
    this.disk!.restore(files);
    await this.#records?.write(records.map((entry) => ({ kind: "put", ...entry })));
  }

  /** Stops the node, and gives it another address for its next start. */
  moveTo(host: string): void {
    this.end();
    this.place = { ...this.place, host };
  }

  /** Powers off the node's machine permanently. */
  die(): void {
    if (this.isRunning) this.crash("power");
    if (!this.isDead) this.#cluster.lastLossMs = this.#cluster.world.nowMs;
    this.isDead = true;
  }

  /** Reads the topology and votes that the previous process persisted. */
  async #persisted(records: Persistence): Promise<NonNullable<ClusterParts["persisted"]>> {
    return { topology: await readTopology(records), votes: await readVotes(records) };
  }

  /** Asks random members to admit this node until one of them does. */
  #askToJoin(): void {
    const { world, nodes, facts } = this.#cluster;
    const { host, datacenter, rack, instance } = this.place;
    const attempt = ++this.#attempt;
    const isCurrent = () => attempt === this.#attempt && !this.isRunning && !this.hasLeft;
    const members = nodes.filter((node) => node !== this && node.served?.node.ring !== undefined);
    const asked = members[world.random.below(Math.max(1, members.length))];
    const address = { host, port: PEER_PORT };
    const strict = strictNameOf(facts.settings.strictDatabases ?? "");
    const joining = { address, datacenter, rack, instance, strict };
    asked?.served?.node.ring?.keeper.memberRequests.join(joining).then(
      async (topology) => {
        if (!isCurrent()) return;
        // Persist the topology as a real node does. The files now belong to this member.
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
    this.refusal = undefined;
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
    const persistence =
      this.#records && new DiskInTime(this.#records, process, () => this.disk!.delayMs);
    const parts = this.#clusterParts(links);
    const settings = { protectedMode: false, ...facts.settings };
    const log = this.#logger();
    let founding: PendingFounding | undefined;
    const peersStart = {
      signal: new AbortController().signal,
      onFounding(pending: PendingFounding) {
        founding = pending;
      },
    };
    const meeting = { runtime: process, given: settings, log, persistence, peersStart };
    const start = async () => {
      const met = this.peers && (await meetCluster({ ...parts!, ...meeting }));
      const node = new RingletNode({
        runtime: process,
        kernel,
        log,
        settings,
        defaults: met?.defaults,
        cluster: parts && membership({ ...parts, persisted: met?.persisted ?? persisted }),
        table: disk && persistOn(disk),
        groups: collections,
        persistence,
      });
      node.store.valueFormat = redisValues;
      sabotage?.store?.(node.store);
      if (node.ring !== undefined) sabotage?.ring?.(node.ring);
      if (node.persisted !== undefined) sabotage?.kept?.(node.persisted);
      const storage = disk && persistence && { disk, persistence, fsync: facts.settings.fsync };
      const services = facts.services?.(node, storage);
      const commands = { ...SERVED.commands, scripts: platform.scripts };
      const served = new ServedNode({
        node,
        ...SERVED,
        commands,
        ...services,
        member: memberDoors,
      });
      this.#served = served;
      const outages = served.watch?.clients.outages;
      if (outages !== undefined) outages.onNoticed = () => this.isolatedMs.push(world.nowMs);
      this.#recordStartWaits(served);
      if (met !== undefined) await usersOf(served.dispatcher).open(persistence);
      await node.start();
      await services?.strict?.group.start();
      if (services?.strict !== undefined) sabotage?.strict?.(services.strict.group);
      const at =
        (port: number): Listen =>
        (accept) =>
          transport.listen({ host, port }, accept);
      await served.listen(at(CLIENT_PORT));
      if (facts.memcached === true)
        await listenMemcached(served, at(MEMCACHED_PORT), platform.codec);
      if (founding !== undefined && (await founding.complete(node.ring!)) === "join") this.start();
    };
    world.schedule(0, `start ${host}`, () => this.#guard(start()), process);
  }

  #recordStartWaits({ dispatcher }: ServedNode): void {
    const { world } = this.#cluster;
    const commands = dispatcher.ring?.commands;
    if (commands === undefined) return;
    const untilStarted = commands.untilStarted.bind(commands);
    let recorded: Promise<void> | undefined;
    commands.untilStarted = () => {
      const [wait, fromMs] = [untilStarted(), world.nowMs];
      if (wait !== recorded)
        void wait?.then(() => this.startWaits.push({ fromMs, toMs: world.nowMs }));
      recorded = wait;
      return wait;
    };
  }

  /**
   * True if the node may be missing writes that it acknowledged, because they were not on a disk or
   * have not been recovered yet.
   */
  get hasForgotten(): boolean {
    return this.isApart || (this.isRunning ? this.isFenced : this.#hasForgotten);
  }

  /** Returns true if this kind of crash would lose acknowledged writes. */
  forgets(how: "process" | "power"): boolean {
    if (this.disk === undefined || this.hasForgotten) return true;
    return how === "power" && this.#cluster.facts.settings.fsync !== "always";
  }

  /**
   * Kills the node's process. With "process", the operating system closes its sockets. With
   * "power", peers are not notified.
   */
  crash(how: "process" | "power"): void {
    this.#hasForgotten = this.forgets(how);
    if (this.#hasForgotten) this.#cluster.lastLossMs = this.#cluster.world.nowMs;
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

  /** The sum of the jumps of the node's clock, in ms. */
  get clockOffMs(): number {
    return this.#clockOffMs;
  }

  /** Moves the node's clock by `byMs`. */
  jumpClock(byMs: number): void {
    this.#clockOffMs += byMs;
    this.#process?.clock.jump(this.#cluster.world.nowMs, byMs);
  }

  driftClock(rate: number): void {
    this.#clockRate = rate;
    this.#process?.clock.drift(this.#cluster.world.nowMs, rate);
  }

  /** Resets the node's clock to the correct time and rate. */
  correctClock(): void {
    this.#clockOffMs = 0;
    this.#clockRate = 1;
    this.#setClock();
  }

  /** Kills the node's process and releases its kernel. */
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

  #clusterParts(transport: Transport): ClusterParts | undefined {
    const { facts, platform } = this.#cluster;
    const { host, datacenter, rack, tokens } = this.place;
    if (facts.places.length === 1) return undefined;
    const seeds = facts.places.map(
      (place) => `${place.host}:${PEER_PORT}:${place.rack}:${place.datacenter}:${place.tokens}`,
    );
    const listen: PeerAddress = { host, port: PEER_PORT };
    const { peers } = this;
    const layout = peers
      ? { peers, advertise: listen, tokens: [] }
      : { datacenter, rack, tokens, seeds };
    const options = { name: "sim", listen, ...layout, ...facts.cluster };
    const { crypto, codec } = platform;
    const onOldDirectory = (verdict: OldDirectory) => {
      this.#cluster.world.schedule(0, `old ${host}`, () => this.#stopAsOld(verdict), this.#process);
    };
    return { options, transport, crypto, codec, dynomite: dynomitePeers(codec), onOldDirectory };
  }

  /** Stops a node whose disk has gone back in time, and restarts it without its data if it may. */
  #stopAsOld({ mayReplace, refillsSince, error }: OldDirectory): void {
    this.#logger()[mayReplace ? "warn" : "error"](`${error.code}: ${error.message}`);
    this.crash("process");
    this.#hasForgotten = true;
    if (!mayReplace) {
      this.refusal = error;
      return;
    }
    this.#cluster.lastLossMs = this.#cluster.world.nowMs;
    if (refillsSince === undefined) {
      this.disk!.empty();
      void forgetOldRecords(this.#records!).then(() => this.start());
    } else {
      this.disk!.empty((name) => name.startsWith("strict-"));
      void forgetOldTable(this.#records!, refillsSince).then(() => this.start());
    }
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
      if (this.peers !== undefined && error instanceof RingletError) this.refusal = error;
      else this.#cluster.world.failures.push({ process: process.name, error });
      process.kill();
    });
  }
}

/** Time that a joining node waits for a reply before it asks another member, in ms. */
const JOIN_MS = 400;
