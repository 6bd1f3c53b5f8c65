/** A ring of complete nodes with clients in a simulated network, for the rule tests. */
import { expect, onTestFinished } from "vitest";
import { plainReply, type Reply } from "../../../../src/client/plain-reply.ts";
import type { ConsistencyLevel } from "../../../../src/cluster/quorum/levels.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { type ClusterFacts, SimCluster, type SimNode } from "../../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../../src/sim/network.ts";
import { CLIENT_PORT, type NodePlace, places } from "../../../../src/sim/places.ts";
import { replicaState } from "../../../../src/sim/replica-state.ts";
import type { World } from "../../../../src/sim/world.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { platformUnderTest } from "../../sim/platform.ts";
import { leanSettings, leanWorld } from "../lean-simulation.ts";

const platform = platformUnderTest();

/**
 * The timeout in virtual time for anything that a test waits for: reconnects, copies and deadlines.
 */
const TIMEOUT_MS = 60_000;
const CLIENT_HOST = "10.9.9.9";

/** Two racks of two nodes: no node holds all keys. */
export const TWO_RACKS_OF_TWO: readonly NodePlace[] = ["1", "2"].flatMap((rack) =>
  ["0", "2147483648"].map((tokens, i) => ({
    host: `10.0.${rack}.${i + 1}`,
    datacenter: "dc1",
    rack: `rack${rack}`,
    tokens,
  })),
);

export class RuleRing {
  readonly world: World;
  readonly network: Network;
  readonly cluster: SimCluster;
  readonly codec = platform.codec;
  #clients = 0;

  private constructor(facts: Partial<ClusterFacts>, seed: string) {
    this.world = leanWorld(seed);
    this.network = new Network(this.world, { path: () => ({ ...CALM_PATH, latencyMs: 1 }) });
    this.cluster = new SimCluster(this.world, this.network, platform, {
      places: places({ dc1: 3 }),
      ...facts,
      settings: {
        ...leanSettings(facts),
        readConsistency: "dc_quorum",
        writeConsistency: "dc_quorum",
        ...facts.settings,
      },
    });
    onTestFinished(() => {
      expect(this.world.failures).toEqual([]);
      this.cluster.end();
    });
  }

  /** Starts a ring without waiting for its links. Defaults to three racks at DC_QUORUM. */
  static begin(facts: Partial<ClusterFacts> = {}, seed = "rules"): RuleRing {
    const ring = new RuleRing(facts, seed);
    ring.cluster.startAll();
    return ring;
  }

  /** Like begin(), but waits until all nodes are linked. */
  static async whole(facts: Partial<ClusterFacts> = {}, seed = "rules"): Promise<RuleRing> {
    const ring = RuleRing.begin(facts, seed);
    await ring.isWhole();
    return ring;
  }

  async isWhole(): Promise<void> {
    await this.until(() => this.cluster.isWhole);
  }

  async until(condition: () => boolean): Promise<void> {
    if (!(await this.world.until(condition, TIMEOUT_MS))) expect.fail(`timed out: ${condition}`);
  }

  node(index: number): SimNode {
    return this.cluster.nodes[index]!;
  }

  /** Partitions a node from all others. Returns a function that heals the partition. */
  isolate(index: number): () => void {
    const { host } = this.node(index);
    const others = this.cluster.nodes.map((node) => node.host).filter((other) => other !== host);
    const pairs = others.flatMap((other) => [[host, other] as const, [other, host] as const]);
    for (const [from, to] of pairs) this.network.block(from, to);
    return () => {
      for (const [from, to] of pairs) this.network.unblock(from, to);
    };
  }

  /** Waits until a node sees exactly `count` peers as linked. */
  async reaches(index: number, count: number): Promise<void> {
    const peers = () => this.node(index).served?.node.ring?.peers;
    const linked = () => peers()?.filter(({ session }) => session !== undefined);
    await this.until(() => linked()?.length === count);
  }

  /** Connects a client to a node, optionally with a consistency level. */
  async client(index: number, level?: ConsistencyLevel): Promise<RuleClient> {
    const name = `client${this.#clients++}`;
    const process = this.world.process(name);
    const dialling = this.network
      .transport(process, CLIENT_HOST)
      .dial({ host: this.node(index).host, port: CLIENT_PORT }, 1000);
    let client: RuleClient | undefined;
    dialling.then((stream) => {
      client = new RuleClient(this, stream);
    });
    await this.until(() => client !== undefined);
    if (level !== undefined) await client!.ask("RINGLET", "CONSISTENCY", level);
    return client!;
  }

  /** Sends one command to a node and returns the reply. */
  async ask(index: number, ...command: string[]): Promise<Told> {
    return (await this.client(index)).ask(...command);
  }

  /** Returns each node's own answer to a command. */
  async askEach(...command: string[]): Promise<Told[]> {
    const told: Told[] = [];
    for (const index of this.cluster.nodes.keys()) {
      told.push(await (await this.client(index, "DC_ONE")).ask(...command));
    }
    return told;
  }

  /**
   * Returns each node's record of a key in database 0: the value, expiry and stamp, or that the key
   * is dead.
   */
  held(key: string): (string | undefined)[] {
    return this.cluster.nodes.map(({ served }) =>
      served === undefined ? undefined : replicaState(served.node.store).get(`0/${key}`),
    );
  }

  /** Waits until all nodes have the same record for a key, and returns it. */
  async agreed(key: string): Promise<string | undefined> {
    await this.until(() => new Set(this.held(key)).size === 1);
    return this.held(key)[0];
  }

  /** Returns a node's log. */
  log(index: number): string {
    const { host } = this.node(index);
    return this.cluster.log
      .filter(({ node }) => node === host)
      .map(({ level, message, fields }) => `${level}: ${message} ${JSON.stringify(fields ?? {})}`)
      .join("\n");
  }
}

/** A decoded reply. All strings are text, and errors start with "-". */
export type Told = string | number | null | readonly Told[];

/** A client connection to a node. Replies arrive in command order. */
export class RuleClient {
  readonly #ring: RuleRing;
  readonly #stream: ByteStream;
  #rest = new Uint8Array(0);
  readonly #replies: Told[] = [];
  #asked = 0;

  constructor(ring: RuleRing, stream: ByteStream) {
    this.#ring = ring;
    this.#stream = stream;
    stream.start({
      received: (bytes) => this.#received(bytes),
      ended() {},
      drained() {},
      closed() {},
    });
  }

  /** How many commands have been answered. */
  get answered(): number {
    return this.#replies.length;
  }

  /** Sends a command without waiting, and returns its number. */
  send(...command: string[]): number {
    this.#stream.write(codec.writeRequest(command));
    return this.#asked++;
  }

  /** Waits for the reply to the command with this number. */
  async reply(number: number): Promise<Told> {
    await this.#ring.until(() => this.answered > number);
    return this.#replies[number]!;
  }

  ask(...command: string[]): Promise<Told> {
    return this.reply(this.send(...command));
  }

  #received(bytes: Uint8Array): void {
    const all = concat([this.#rest, bytes]);
    const { values, end } = codec.parseReplies(all);
    for (const value of values) this.#replies.push(told(plainReply(value)));
    this.#rest = all.slice(end);
  }
}

function told(reply: Reply): Told {
  if (reply instanceof Uint8Array) return new TextDecoder().decode(reply);
  if (reply instanceof Error) return `-${reply.message}`;
  if (Array.isArray(reply)) return reply.map(told);
  if (reply === null || typeof reply === "number") return reply;
  return String(reply);
}
