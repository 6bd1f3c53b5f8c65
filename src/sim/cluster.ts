/** A simulated cluster: its current nodes and the nodes that have been removed. */
import type { TopologyDocument } from "../cluster/membership/document.ts";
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
  /**
   * Nodes that were removed but are still running, with the simulated time of their departure in
   * ms.
   */
  readonly departed = new Map<SimNode, number>();
  /** Log lines of all nodes, except debug messages. */
  readonly log: LogLine[] = [];
  /** The last time at which a member lost data that it had stored, in ms. */
  lastLossMs = Number.NEGATIVE_INFINITY;
  /** Called just before a node's process stops. */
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

  /** Starts a new node that joins the running cluster. */
  join(place: NodePlace): SimNode {
    const node = new SimNode(this, place, true);
    this.nodes.push(node);
    node.start();
    return node;
  }

  /** Stops a node that has left the cluster. The node never restarts. */
  letGo(node: SimNode): void {
    node.end();
    node.hasLeft = true;
    this.nodes.splice(this.nodes.indexOf(node), 1);
  }

  /** Removes a node from the cluster's list but leaves its process running. */
  depart(node: SimNode): void {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.lastLossMs = this.world.nowMs;
    this.departed.set(node, this.world.nowMs);
  }

  /** The newest topology known to any running node. */
  get document(): TopologyDocument | undefined {
    const documents = this.nodes.flatMap(({ served }) => served?.node.ring?.keeper.document ?? []);
    return documents.sort((one, other) => other.version - one.version)[0];
  }

  /**
   * True if every node is running, can reach all other nodes, and serves reads and client requests.
   */
  get isWhole(): boolean {
    return this.nodes.every((node) => node.isWhole);
  }

  /** Stops all nodes and releases their kernels. */
  end(): void {
    for (const node of [...this.nodes, ...this.departed.keys()]) node.end();
  }
}
