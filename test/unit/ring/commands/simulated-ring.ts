// A ring of real nodes in virtual time, with clients that send pipelines over simulated sockets.

import { expect, onTestFinished } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { executorOrder } from "../../../../src/cluster/placement/executors.ts";
import { type Reply, ReplyReader } from "../../../../src/sim/client/replies.ts";
import { encodeCommands } from "../../../../src/sim/client/requests.ts";
import { places, SimCluster, type SimNode } from "../../../../src/sim/cluster.ts";
import type { ClusterFacts } from "../../../../src/sim/cluster-facts.ts";
import { CALM_PATH, Network } from "../../../../src/sim/network.ts";
import { CLIENT_PORT, type NodePlace } from "../../../../src/sim/places.ts";
import { platformUnderTest } from "../../sim/platform.ts";
import { leanSettings, leanWorld } from "../lean-simulation.ts";

export type Command = readonly string[];

/** Sends commands in one write, and resolves to their replies. */
export interface Pipeline {
  (...commands: Command[]): Promise<Reply[]>;
  close(): void;
}

const platform = platformUnderTest();
const LONG_MS = 120_000;

/** Three racks with two members each, so that every member holds half of the keys. */
export const TWO_PER_RACK: NodePlace[] = [0, 1, 2, 3, 4, 5].map((i) => ({
  host: `10.0.1.${i + 1}`,
  datacenter: "dc1",
  rack: `rack${(i >> 1) + 1}`,
  tokens: String((i & 1) * 2 ** 31),
}));

export interface RingOptions extends Partial<Omit<ClusterFacts, "settings">> {
  readonly settings?: Partial<SettingValues>;
  readonly path?: typeof CALM_PATH;
  /** Returns the one-way latency between two hosts, in ms. */
  readonly latencyMs?: (from: string, to: string) => number;
}

/** Starts three racks at DC_QUORUM, unless the options say otherwise. */
export async function startRing({ latencyMs, path = CALM_PATH, ...options }: RingOptions = {}) {
  const world = leanWorld("executor");
  const network = new Network(world, {
    path: (from, to) => ({ ...path, latencyMs: latencyMs?.(from, to) ?? path.latencyMs }),
  });
  const cluster = new SimCluster(world, network, platform, {
    places: places({ dc1: 3 }),
    ...options,
    settings: {
      ...leanSettings(options),
      readConsistency: "dc_quorum",
      writeConsistency: "dc_quorum",
      ...options.settings,
    },
  });
  onTestFinished(() => {
    cluster.end();
    expect(world.failures).toEqual([]);
  });
  const until = async (condition: () => boolean) => {
    if (!(await world.until(condition, LONG_MS))) expect.fail(`timed out: ${condition}`);
  };
  const hasFormat = ({ served }: SimNode) =>
    served!.node.store.hasAllTypes || options.settings?.formatUpgrade === "postpone";
  const whole = () => until(() => cluster.isWhole && cluster.nodes.every(hasFormat));

  /** Advances virtual time until the promise has settled. */
  async function finish<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await until(() => isSettled);
    return promise;
  }

  const transport = network.transport(world.process("clients"), "10.9.9.9");
  async function connect({ host }: SimNode): Promise<Pipeline> {
    const stream = await finish(transport.dial({ host, port: CLIENT_PORT }, LONG_MS));
    const reader = new ReplyReader();
    const waiting: ((reply: Reply) => void)[] = [];
    stream.start({
      received(bytes) {
        reader.push(bytes);
        for (let reply = reader.next(); reply !== undefined; reply = reader.next()) {
          waiting.shift()!(reply);
        }
      },
      ended() {},
      drained() {},
      closed() {},
    });
    const send = (...commands: Command[]) => {
      stream.write(encodeCommands(commands));
      return Promise.all(commands.map(() => new Promise<Reply>((take) => waiting.push(take))));
    };
    return Object.assign(send, { close: () => stream.end() });
  }

  /** Sends commands on a new connection, and advances virtual time until they are answered. */
  const ask = async (node: SimNode, ...commands: Command[]) =>
    finish((await connect(node))(...commands));

  /** Returns the replicas of a key in the first datacenter, with the executor first. */
  function replicasOf(key: string): SimNode[] {
    const { ring } = cluster.nodes.find(({ served }) => served !== undefined)!.served!.node;
    const { local } = ring!.replicasOf(new TextEncoder().encode(key));
    return executorOrder(local, ring!).map(({ address }) => cluster.node(address.host));
  }

  /** Blocks the traffic between two nodes, and returns a function that unblocks it. */
  function separate(a: SimNode, b: SimNode): () => void {
    network.block(a.host, b.host);
    network.block(b.host, a.host);
    for (const { dialler, acceptor } of network.between(a.host, b.host)) {
      dialler.destroy();
      acceptor.destroy();
    }
    return () => {
      network.unblock(a.host, b.host);
      network.unblock(b.host, a.host);
    };
  }

  cluster.startAll();
  // A standalone node has no members to wait for.
  await (cluster.nodes.length === 1 ? world.advance(1000) : whole());
  const nodes = cluster.nodes as [SimNode, SimNode, SimNode, ...SimNode[]];
  return {
    world,
    network,
    cluster,
    nodes,
    until,
    whole,
    finish,
    connect,
    ask,
    replicasOf,
    separate,
  };
}

export type SimulatedRing = Awaited<ReturnType<typeof startRing>>;
