/** Injects the faults of a run, and reverts all of them when the run heals. */
import type { SlowDisk } from "../checkers/deadlines.ts";
import type { SimClient } from "../client/client.ts";
import type { SimCluster, SimNode } from "../cluster.ts";
import type { Connection } from "../network/connection.ts";
import type { SharedLink } from "../network/shared-link.ts";
import type { Random } from "../random.ts";
import { degrade } from "./degrade.ts";
import type { CrashFault, Fault } from "./fault.ts";

/** A fault that was not injected because it would have lost data that the run must preserve. */
export interface SkippedFault {
  readonly fault: Fault;
  readonly why: string;
}

/** Maximum number of disk operations that a node performs before a deferred crash. */
const MOST_CHANGES = 12;

/** The situation in which a member crashes while it holds the claim for the first replica set. */
export const EXECUTOR_CRASHED = "an executor crashed";

export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #clients: readonly SimClient[];
  readonly #undo = new Set<() => void>();
  readonly #mayLoseMajority: boolean;
  readonly #links: readonly SharedLink[];
  readonly #random: Random;
  readonly skipped: SkippedFault[] = [];
  /** The times at which a datacenter lost the data of a majority of its replicas. */
  readonly losses: { readonly datacenter: string; readonly atMs: number }[] = [];
  readonly slowDisks: SlowDisk[] = [];
  #healed = false;

  /**
   * If `mayLoseMajority` is true, a node may crash even while other nodes in its datacenter have
   * not recovered their data. `links` are the links between datacenters that a fault can narrow.
   */
  constructor(
    cluster: SimCluster,
    clients: readonly SimClient[],
    options: { readonly mayLoseMajority: boolean; readonly links?: readonly SharedLink[] },
  ) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#random = cluster.world.random.fork("changes of disks");
    this.#mayLoseMajority = options.mayLoseMajority;
    this.#links = options.links ?? [];
  }

  /** Schedules the faults, relative to the current time. */
  begin(faults: readonly Fault[]): void {
    const { world } = this.#cluster;
    for (const fault of faults) {
      world.schedule(fault.atMs, `fault ${fault.kind}`, () => {
        if (!this.#healed) this.#inject(fault);
      });
    }
  }

  /** Ends all faults: unblocks the network, resumes or restarts nodes, and corrects clocks. */
  heal(): void {
    this.#healed = true;
    for (const undo of [...this.#undo]) undo();
    for (const node of this.#cluster.nodes) {
      node.resume();
      if (!node.isRunning) node.start();
      node.correctClock();
    }
  }

  #inject(fault: Fault): void {
    const { network } = this.#cluster;
    const { nodes } = this.#cluster;
    if ("node" in fault && !nodes.some(({ host }) => host === fault.node)) return;
    const hit = (what: string, times = 1) => this.#cluster.world.sometimes.hit(what, times);
    this.#noteInFlight(fault);
    switch (fault.kind) {
      case "cut":
        for (const connection of network.between(...fault.between)) {
          if (connection.travellingBytes !== 0) hit("a link was cut with frames in flight");
          connection.cut(fault.how);
          // A silently cut connection is reset when the network heals.
          if (fault.how === "silent") this.#undo.add(() => connection.end());
        }
        break;
      case "client-cut":
        this.#cutClient(fault.client, (connection) => connection.cut(fault.how));
        break;
      case "stall":
        this.#stall(fault.from, fault.to, fault.forMs);
        break;
      case "partition":
        for (const [from, to] of fault.blocked) network.block(from, to);
        this.#after(fault.forMs, () => {
          for (const [from, to] of fault.blocked) network.unblock(from, to);
        });
        break;
      case "pause": {
        const node = this.#cluster.node(fault.node);
        if (!node.isRunning || node.isPaused) return;
        node.pause();
        this.#after(fault.forMs, () => node.resume());
        break;
      }
      case "crash":
        this.#crashSoon(fault);
        break;
      case "clock-jump":
        this.#cluster.node(fault.node).jumpClock(fault.byMs);
        break;
      case "clock-drift": {
        const node = this.#cluster.node(fault.node);
        node.driftClock(fault.rate);
        this.#after(fault.forMs, () => node.driftClock(1));
        break;
      }
      case "clock-correct":
        this.#cluster.node(fault.node).correctClock();
        break;
      case "refuse":
        network.setRefusing(fault.node, true);
        this.#after(fault.forMs, () => network.setRefusing(fault.node, false));
        break;
      default:
        this.#after(fault.forMs, degrade(this.#cluster, this.#links, fault));
    }
    if (fault.kind === "slow-disk") {
      const { nowMs } = this.#cluster.world;
      this.slowDisks.push({ ...fault, fromMs: nowMs, toMs: nowMs + fault.forMs });
    }
    hit(`fault: ${fault.kind}`);
  }

  #cutClient(index: number, cut: (connection: Connection) => void): void {
    const client = this.#clients[index % this.#clients.length];
    if (client === undefined) return;
    const { world, network } = this.#cluster;
    for (const connection of [...network.connections]) {
      if (connection.sideOf(client.host) === undefined) continue;
      if (client.pending.length !== 0)
        world.sometimes.hit("a client was cut with requests pending");
      client.noteBroken();
      cut(connection);
    }
  }

  #stall(from: string, to: string, forMs: number): void {
    const stalled = this.#cluster.network.between(from, to).flatMap((connection) => {
      const side = connection.sideOf(from);
      return side === undefined ? [] : [{ connection, side }];
    });
    for (const { connection, side } of stalled) connection.stall(side, true);
    this.#after(forMs, () => {
      for (const { connection, side } of stalled) connection.stall(side, false);
    });
  }

  /**
   * Crashes a node either immediately or, if it has a disk, just before one of its next disk
   * operations.
   */
  #crashSoon(fault: CrashFault): void {
    const { disk } = this.#cluster.node(fault.node);
    let left = this.#random.below(MOST_CHANGES);
    if (disk === undefined || fault.isExact === true || this.#random.chance(0.3)) {
      this.#crash(fault);
      return;
    }
    disk.onChange = () => {
      if (left-- > 0) return;
      disk.onChange = () => {};
      if (this.#healed) return;
      this.#crash(fault);
      this.#cluster.world.sometimes.hit("a node ended just before a change of its disk");
    };
  }

  #crash(fault: CrashFault): void {
    const node = this.#cluster.node(fault.node);
    if (!node.isRunning) return;
    const { datacenter } = node.place;
    const others = this.#cluster.nodes.filter(
      (each) => each !== node && each.place.datacenter === datacenter,
    );
    const lacking = others.filter((each) => each.hasForgotten);
    // At least one replica must still hold every write that a quorum has acknowledged.
    const racks = new Set([node, ...others].map((each) => each.place.rack)).size;
    const mayLack = Math.floor(racks / 2);
    if (node.forgets(fault.how) && lacking.length + 1 > mayLack) {
      if (!this.#mayLoseMajority) {
        const names = lacking.map((each) => each.host).join(", ");
        this.skipped.push({ fault, why: `too few replicas would be left, without ${names}` });
        return;
      }
      this.losses.push({ datacenter, atMs: this.#cluster.world.nowMs });
    }
    for (const client of this.#clients) {
      // Clients are not notified when a machine loses power.
      if (fault.how === "power" && client.target?.name === node.host) client.noteBroken();
    }
    const ring = node.served?.node.ring;
    if (ring !== undefined && ring.claims?.promises.of(0).holder === ring.topology.self.index)
      this.#cluster.world.sometimes.hit(EXECUTOR_CRASHED);
    node.crash(fault.how);
    this.#after(fault.forMs, () => node.start());
  }

  #after(ms: number, undo: () => void): void {
    const once = () => {
      if (this.#undo.delete(once)) undo();
    };
    this.#undo.add(once);
    this.#cluster.world.schedule(ms, "fault ends", once);
  }

  /** Counts the requests that are in flight when a fault occurs. */
  #noteInFlight(fault: Fault): void {
    const touched = touchedNodes(fault, this.#cluster.nodes);
    for (const client of this.#clients) {
      if (client.target === undefined || !touched.has(client.target.name)) continue;
      for (const { operation } of client.pending) {
        const isWrite = WRITES.has(operation.command[0]!);
        const level = isWrite ? operation.write : operation.read;
        const what = `${level} ${isWrite ? "write" : "read"}`;
        this.#cluster.world.sometimes.hit(`${fault.kind} during a ${what}`);
      }
    }
  }
}

/** The names of the write commands. */
const WRITES: ReadonlySet<string> = new Set([
  "SET",
  "GETSET",
  "MSET",
  "DEL",
  "UNLINK",
  "HSET",
  "HDEL",
  "INCR",
  "INCRBY",
  "APPEND",
  "PEXPIRE",
  "PERSIST",
]);

/** Returns the nodes that a fault affects. */
function touchedNodes(fault: Fault, nodes: readonly SimNode[]): ReadonlySet<string> {
  switch (fault.kind) {
    case "cut":
      return new Set(fault.between);
    case "stall":
      return new Set([fault.from, fault.to]);
    case "partition":
      return new Set(fault.blocked.flat());
    default:
      return new Set("node" in fault ? [fault.node] : nodes.map((node) => node.host));
  }
}
