// Starts clusters of `ringlet serve` processes, and kills, pauses and restarts their members. Every
// process is stopped when its test finishes.

import type { RingDescription } from "../../../src/cluster/report/view.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "./free-ports.ts";
import {
  type Ending,
  type NodeOptions,
  type RunningNode,
  type RunOptions,
  startNode,
} from "./harness.ts";
import { AT_ONE_FLAGS } from "./levels.ts";
import { unsettled } from "./settled.ts";
import { until } from "./until.ts";

export { freePorts };

const HOST = "127.0.0.1";
/**
 * The election timeout for test files that share the cores (see vitest.config.ts). With the default
 * of 300 ms, a leader that waits for a core loses leadership in the middle of a test.
 */
const ELECTION_MS = process.env.RINGLET_TEST_ELECTION_MS;
/** The same timeout as options of createNode(), for members that run in this process. */
export const ELECTION = ELECTION_MS === undefined ? {} : { groupElectionMs: Number(ELECTION_MS) };

/** The position of a member in its cluster. */
export interface Place {
  readonly datacenter: string;
  readonly rack: string;
  /** A comma-separated list. */
  readonly tokens: string;
}

/**
 * Returns the positions for `racks` racks of `membersPerRack` members, with evenly spaced tokens.
 */
export function places(racks: number, membersPerRack = 1, datacenter = "dc1"): Place[] {
  const step = Math.floor(2 ** 32 / membersPerRack);
  return Array.from({ length: racks * membersPerRack }, (_, i) => ({
    datacenter,
    rack: `r${Math.floor(i / membersPerRack) + 1}`,
    tokens: String((i % membersPerRack) * step),
  }));
}

export interface ClusterOptions {
  readonly places: readonly Place[];
  /** Flags for all members, in addition to the address and position flags. */
  readonly flags?: readonly string[];
  /** Returns extra flags for the member at an index. They are passed last. */
  readonly flagsOf?: (index: number) => readonly string[];
  /** Returns the process options for the member at an index. */
  readonly runOf?: (index: number) => RunOptions;
  /** Returns the cluster secret for the member at an index. By default there is no secret. */
  readonly secretOf?: (index: number) => string | undefined;
  /** Rewrites the seed entries that a member is given for the other members. */
  readonly seedOf?: (seed: string) => string;
  /** Starts a proxy to the peer port of the member at an index, and returns the port to advertise. */
  readonly proxyOf?: (index: number, peerPort: number) => Promise<number>;
  /**
   * Keeps the members running after the test that started them. Use this in `beforeAll`, and call
   * stop() in `afterAll`.
   */
  readonly keep?: boolean;
}

