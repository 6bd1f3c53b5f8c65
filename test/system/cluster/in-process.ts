// Runs the members of a cluster in the test's process, from the same arguments as the built command.
// A new process spends most of its processor time on compiling code, which is already compiled here.
// The members use the built package, and tests reach them through sockets.
import { onTestFailed, onTestFinished } from "vitest";
import { atLevel } from "../../../src/base/logger.ts";
import { asOptions } from "../../../src/base/settings/setting-options.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { completed, drain } from "../../../src/cli/serve/serve.ts";
import {
  Cluster,
  ClusterMember,
  type ClusterOptions,
  planMembers,
  startCluster,
} from "../helpers/cluster-harness.ts";
import type { Ending, NodeOptions } from "../helpers/harness.ts";
import { inMemory, orInMemory } from "../helpers/in-memory.ts";
import { loggerInto } from "../helpers/in-process.ts";

const HOST = "127.0.0.1";
/** Members in the test's process stall whenever the test does, so they need a long timeout. */
const ELECTION = { RINGLET_GROUP_ELECTION: process.env.RINGLET_TEST_ELECTION_MS ?? "750" };

export interface MixedOptions extends ClusterOptions {
  /** The indexes of the members that are processes, because the test kills or pauses them. */
  readonly processes?: readonly number[] | undefined;
}

/** Like startCluster(), but all members except `processes` run in this process. */
export async function startInProcess(options: MixedOptions): Promise<Cluster> {
  const members = (await planMembers(options)).map(
    ({ clients, peers, node }, i) =>
      new MixedMember(clients, peers, node, options.processes?.includes(i)),
  );
  const cluster = new MixedCluster(members);
  try {
    // The processes start first, so that the other members do not keep dialling them.
    for (const isProcess of [true, false]) {
      const kind = members.filter((one) => one.isProcess === isProcess);
      await Promise.all(kind.map((one) => one.start()));
    }
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** For helpers that have both kinds of callers: without `processes`, every member is a process. */
export const startEither = (options: MixedOptions): Promise<Cluster> =>
  options.processes === undefined ? startCluster(options) : startInProcess(options);

export class MixedCluster extends Cluster {
  /** Kills the processes, and closes the other members. */
  override async stop(): Promise<void> {
    await Promise.all(this.members.map((one) => (isHere(one) ? one.close() : one.kill())));
  }
}

/** Restarts members of startInProcess() in this process, because the test will not kill them again. */
export async function restartHere(...members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) (member as MixedMember).isProcess = false;
  await Promise.all(members.map((member) => member.start()));
}

export const isHere = (member: ClusterMember): member is MixedMember =>
  member instanceof MixedMember && !member.isProcess;

/** A member that runs in this process unless `isProcess`. Only a process can be killed or paused. */
export class MixedMember extends ClusterMember {
  isProcess: boolean;
  readonly #options: NodeOptions;
  #node: InProcessNode | undefined;

  constructor(port: number, peerPort: number, options: NodeOptions, isProcess = false) {
    super(port, peerPort, options);
    this.#options = options;
    this.isProcess = isProcess;
  }

  override get runs(): boolean {
    return this.#node !== undefined || super.runs;
  }

  override get statsUrl(): string {
    return this.#node?.statsUrl ?? super.statsUrl;
  }

  override get log(): string {
    return this.#node?.log() ?? super.log;
  }

  override async start(): Promise<void> {
    if (this.isProcess) await super.start();
    else this.#node = await serveInProcess(this.#options);
  }

  override kill(): Promise<Ending | undefined> {
    if (this.isProcess) return super.kill();
    throw new Error("only a process can be killed: list this member in `processes`");
  }

  override stop(): Promise<Ending> {
    const node = this.#node;
    this.#node = undefined;
    return node?.stop() ?? super.stop();
  }

  /** Closes a member in this process, if it runs, without draining its clients. */
  async close(): Promise<void> {
    const node = this.#node;
    this.#node = undefined;
    await node?.close();
  }

  override async status(path: string): Promise<number> {
    const response = await fetch(this.statsUrl + path);
    // This frees the connection for the next request.
    await response.arrayBuffer();
    return response.status;
  }

  override async page(path: string): Promise<string> {
    return (await fetch(this.statsUrl + path)).text();
  }
}

type InProcessNode = Awaited<ReturnType<typeof serveInProcess>>;

/** Like startNode(), for flags that need neither a configuration file nor signals. */
export async function serveInProcess({ flags = [], env = {}, keep }: NodeOptions = {}) {
  const listen = flags.includes("--listen") ? [] : ["--listen", `${HOST}:0`];
  const invocation = readInvocation(inMemory(["serve", ...listen, ...flags]), {
    ...ELECTION,
    ...env,
  });
  if (invocation.command !== "serve") throw new Error("these flags start no node");
  const { options } = invocation;
  const lines: string[] = [];
  const stderr = () => lines.join("");
  const log = atLevel(loggerInto(lines), options.logLevel);
  // A unit test imports this module through a helper, and must not need the build.
  const { built } = await import("../bucket/nodes.ts");
  const node = await built.createNode(
    orInMemory({
      ...asOptions(options.settings),
      ...options.listeners,
      memcachedListen: options.memcached,
      webListen: options.web,
      statsListen: options.stats,
      cluster: await completed(options.cluster, log),
      log,
    }),
  );
  if (keep !== true) {
    onTestFinished(() => node.close());
    onTestFailed(() => console.error(`ringlet serve ${flags.join(" ")}\n${stderr()}`));
  }
  const { address, statsAddress } = node;
  return {
    ...address,
    statsUrl: statsAddress === undefined ? "" : `http://${statsAddress.host}:${statsAddress.port}`,
    log: stderr,
    close: () => node.close(),
    /** Drains the clients and closes the node, as SIGTERM does. */
    async stop(): Promise<Ending> {
      await drain(node, log);
      await node.close();
      const code = (await node.closed) === undefined ? 0 : 1;
      return { code, signal: null, stdout: "", stderr: stderr() };
    },
  };
}
