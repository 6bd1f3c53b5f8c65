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
import { World } from "../../../src/sim/world.ts";
import type { ByteStream } from "../../../src/transport/stream.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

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

export class SimulatedRing {
  readonly world = new World({ seed: "ring", settle });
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
      settings,
      cluster: { hashTag: "{}" },
      ...facts,
    });
  }

  static async start(
    shape = THREE,
    settings: Partial<SettingValues> = {},
    facts: Partial<ClusterFacts> = {},
  ): Promise<SimulatedRing> {
    const ring = new SimulatedRing(shape, settings, facts);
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

  /** Waits until all members are connected, have caught up and have all data types. */
  async whole(): Promise<void> {
    const isReady = ({ served }: SimNode) =>
      served!.node.store.hasAllTypes && !served!.node.ring!.isCatchingUp;
    await this.until(() => this.cluster.isWhole && this.nodes.every(isReady));
    await this.settle();
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.world.until(condition, LONG_MS)).toBe(true);
  }

  settle(ms = SETTLE_MS): Promise<void> {
    return this.world.advance(ms);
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

  async connect(node: SimNode): Promise<Connection> {
    return this.dial(node, (stream) => new Connection(this, stream));
  }

  /** Opens a stream to a node's client port, and returns the client that `start` makes of it. */
  async dial<Client>(node: SimNode, start: (stream: ByteStream) => Client): Promise<Client> {
    let client: Client | undefined;
    void this.#clients.dial(node.target.address, LONG_MS).then((stream) => {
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
