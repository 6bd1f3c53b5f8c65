/**
 * Simulates the members of a cluster with strict shards, without the ring and the listeners. Each
 * process runs the real routing, Raft member, state machine, disk files and split protocol.
 */
import type { Logger } from "../../../src/base/logger.ts";
import type { Settings } from "../../../src/base/settings/settings.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import type { GroupParts } from "../../../src/group/group.ts";
import type { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import type { FsyncMode } from "../../../src/store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import { StrictStore } from "../../../src/strict/disk/strict-store.ts";
import { NAME, SHARD_NAME } from "../../../src/strict/left-out.ts";
import { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { StrictMember } from "../../../src/strict/member.ts";
import { functionInLog, scriptInLog } from "../../../src/strict/scripts/scripts.ts";
import { Shards } from "../../../src/strict/shards/shards.ts";
import { Documents } from "./documents.ts";

export interface ShardedWorldOptions {
  readonly seed: string;
  readonly makeKernel: () => KernelExports;
  /** The number of racks, which is also the number of members of a shard. */
  readonly racks: 1 | 3;
  /** The number of members in each rack. One of them is in the first shard. */
  readonly perRack: number;
  /** The --fsync mode. Undefined if members have no disks. */
  readonly fsync: FsyncMode | undefined;
  /** The limit of the Raft log, in memory and on disk. */
  readonly maxLogBytes: number;
  /** Adds scripting support to a store. */
  readonly addScripts?: ((store: EmbeddedStore, log: Logger) => void) | undefined;
  /** Sets the clock of a new process. If given, the time of the shards follows clock steps. */
  readonly setClock?: ((process: SimProcess) => void) | undefined;
  /** Returns the error of the clock with which a member starts, in ms. */
  readonly clockOffMs?: ((place: string) => number) | undefined;
  readonly logOf?: ((node: string) => Logger) | undefined;
}

/** The components of one process. */
export interface ShardProcess {
  readonly node: GroupNode;
  readonly shards: Shards;
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly store: StrictStore | undefined;
  readonly proposals: Proposals;
}

/** The period of a node's tick, in ms. */
const TICK_MS = 100;
/** A split is cancelled if a joining member is absent for this long, in ms. */
export const SIM_ABSENT_MS = 600;

export class ShardedWorld {
  readonly group: GroupWorld;
  readonly documents: Documents;
  /** The members of all processes, including crashed ones. */
  readonly members: StrictMember[] = [];
  readonly #options: ShardedWorldOptions;
  readonly #table = new CommandTable([...commands, scriptInLog, functionInLog], []);
  readonly #processes = new Map<string, ShardProcess>();
  readonly #disks = new Map<string, SimDisk>();

  constructor(options: ShardedWorldOptions) {
    const { seed, racks, perRack, fsync, logOf } = options;
    this.#options = options;
    this.group = new GroupWorld({
      seed,
      nodes: racks * perRack,
      spares: 0,
      kinds: [],
      durable: fsync !== undefined,
      ...(logOf && { logOf }),
      settings: {
        strictDatabases: "all",
        strictClock: options.setClock === undefined ? "slew" : "step",
        groupHeartbeatMs: 50,
        groupElectionMs: 300,
        requestTimeoutMs: 1500,
      },
      host: (parts) => this.#host(parts),
    });
    const members = this.group.nodes.map(({ name }, index) => ({
      place: name,
      datacenter: "dc",
      rack: `rack${index % racks}`,
    }));
    this.documents = new Documents(this.group, members, racks);
  }

  /** Returns the running process of a member, or undefined if the member is down. */
  at(place: string): ShardProcess | undefined {
    const process = this.#processes.get(place);
    return process?.node.isUp === true ? process : undefined;
  }

  diskOf(place: string): SimDisk {
    const disk = this.#disks.get(place) ?? new SimDisk(this.group.world.random.fork(place));
    this.#disks.set(place, disk);
    return disk;
  }

  #host(parts: GroupParts): StrictMember {
    const { makeKernel, addScripts, fsync, maxLogBytes } = this.#options;
    const { runtime, log } = parts;
    this.#options.setClock?.(runtime as SimProcess);
    const node = parts.links as GroupNode;
    node.process!.clock.jump(this.group.world.nowMs, this.#options.clockOffMs?.(node.name) ?? 0);
    const settings = parts.settings as Settings;
    const table = this.#table;
    const keeper = this.documents.keeperOf(node, fsync !== undefined);
    const places = { self: node.name, order: node.members, haveChanged: true };
    const ticks: (() => void)[] = [];
    runtime.every(TICK_MS, () => {
      for (const tick of ticks) tick();
    });
    // Shards uses only these parts of a node.
    const shards = new Shards({
      settings,
      runtime,
      log,
      // No member reports its condition, so none counts as full.
      ring: { keeper, topology: { members: [] } },
      agreeing: { links: node, places: () => places },
      onTick: (tick: () => void) => ticks.push(tick),
    } as unknown as RingletNode);
    const machine = new StrictMachine({
      makeKernel,
      table,
      log,
      ceilingBytes: 2 ** 28,
      maxBulkBytes: 2 ** 20,
      ...(addScripts && { addScripts: (store) => addScripts(store, log) }),
    });
    const store = fsync && this.#storeOf(parts, fsync);
    const member = new StrictMember({
      ...parts,
      ...shards.memberParts,
      name: NAME,
      machine,
      store,
      maxLogBytes,
    });
    shards.attach({ member, machine, store, table, absentMs: SIM_ABSENT_MS });
    const { router } = shards;
    router.addressOf = (host) => ({ host, port: 0 });
    const proposals = new Proposals({ member, machine, settings, router });
    this.members.push(member);
    this.#processes.set(node.name, { node, shards, member, machine, store, proposals });
    return member;
  }

  #storeOf({ links, runtime, persistence, log }: GroupParts, fsync: FsyncMode): StrictStore {
    const process = runtime as SimProcess;
    return new StrictStore({
      disk: this.diskOf(links.self).lend(runtime, () => process.isAlive),
      persistence: persistence!,
      fullName: SHARD_NAME,
      runtime,
      log,
      fsync: () => fsync,
      isSoleFounder: this.#options.racks === 1,
      acceptsLoss: false,
    });
  }
}
