// Three strict members in virtual time, with buckets in memory.
import { type Logger, SILENT } from "../../../src/base/logger.ts";
import type { Runtime } from "../../../src/base/runtime.ts";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { readHead } from "../../../src/bucket/head.ts";
import { loadAt, writeRestored } from "../../../src/bucket/restore.ts";
import { bucketStatus, type WriterStatus } from "../../../src/bucket/status.ts";
import { archiveOfLoaded } from "../../../src/bucket/table/table-loader.ts";
// The members load this module on first use, while virtual time would race ahead.
import "../../../src/backup/import-restored.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import { StrictHooks } from "../../../src/runtime/node/bucket/strict-node.ts";
import { followImports, openStrict } from "../../../src/runtime/node/cluster/strict.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { usersOf } from "../../../src/server/users/users.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import type { Persistence } from "../../../src/store/persistence.ts";
import { PlainSealer, StoreConnection } from "../../sim/bucket/memory-store.ts";
import { groupOf } from "../cluster/membership/strict-ring.ts";
import { SimulatedRing, THREE } from "../ring/simulated-ring.ts";
import { Client, loaderOf, restored, type Words } from "./table/archived-node.ts";

const PERSISTENCE = new WeakMap<object, Persistence>();
const USE = { role: "backup", isSynchronous: false } as const;
/** The tests wait for leases of many seconds, in which heartbeats are most of the work. */
const SETTINGS = {
  strictDatabases: "all",
  groupHeartbeatMs: 150,
  groupElectionMs: 450,
  memberGossipMs: 1000,
  diskReserveBytes: 4096,
} as const;

export class BackedUpCluster {
  ring!: SimulatedRing;
  /** The prefix of each member, from its next start on. "" stands for no bucket. */
  prefixes: string[];
  /** The members that cannot reach any bucket. */
  readonly cutOff = new Set<string>();
  readonly logged: string[] = [];
  readonly #objects = new Map<string, Map<string, Uint8Array>>();
  readonly #hooks = new Map<SimNode, StrictHooks>();
  #processes = 0;

  private constructor(prefixes: string[]) {
    this.prefixes = prefixes;
  }

  static async start(prefixes = ["a", "a", "a"]): Promise<BackedUpCluster> {
    const cluster = new BackedUpCluster(prefixes);
    cluster.ring = await SimulatedRing.start(THREE, SETTINGS, {
      disks: true,
      services(node, disk) {
        PERSISTENCE.set(node, disk!.persistence);
        const strict = openStrict({ node, disk, makeKernel: loadTypes });
        return { strict, commands: nodeCommands };
      },
    });
    for (const node of cluster.nodes) await cluster.#attach(node);
    await cluster.untilHealthy();
    return cluster;
  }

  get nodes(): readonly SimNode[] {
    return this.ring.nodes;
  }

  get running(): SimNode[] {
    return this.nodes.filter((node) => node.served !== undefined && !node.isPaused);
  }

  get leader(): SimNode {
    return this.running.find((node) => groupOf(node).leads)!;
  }

  /** The member that has written the last record of a prefix. */
  async writer(prefix = "a"): Promise<SimNode> {
    const { writer } = (await this.head(prefix))!;
    return this.nodes.find(({ host }) => writer.description.includes(host))!;
  }

  objects(prefix: string): Map<string, Uint8Array> {
    if (!this.#objects.has(prefix)) this.#objects.set(prefix, new Map());
    return this.#objects.get(prefix)!;
  }

  bucket(prefix: string, process = this.ring.world.process(`tool ${this.#processes++}`)) {
    return this.#bucketOf(prefix, process, process, SILENT);
  }

  head(prefix = "a") {
    return this.finish(readHead(this.bucket(prefix)));
  }

  health(node: SimNode) {
    return node.served!.clusterHealth!();
  }

  client(node = this.running[0]!): Client {
    return new Client(this.ring.world, node.served!);
  }

  run(...words: Words) {
    return this.client().run(...words);
  }

  async until(condition: () => boolean, ms = 120_000): Promise<void> {
    if (await this.ring.world.until(condition, ms)) return;
    const summaries = this.running.map((node) => this.health(node).summary);
    throw new Error([`${condition}`, ...summaries, ...this.logged].join("\n"));
  }

  untilHealthy(nodes?: readonly SimNode[]): Promise<void> {
    return this.#poll(() =>
      (nodes ?? this.running).every((node) => this.backupOf(node)?.verdict === "Healthy"),
    );
  }

