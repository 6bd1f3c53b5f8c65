// A ring of real nodes in virtual time, with RESP connections that tests drive step by step.
import { expect, onTestFinished } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { type Reply, ReplyReader } from "../../../src/sim/client/replies.ts";
import { encodeCommands } from "../../../src/sim/client/requests.ts";
import {
  type ClusterFacts,
  type NodePlace,
  places,
  SimCluster,
  type SimNode,
} from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import type { ByteStream } from "../../../src/transport/stream.ts";
import { breadth } from "../../breadth.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { leanSettings, leanWorld } from "./lean-simulation.ts";

const platform = platformUnderTest();
const LONG_MS = 60_000;
/** Long enough for any command and its consequences, and shorter than any periodic task. */
const SETTLE_MS = 50;

export const THREE = places({ dc1: 3 });
export const TWO_DATACENTERS = places({ dc1: 3, dc2: 3 });
/** Three racks of two members. No member stores all keys. */
export const SIX: readonly NodePlace[] = [1, 2, 3].flatMap((rack) =>
  [0, 2 ** 31].map((token, i) => ({
    host: `10.0.${rack}.${i + 1}`,
    datacenter: "dc1",
    rack: `rack${rack}`,
    tokens: String(token),
  })),
);
export const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;

/** Settings with which tombstones are freed within seconds. */
export const SOON_FREED = breadth(
  { repairSettleMs: 4000, maxStampAheadMs: 1000, repairIntervalMs: 3000 },
  {},
);

export class SimulatedRing {
  readonly world = leanWorld("ring");
  /** The model of the network between any two hosts. */
  path = CALM_PATH;
  readonly network = new Network(this.world, { path: () => this.path });
  readonly cluster: SimCluster;
  readonly #clients = this.network.transport(this.world.process("clients"), "10.9.9.9");

  private constructor(
    shape: readonly NodePlace[],
    settings: Partial<SettingValues>,
    facts: Partial<ClusterFacts>,
  ) {
    this.cluster = new SimCluster(this.world, this.network, platform, {
      places: shape,
      settings: { ...leanSettings(facts), ...settings },
      cluster: { hashTag: "{}" },
      ...facts,
    });
  }

  static async start(
    shape = THREE,
    settings: Partial<SettingValues> = {},
    facts: Partial<ClusterFacts> = {},
    pathBetween?: Network["path"],
  ): Promise<SimulatedRing> {
    const ring = new SimulatedRing(shape, settings, facts);
    if (pathBetween !== undefined) ring.network.path = pathBetween;
    onTestFinished(() => {
      ring.cluster.end();
      expect(ring.world.failures).toEqual([]);
    });
    ring.cluster.startAll();
    await ring.whole();
    return ring;
  }

  get nodes(): readonly SimNode[] {
    return this.cluster.nodes;
  }

  /** Waits until all members are connected, have caught up, and have switched formats unless they postpone. */
  async whole(): Promise<void> {
    const isReady = ({ served }: SimNode) =>
      (served!.node.store.hasAllTypes ||
        served!.node.settings.get("formatUpgrade") === "postpone") &&
      !served!.node.ring!.isCatchingUp;
    await this.until(() => this.cluster.isWhole && this.nodes.every(isReady));
    await this.settle();
  }

  async until(condition: () => boolean): Promise<void> {
    if (!(await this.world.until(condition, LONG_MS))) expect.fail(`timed out: ${condition}`);
  }

  settle(ms = SETTLE_MS): Promise<void> {
    return this.world.advance(ms);
  }

  /** Expects that there are tombstones, and waits until all members have freed them. */
  async freeTombstones(): Promise<void> {
    const hasTombstones = ({ served }: SimNode) => {
      const { keys, elements } = served!.node.ring!.tombstones;
      return keys + elements > 0;
    };
    expect(this.nodes.some(hasTombstones)).toBe(true);
    for (let seconds = 0; this.nodes.some(hasTombstones); seconds++) {
      expect(seconds).toBeLessThan(150);
      await this.settle(1000);
    }
  }

