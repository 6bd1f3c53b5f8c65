/** A cluster in a simulated world: its nodes, and those that have left. */
import type { TopologyDocument } from "../ring/membership/document.ts";
import type { ClusterFacts, LogLine, SimPlatform } from "./cluster-facts.ts";
import type { Network } from "./network.ts";
import { SimNode } from "./node.ts";
import type { NodePlace } from "./places.ts";
import type { World } from "./world.ts";

export type { ClusterFacts, LogLine, NodeSabotage, SimPlatform } from "./cluster-facts.ts";
export { SimNode } from "./node.ts";
export { type NodePlace, PEER_PORT, places, targetAt } from "./places.ts";

export class SimCluster {
  readonly world: World;
  readonly network: Network;
  readonly platform: SimPlatform;
  readonly facts: ClusterFacts;
  readonly nodes: SimNode[];
  /** Nodes that are no members any more and run on, and since when, in ms of the world. */
  readonly departed = new Map<SimNode, number>();
  /** What nodes have said that is more than debugging. */
  readonly log: LogLine[] = [];
  /** Called with each node whose process is about to end. */
  beforeEnd: (node: SimNode) => void = () => {};

  constructor(world: World, network: Network, platform: SimPlatform, facts: ClusterFacts) {
    this.world = world;
    this.network = network;
    this.platform = platform;
    this.facts = facts;
    this.nodes = facts.places.map((place) => new SimNode(this, place));
  }

  node(host: string): SimNode {
    const node = this.nodes.find((each) => each.place.host === host);
    if (node === undefined) throw new Error(`there is no node ${host}`);
    return node;
  }

  startAll(): void {
    for (const node of this.nodes) node.start();
  }

  /** Has a node join the cluster while that runs. */
  join(place: NodePlace): SimNode {
    const node = new SimNode(this, place, true);
    this.nodes.push(node);
    node.start();
    return node;
  }

  /** A node is no member any more: it ends, and does not come back. */
  letGo(node: SimNode): void {
    node.end();
    node.hasLeft = true;
    this.nodes.splice(this.nodes.indexOf(node), 1);
  }

  /** A node is no member any more, and its process goes on. */
  depart(node: SimNode): void {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.departed.set(node, this.world.nowMs);
  }

  /** The newest topology that a running node knows. */
  get document(): TopologyDocument | undefined {
    const documents = this.nodes.flatMap(({ served }) => served?.node.ring?.keeper.document ?? []);
    return documents.sort((one, other) => other.version - one.version)[0];
  }

  /** Whether every node runs, reaches all others, answers reads and takes clients' requests. */
  get isWhole(): boolean {
    return this.nodes.every((node) => node.isWhole);
  }

  /** Lets go of all nodes. */
  end(): void {
    for (const node of [...this.nodes, ...this.departed.keys()]) node.end();
  }
}