  untilSummary(pattern: RegExp): Promise<void> {
    return this.#poll(() => this.running.every((node) => pattern.test(this.health(node).summary)));
  }

  backupOf(node: SimNode) {
    return node.served!.dispatcher.strict!.backups!.describe();
  }

  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isDone = false;
    const done = () => (isDone = true);
    promise.then(done, done);
    await this.until(() => isDone);
    return promise;
  }

  /** Stops a member as a signal would. */
  async stop(node: SimNode): Promise<void> {
    await this.finish(this.#hooks.get(node)!.close());
    await this.ring.settle();
    node.crash("process");
  }

  async restart(...nodes: readonly SimNode[]): Promise<void> {
    for (const node of nodes) node.start();
    const pending = new Set(nodes);
    await this.until(() => {
      for (const node of pending) {
        if (node.served !== undefined && pending.delete(node)) void this.#attach(node);
      }
      return pending.size === 0;
    });
  }

  /** Erases all disks, and starts the members with these prefixes. */
  async startEmpty(...prefixes: string[]): Promise<void> {
    for (const node of this.nodes) node.empty();
    this.prefixes = prefixes;
    await this.restart(...this.nodes);
  }

  /** Returns a client of a standalone node that has the data of a prefix at a time. */
  async dataOf(prefix = "a", at?: number) {
    let parts: Uint8Array[] = [];
    const table = { reset: () => (parts = []), take: (part) => parts.push(part.slice()) };
    await this.finish(loadAt(this.bucket(prefix), table, { at }));
    return restored(this.ring.world, parts);
  }

  async restore(from: string, to: string): Promise<void> {
    const [source, target] = [this.bucket(from), this.bucket(to)];
    const loader = loaderOf(source.runtime);
    await this.finish(loadAt(source, loader));
    const pages = archiveOfLoaded(loader.finish(), source.runtime).pages();
    await this.finish(writeRestored(target, pages, { writer: { description: "the test" } }));
  }

  /** Checks a costly condition ten times a second. */
  #poll(condition: () => boolean): Promise<void> {
    const { world } = this.ring;
    let dueMs = 0;
    return this.until(() => {
      if (world.nowMs < dueMs) return false;
      dueMs = world.nowMs + 100;
      return condition();
    });
  }

  async #attach(node: SimNode): Promise<void> {
    const prefix = this.prefixes[this.nodes.indexOf(node)]!;
    // This also loads the cluster-wide settings.
    void usersOf(node.served!.dispatcher).open(PERSISTENCE.get(node.served!.node));
    if (prefix === "") return followImports(node.served!, node.served!.dispatcher.strict!);
    const say = (message: string) => void this.logged.push(`${node.host} ${message}`);
    const log = { debug() {}, info: say, warn: say, error: say };
    const bucket = this.#bucketOf(prefix, node.process!, node.served!.node.runtime, log);
    Object.defineProperty(bucket.store, "downUntil", {
      get: () => (this.cutOff.has(node.host) ? Number.POSITIVE_INFINITY : 0),
    });
    const hooks = new StrictHooks({
      ...USE,
      url: bucket.store.url,
      retentionMs: 86_400_000,
      wantsHandover: false,
      stopTimeoutMs: 10_000,
      bucket,
      log,
      writer: { description: node.host },
      status: (writer: WriterStatus) => bucketStatus(bucket, USE, writer),
      close() {},
    });
    this.#hooks.set(node, hooks);
    await hooks.begin(node.served!);
  }

  #bucketOf(prefix: string, process: SimProcess, runtime: Runtime, log: Logger): Bucket {
    const store = new StoreConnection(this.ring.world, process, this.objects(prefix));
    Object.assign(store, { url: `s3://bucket/${prefix}`, latencyMs: 20 });
    return new Bucket({ store, sealer: new PlainSealer(), runtime, log });
  }
}
