// Pauses writes on every member of a Ringlet source during a cut-over. CLIENT PAUSE affects only the
// member that receives it, and each member accepts writes.

import { UnsafeCutover } from "../../backup/migration-errors.ts";
import { MARKER_KEY } from "../../backup/migration-marker.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
import { clearInterval, type RealTimer, setInterval } from "../../runtime/node/real-time.ts";
import { clientAddressOf, describeCluster, identityOf, selfOf } from "./members.ts";
import { SideConnection } from "./side-connection.ts";
import type { RingletSource } from "./source.ts";

/** The pause is short and renewed, so that the source recovers if this process is killed. */
const LEASE_MS = 10_000;
const RENEWAL_MS = 1000;
/** The connections through a load balancer that are tried for each member. */
const DIALS_PER_MEMBER = 5;

/** hold() rejects like the methods of SideConnection. */
export class MembersPause {
  readonly #nodes: readonly SideConnection[];
  readonly #members: string;
  readonly #database: number;
  #renewal: RealTimer | undefined;

  private constructor(nodes: readonly SideConnection[], source: RingletSource) {
    this.#nodes = nodes;
    this.#members = membersOf(source.cluster);
    this.#database = source.changed[0]!.database;
  }

  /** Connects to all members, and pauses nothing yet. Rejects with UnsafeCutover or Unavailable. */
  static async open(source: RingletSource): Promise<MembersPause> {
    const { cluster, route } = source;
    if (cluster !== undefined) return new MembersPause(await reachAll(source, cluster), source);
    const node = await route.open();
    const runId = (await node.info("server").catch(() => undefined))?.get("run_id");
    if (runId === source.runId) return new MembersPause([node], source);
    node.close();
    throw new UnsafeCutover(`the address ${node.at} leads to more than one node`);
  }

  get size(): number {
    return this.#nodes.length;
  }

  /** Returns true if the pause covers exactly the members of `cluster`. */
  covers(cluster: RingDescription | undefined): boolean {
    return membersOf(cluster) === this.#members;
  }

  /** Starts or extends the pause, and waits for the writes that the members have accepted before. */
  async hold(ms = LEASE_MS): Promise<void> {
    this.#renewal ??= setInterval(() => {
      for (const node of this.#nodes) pause(node, LEASE_MS).catch(() => {});
    }, RENEWAL_MS);
    await Promise.all(this.#nodes.map((node) => pause(node, ms)));
    await Promise.all(this.#nodes.map((node) => this.#finishWrites(node)));
  }

  /** Ends the pause on the members that can be reached, and closes the connections. */
  async cancel(): Promise<void> {
    if (this.#renewal !== undefined) {
      clearInterval(this.#renewal);
      await Promise.allSettled(this.#nodes.map((node) => node.ask("CLIENT", "UNPAUSE")));
    }
    this.close();
  }

  close(): void {
    if (this.#renewal !== undefined) clearInterval(this.#renewal);
    for (const node of this.#nodes) node.close();
  }

  /** At this level, a read goes through the Raft log, after the earlier writes of its member. */
  async #finishWrites(node: SideConnection): Promise<void> {
    await node.pipeline([
      ["SELECT", this.#database],
      ["RINGLET", "CONSISTENCY", "READ", "DC_SAFE_QUORUM"],
    ]);
    await node.require("EXISTS", MARKER_KEY);
  }
}

const pause = (node: SideConnection, ms: number) => node.require("CLIENT", "PAUSE", ms, "WRITE");

const membersOf = (cluster: RingDescription | undefined): string =>
  (cluster?.members ?? []).map(identityOf).sort().join();

/** Tries the advertised addresses, and then the address of the source, which may be a load balancer. */
async function reachAll({ route }: RingletSource, { members }: RingDescription) {
  const missing = new Map(members.map((member) => [identityOf(member), member]));
  const nodes: SideConnection[] = [];
  const reach = async (address: HostPort | undefined): Promise<boolean> => {
    const node = await SideConnection.open(route.endpoint, address).catch(() => undefined);
    const cluster = node && (await describeCluster(node).catch(() => undefined));
    if (cluster !== undefined && missing.delete(identityOf(selfOf(cluster)))) nodes.push(node!);
    else node?.close();
    return cluster !== undefined;
  };
  await Promise.all(members.flatMap((one) => clientAddressOf(one) ?? []).map(reach));
  for (let left = DIALS_PER_MEMBER * members.length; left > 0 && missing.size > 0; left--) {
    if (!(await reach(undefined))) break;
  }
  if (missing.size === 0) return nodes;
  for (const node of nodes) node.close();
  throw new UnsafeCutover(unreachable([...missing.values()]));
}

function unreachable(members: readonly MemberDescription[]): string {
  const names = members.map(({ clientAddress, address }) => clientAddress ?? address).join(", ");
  return `${members.length === 1 ? "the member" : "the members"} ${names} of the source cannot be reached, and could accept writes during or after the cut-over. Start or remove the members that are down, and run the migration on a machine that reaches the client address of each member. If you have stopped all writes yourself, add --force`;
}