  /** Returns the executor of a key as `node` sees it, followed by all other nodes. */
  executorFirst(key: string, node = this.nodes[0]!): [SimNode, SimNode, SimNode, ...SimNode[]] {
    const { address } = node.served!.dispatcher.ring!.executorOf(fromLatin1(key))!;
    const executor = this.cluster.node(address.host);
    const [second, third, ...rest] = this.nodes.filter((other) => other !== executor);
    return [executor, second!, third!, ...rest];
  }

  /** Cuts the nodes `apart` off from all other nodes, or joins them again. */
  partition(how: "block" | "unblock", ...apart: readonly SimNode[]): void {
    for (const one of apart) {
      for (const other of this.nodes.filter((node) => !apart.includes(node))) {
        this.network[how](one.host, other.host);
        this.network[how](other.host, one.host);
      }
    }
  }

  /** Cuts the nodes `apart` off, and waits until both sides have closed the links between them. */
  async cutOff(...apart: readonly SimNode[]): Promise<void> {
    this.partition("block", ...apart);
    const isApart = (host: string) => apart.some((node) => node.host === host);
    const hasNoticed = ({ host, served }: SimNode) =>
      (served?.node.ring?.peers ?? []).every(
        ({ member, session }) => !session || isApart(host) === isApart(member.address.host),
      );
    await this.until(() => this.nodes.every(hasNoticed));
  }

  async connect(node: SimNode): Promise<Connection> {
    return this.dial(node, (stream) => new Connection(this, stream));
  }

  /** Opens a stream to a node's client port, and returns the client that `start` makes of it. */
  async dial<Client>(
    node: SimNode,
    start: (stream: ByteStream) => Client,
    port = node.target.address.port,
  ): Promise<Client> {
    let client: Client | undefined;
    void this.#clients.dial({ ...node.target.address, port }, LONG_MS).then((stream) => {
      client = start(stream);
    });
    await this.until(() => client !== undefined);
    return client!;
  }

  /** Opens a connection, and sends a command that is expected to block. */
  async block(node: SimNode, line: string): Promise<Connection> {
    const connection = await this.connect(node);
    const { clients } = node.served!.dispatcher;
    const before = clients.blocked;
    connection.send(line);
    await this.until(() => clients.blocked > before || connection.replies.length !== 0);
    expect(connection.replies).toEqual([]);
    return connection;
  }
}

export class Connection {
  /** The replies and messages that have arrived and have not been read. */
  readonly replies: Reply[] = [];
  readonly #ring: SimulatedRing;
  readonly #stream: ByteStream;

  constructor(ring: SimulatedRing, stream: ByteStream) {
    this.#ring = ring;
    this.#stream = stream;
    const reader = new ReplyReader();
    const received = (bytes: Uint8Array) => {
      reader.push(bytes);
      for (let reply = reader.next(); reply !== undefined; reply = reader.next()) {
        this.replies.push(reply);
      }
    };
    stream.start({ received, ended() {}, drained() {}, closed() {} });
  }

  /** Sends commands as one pipeline. Arguments are separated by spaces, or by "|" if there is one. */
  send(...lines: readonly string[]): void {
    this.sendWords(...lines.map((line) => line.split(line.includes("|") ? "|" : " ")));
  }

  sendWords(...commands: readonly (readonly string[])[]): void {
    this.#stream.write(encodeCommands(commands));
  }

  async read(): Promise<Reply> {
    await this.#ring.until(() => this.replies.length !== 0);
    return this.replies.shift()!;
  }

  /** Runs commands one after the other, and returns the last reply. */
  async run(...lines: readonly string[]): Promise<Reply> {
    let reply: Reply = null;
    for (const line of lines) {
      this.send(line);
      reply = await this.read();
    }
    return reply;
  }

  close(): void {
    this.#stream.destroy();
  }
}
