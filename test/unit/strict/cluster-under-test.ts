/**
 * Members of strict databases with Lua, in a simulated network, for tests that stage one scenario.
 */
import { expect } from "vitest";
import { type Logger, SILENT } from "../../../src/base/logger.ts";
import type { Runtime } from "../../../src/base/runtime.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { Settings } from "../../../src/base/settings/settings.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import { CrossDatabaseGuard } from "../../../src/engine/cross-database-guard.ts";
import type { GroupParts } from "../../../src/group/group.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../../src/runtime/node/wasm/lua.ts";
import type { SearchParts } from "../../../src/search/table/parts.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { Random } from "../../../src/sim/random.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import { StrictStore } from "../../../src/strict/disk/strict-store.ts";
import type { Proposal } from "../../../src/strict/log/entry.ts";
import { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { StrictMember } from "../../../src/strict/member.ts";
import { REST_MS } from "../../../src/strict/scripts/script-entries.ts";
import { addLogScripts, functionInLog, scriptInLog } from "../../../src/strict/scripts/scripts.ts";
import { type Argument, encodeRequest } from "../store/harness.ts";

export const THRESHOLD_MS = 600;
/** Work takes no virtual time, so each slice of a script is followed by a pause of this many ms. */
const SLICE_MS = 200;

const table = new CommandTable([...commands, scriptInLog, functionInLog], []);

export const proposalOf = (words: readonly Argument[], isRead = false): Proposal => ({
  database: 0,
  protocol: 2,
  noTouch: false,
  isTransaction: false,
  isRead,
  bytes: Buffer.from(encodeRequest(words), "latin1"),
});

/** One node, across its restarts. */
export class Seat {
  /** Options that take effect at the next start. */
  options: {
    maxLogVersion?: number;
    acceptsLoss?: boolean;
    postpones?: () => boolean;
    wantedDatabases?: () => number;
  } = {};
  /** How much longer storing a snapshot from another member takes, from the next start on. */
  snapshotDelayMs = 0;
  /** Replaces the cluster's limit for the log, from the next start on. */
  maxLogBytes: number | undefined;
  /** The time between two turns of the event loop in which long work continues, in ms. */
  turnMs = 0;
  /** Called before each read from the disk. */
  onRead: (name: string) => void = () => {};
  store: StrictStore | undefined;
  /** Warnings and errors. */
  readonly logged: string[] = [];
  node!: GroupNode;
  member!: StrictMember;
  machine!: StrictMachine;
  proposals!: Proposals;
  readonly disk = new SimDisk(new Random("disk"));

  start(parts: GroupParts, options: ClusterOptions): StrictMember {
    const { durable = false, maxLoadedBytes, addSearch, attach } = options;
    const maxLogBytes = this.maxLogBytes ?? options.maxLogBytes;
    const { acceptsLoss = false, ...version } = this.options;
    const note: Logger["error"] = (text, fields) =>
      void this.logged.push(`${text} ${fields?.reason ?? ""}`.trim());
    const log = { ...SILENT, warn: note, error: note };
    const given = parts.settings as Settings;
    const settings = {
      get: (name) => (name === "acceptDataLoss" ? acceptsLoss : given.get(name)),
    } as Settings;
    const process = parts.runtime as SimProcess;
    const runtime = withSlowSlices(process, () => this.turnMs);
    const disk = this.disk.lend(process, () => process.isAlive);
    const read: typeof disk.read = (name, at, into) => {
      this.onRead(name);
      return disk.read(name, at, into);
    };
    this.machine = new StrictMachine({
      makeKernel: loadTypes,
      table,
      log,
      ceilingBytes: 2 ** 28,
      maxBulkBytes: 2 ** 20,
      addScripts: (store) => addLogScripts(store, log, new CrossDatabaseGuard(new Set()), loadLua),
      addSearch: (store) => addSearch?.({ store, runtime, settings: given }),
    });
    const store = durable
      ? new StrictStore({
          persistence: parts.persistence!,
          fullName: "strict",
          runtime,
          log,
          acceptsLoss,
          maxLoadedBytes,
          disk: { ...disk, read },
          fsync: () => "always",
          isSoleFounder: false,
        })
      : undefined;
    if (store !== undefined && this.snapshotDelayMs !== 0) {
      const replace = store.replace.bind(store);
      store.replace = async (persist, state) => {
        await new Promise<void>((done) => process.after(this.snapshotDelayMs, done));
        await replace(persist, state);
      };
    }
    this.store = store;
    this.member = new StrictMember({
      ...parts,
      ...version,
      ...(maxLogBytes !== undefined && { maxLogBytes }),
      name: "strict databases",
      fullName: "strict",
      runtime,
      log,
      settings,
      store,
      machine: this.machine,
    });
    this.proposals = new Proposals({ member: this.member, machine: this.machine, settings: given });
    attach?.(parts, this);
    return this.member;
  }

  /** Returns the reply to a read of this member's local data. */
  holds(...words: readonly Argument[]): string {
    expect(this.machine.isSettled).toBe(true);
    let reply = "";
    this.machine.read(proposalOf(words, true), (bytes) => {
      reply += Buffer.from(bytes).toString("latin1");
    });
    return plain(reply);
  }
}

export interface ClusterOptions {
  readonly nodes?: number;
  readonly durable?: boolean;
  readonly maxLogBytes?: number;
  readonly maxLoadedBytes?: number;
  readonly addSearch?: (parts: SearchParts) => void;
  /** Adds further parts to a member before it starts. */
  readonly attach?: (parts: GroupParts, seat: Seat) => void;
  readonly settings?: Partial<SettingValues>;
  /** The version of each node at its first start. */
  readonly versions?: readonly number[];
}

export class Cluster {
  readonly seats: readonly Seat[];
  readonly group: GroupWorld;

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options);
    for (const { node } of cluster.seats) node.start();
    await cluster.ready();
    return cluster;
  }

  private constructor(options: ClusterOptions) {
    const { nodes = 3, durable = false, versions = [] } = options;
    this.seats = Array.from({ length: nodes }, () => new Seat());
    this.group = new GroupWorld({
      seed: "scenario",
      nodes,
      voters: Math.min(nodes, 3),
      kinds: [],
      durable,
      settings: {
        groupHeartbeatMs: 50,
        groupElectionMs: 300,
        busyReplyMs: THRESHOLD_MS,
        ...options.settings,
      },
      host: (parts) =>
        this.seats.find(({ node }) => node.name === parts.links.self)!.start(parts, options),
    });
    for (const [at, seat] of this.seats.entries()) {
      seat.node = this.group.node(at);
      if (versions[at] !== undefined) seat.options = { maxLogVersion: versions[at] };
    }
  }

  get running(): readonly Seat[] {
    return this.seats.filter(({ node }) => node.isUp);
  }

  get leader(): Seat {
    return this.running.find(({ member }) => member.leads)!;
  }

  get followers(): readonly Seat[] {
    return this.running.filter(({ member }) => !member.leads);
  }

  /** Waits until all running members are ready, and have applied the same entries. */
  async ready(): Promise<void> {
    await this.advance(200);
    await this.until(() =>
      this.running.every(
        ({ member, machine }) =>
          member.isReady && machine.isSettled && machine.index === this.leader?.machine.index,
      ),
    );
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.group.world.until(condition, 30_000)).toBe(true);
    expect(this.group.world.failures).toEqual([]);
  }

  advance(ms: number): Promise<void> {
    return this.group.world.advance(ms);
  }

  /**
   * Sends a proposal to a member. Time advances only while the returned function waits for the
   * reply.
   */
  send(seat: Seat, proposal: Proposal): () => Promise<string> {
    const reply = Promise.resolve(seat.proposals.perform(proposal));
    return async () => plain(Buffer.from(await this.settle(reply)).toString("latin1"));
  }

  run(seat: Seat, ...words: readonly Argument[]): Promise<string> {
    return this.send(seat, proposalOf(words))();
  }

  /** Advances the time until a promise has settled. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const done = () => {
      isSettled = true;
    };
    promise.then(done, done);
    await this.until(() => isSettled);
    return promise;
  }
}

const plain = (reply: string): string => reply.replaceAll("\r\n", " ").trim();

function withSlowSlices(process: SimProcess, turnMs: () => number): Runtime {
  const after: Runtime["after"] = (ms, task) =>
    process.after(ms === REST_MS ? SLICE_MS : ms || turnMs(), task);
  return new Proxy(process, {
    get: (target, name: keyof SimProcess) => {
      const value = name === "after" ? after : target[name];
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