/** Starts all members. Call Cluster.ready() to wait until they are connected to each other. */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const members = (await planMembers(options)).map(
    ({ clients, peers, node }) => new ClusterMember(clients, peers, node),
  );
  const cluster = new Cluster(members);
  try {
    await Promise.all(members.map((member) => member.start()));
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Returns the ports and the process options of each member. */
export async function planMembers(options: ClusterOptions) {
  const ports = await freePorts(options.places.length * 3);
  const seats = options.places.map((place, i) => {
    const [clients, peers, stats] = ports.slice(i * 3, i * 3 + 3) as [number, number, number];
    return { place, clients, peers, stats };
  });
  const advertised = await Promise.all(
    seats.map(({ peers }, i) => options.proxyOf?.(i, peers) ?? peers),
  );
  const seeds = seats.map(
    ({ place: { datacenter, rack, tokens } }, i) =>
      `${HOST}:${advertised[i]}:${rack}:${datacenter}:${tokens}`,
  );
  const seedOf = options.seedOf ?? ((seed: string) => seed);
  const seedsFor = (index: number) =>
    seeds.map((seed, i) => (i === index ? seed : seedOf(seed))).join(",");
  return seats.map(({ place, clients, peers, stats }, i) => {
    const flags = [
      ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
      ...["--cluster-name", "tested", "--datacenter", place.datacenter, "--rack", place.rack],
      ...["--tokens", place.tokens, "--dyn-listen", `${HOST}:${peers}`],
      ...["--dyn-seeds", seedsFor(i)],
      ...(advertised[i] === peers ? [] : ["--dyn-advertise", `${HOST}:${advertised[i]}`]),
      ...AT_ONE_FLAGS,
      ...(options.flags ?? []),
      ...(options.flagsOf?.(i) ?? []),
    ];
    const secret = options.secretOf?.(i);
    const run = options.runOf?.(i) ?? {};
    const env = {
      ...(ELECTION_MS === undefined ? {} : { RINGLET_GROUP_ELECTION: ELECTION_MS }),
      ...run.env,
      ...(secret === undefined ? {} : { RINGLET_CLUSTER_SECRET: secret }),
    };
    return { clients, peers, node: { ...run, flags, env, keep: options.keep ?? false } };
  });
}

export class Cluster {
  readonly members: readonly ClusterMember[];

  constructor(members: readonly ClusterMember[]) {
    this.members = members;
  }

  /**
   * Waits until every running member is ready, sees all running members as up, which they are after
   * their first catch-up, has switched to the ring format that they allow, and reports the best
   * verdict that the layout allows. A test that needs only a quorum calls ClusterMember.ready().
   */
  async ready(): Promise<void> {
    const running = this.members.filter(({ runs }) => runs);
    for (const member of running) await member.ready();
    for (const member of running) await member.linkedTo(running);
    for (const member of running) await member.switchedFormat();
    for (const member of running) await member.settled(running);
  }

  /**
   * Waits until all racks hold the same keys, values, expiry times and stamps in every database.
   * `racks` lists the members of each rack. By default, each member is a rack of its own.
   */
  async equal(racks = this.members.map((member) => [member])): Promise<void> {
    let digests: string[] = [];
    await until(
      async () => {
        digests = await Promise.all(racks.map(digestOf));
        return digests.every((digest) => digest === digests[0]);
      },
      () => `the replicas differ: ${digests.join(" ")}`,
    );
  }

  /** Kills all members. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }
}

/** A cluster member. Its process can be restarted and keeps the same addresses. */
export class ClusterMember {
  /** The port for clients, and the port for other members. */
  readonly port: number;
  readonly peerPort: number;
  readonly #options: NodeOptions;
  #node: RunningNode | undefined;

  constructor(port: number, peerPort: number, options: NodeOptions) {
    this.port = port;
    this.peerPort = peerPort;
    this.#options = options;
  }

  /** True if the member has a process, even a paused one. */
  get runs(): boolean {
    return this.#node !== undefined;
  }

  get pid(): number {
    return this.#running.process.pid!;
  }

  /** The base URL of the member's HTTP endpoints. */
  get statsUrl(): string {
    return this.#running.statsUrl;
  }

  /** The log output of the current process. */
  get log(): string {
    return this.#running.stderr;
  }

  /** Starts the process. Resolves when it accepts clients. */
  async start(): Promise<void> {
    this.#node = await startNode(this.#options);
  }

  /** Kills the process with SIGKILL, even if it is paused. */
  async kill(): Promise<Ending | undefined> {
    const node = this.#node;
    this.#node = undefined;
    return await node?.stop("SIGKILL");
  }

  /** Shuts the process down gracefully. */
  async stop(): Promise<Ending> {
    const node = this.#running;
    this.#node = undefined;
    return await node.stop();
  }

  /** Pauses the process (SIGSTOP). */
  pause(): void {
    this.#running.process.kill("SIGSTOP");
  }

  /** Resumes the process (SIGCONT). */
  goOn(): void {
    this.#running.process.kill("SIGCONT");
  }

  /** Returns the status code of an HTTP endpoint. */
  async status(path: string): Promise<number> {
    const { status } = await fetch(`${this.#running.statsUrl}${path}`);
    return status;
  }

  /** Returns the response body of an HTTP endpoint. */
  async page(path: string): Promise<string> {
    return await (await fetch(`${this.#running.statsUrl}${path}`)).text();
  }

  /** Waits until the member is ready, which means that it reaches a majority and serves reads. */
  async ready(): Promise<void> {
    await until(
      async () => (await this.status("/readyz")) === 200,
      () => `a member did not get ready; its log:\n${this.log}`,
    );
  }

  /** Waits until the member sees these peers as up. Ignores peers that have left the ring. */
  async linkedTo(peers: readonly ClusterMember[]): Promise<void> {
    const isPeer = (address: string) =>
      peers.some(({ peerPort }) => address.endsWith(`:${peerPort}`));
    await until(
      async () => {
        const { members }: RingDescription = JSON.parse(await this.page("/ring"));
        return members.every(({ address, state }) => state === "up" || !isPeer(address));
      },
      () => `a member is not linked to all others; its log:\n${this.log}`,
    );
  }

  /** Waits until the member uses its newest ring format, unless a member prevents the switch. */
  async switchedFormat(): Promise<void> {
    await until(
      async () => {
        const { format }: RingDescription = JSON.parse(await this.page("/ring"));
        return !format || format.current === format.latest || format.blockers.length > 0;
      },
      () => `a member did not switch its ring format; its log:\n${this.log}`,
    );
  }

  /** Waits until the member reports the best verdict for a ring in which these members run. */
  async settled(running: readonly ClusterMember[]): Promise<void> {
    let reason: string | undefined;
    await until(
      async () => {
        reason = unsettled(JSON.parse(await this.page("/ring")), running.length);
        return reason === undefined;
      },
      () => {
        const logs = running.map(({ port, log }) => `The log of port ${port}:\n${log}`);
        return `the member on port ${this.port} still reports ${reason}\n${logs.join("\n")}`;
      },
    );
  }

  /** Waits until the member's log contains a text. */
  async logs(text: string | RegExp): Promise<void> {
    const has = () => (typeof text === "string" ? this.log.includes(text) : text.test(this.log));
    await until(has, () => `the log of a member lacks ${text}:\n${this.log}`);
  }

  /**
   * Runs `work` with a short request timeout. Only the commands that must time out get it, because the
   * others would fail on a busy machine.
   */
  async withRequestTimeout<T>(ms: number, work: () => Promise<T>): Promise<T> {
    const [before] = await this.send(["CONFIG", "GET", "request-timeout-ms"]);
    const set = async (value: Argument) => {
      const [reply] = await this.send(["CONFIG", "SET", "request-timeout-ms", value]);
      if (reply !== "+OK\r\n") throw new Error(`CONFIG SET answered ${reply}`);
    };
    await set(ms);
    const result = await work();
    await set((decodeReply(before!) as string[])[1]!);
    return result;
  }

  /** Sends commands on a new connection and returns the raw replies, one character per byte. */
  async send(...commands: (readonly Argument[])[]): Promise<string[]> {
    const client = await RawClient.connect({ host: HOST, port: this.port, noDelay: true });
    try {
      return await client.send(commands);
    } finally {
      client.close();
    }
  }

  /**
   * Like send(), but at level DC_ONE. A member that is a replica of all keys then answers from its
   * own data.
   */
  async sendAtOne(...commands: (readonly Argument[])[]): Promise<string[]> {
    const [ok, ...replies] = await this.send(
      ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"],
      ...commands,
    );
    if (ok !== "+OK\r\n") throw new Error(`RINGLET CONSISTENCY answered ${ok}`);
    return replies;
  }

  /** Returns the result of RINGLET DIGEST: the digest of each non-empty database. */
  async digest(): Promise<ReadonlyMap<number, bigint>> {
    const [reply] = await this.send(["RINGLET", "DIGEST"]);
    const items = decodeReply(reply!);
    if (!Array.isArray(items)) throw new Error(`RINGLET DIGEST answered ${reply}`);
    const digests = new Map<number, bigint>();
    for (let i = 0; i < items.length; i += 2) digests.set(items[i], BigInt(`0x${items[i + 1]}`));
    return digests;
  }

  get #running(): RunningNode {
    if (this.#node === undefined) throw new Error("the member has no process");
    return this.#node;
  }
}

/** Sums the digests of members that partition the keys among them, and returns the sums as text. */
async function digestOf(members: readonly ClusterMember[]): Promise<string> {
  const sums = new Map<number, bigint>();
  for (const member of members) {
    for (const [database, digest] of await member.digest()) {
      sums.set(database, BigInt.asUintN(64, (sums.get(database) ?? 0n) + digest));
    }
  }
  const rows = [...sums].sort(([a], [b]) => a - b);
  return rows.map(([database, sum]) => `${database}:${sum.toString(16)}`).join();
}
