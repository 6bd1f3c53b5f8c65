/** Starts clusters with --strict-shards, and reads their shards as a Redis Cluster client does. */
import { keySlot } from "../../../src/base/key-slot.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { type MixedOptions, startEither } from "../cluster/in-process.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { leads } from "../strict/leads.ts";

export const SHARDED = ["--strict", "all", "--strict-shards"];

/** Hash tags in the lower and in the upper half of the slots. */
export const LOW = "{b}";
export const HIGH = "{a}";

export const slotOf = (key: string): number => keySlot(Buffer.from(key));

/**
 * Starts a cluster, by default with two shards of three members, and waits for its preferred leaders.
 * With `processes`, only those members are processes (see startInProcess()).
 */
export async function startSharded(options: Partial<MixedOptions> = {}): Promise<Cluster> {
  const flags = [...SHARDED, ...(options.flags ?? [])];
  const cluster = await startEither({ places: places(3, 2), ...options, flags });
  await cluster.ready();
  const all = options.places ?? places(3, 2);
  const racks = [...new Set(all.map(({ rack }) => rack))].map((name) =>
    cluster.members.filter((_, index) => all[index]!.rack === name),
  );
  // Of four racks, only three vote.
  const voting = racks.slice(0, 3);
  for (let shard = 0; racks.every((rack) => shard < rack.length); shard++) {
    await untilLeads(voting[shard % voting.length]![shard]!);
  }
  return cluster;
}

export const untilLeads = (member: ClusterMember): Promise<void> =>
  until(
    () => leads(member),
    () => `a member did not become the leader; its log:\n${member.log}`,
  );

/**
 * Transfers the leadership of HIGH to its preferred leader in a cluster of the default size, and waits
 * until the first member knows it. On a busy machine, a new process can count as slow. It then does
 * not take over by itself, and may give the leadership up again after a second.
 */
export async function restorePreferredLeader(cluster: Cluster): Promise<void> {
  const preferred = cluster.members[3]!;
  await until(async () => {
    await preferred.send(["RINGLET", "GROUP", "LEAD", `dc1/r2/${2 ** 31}`, "strict"]);
    return (await leaderOf(cluster, HIGH)) === preferred;
  });
}

export interface SlotRange {
  readonly from: number;
  readonly to: number;
  /** The client ports of the members, starting with the master. */
  readonly ports: readonly number[];
}

export async function slotsAt(member: Pick<ClusterMember, "send">): Promise<SlotRange[]> {
  const [reply] = await member.send(["CLUSTER", "SLOTS"]);
  const ranges = decodeReply(reply!) as [number, number, ...[string, number][]][];
  return ranges.map(([from, to, ...nodes]) => ({ from, to, ports: nodes.map(([, port]) => port) }));
}

/** Waits until a running member leads the shard of a key, and returns that member. */
export async function leaderOf({ members }: Cluster, key: string): Promise<ClusterMember> {
  const slot = slotOf(key);
  let leader: ClusterMember | undefined;
  await until(async () => {
    const running = members.filter(({ runs }) => runs);
    const range = (await slotsAt(running[0]!)).find(({ from, to }) => from <= slot && slot <= to);
    leader = running.find(({ port }) => port === range?.ports[0]);
    return leader !== undefined && (await leader.send(["ROLE"]))[0]!.includes("master");
  });
  return leader!;
}

/** Sends commands on a connection that has shown that it understands MOVED. */
export async function asClusterClient(
  member: Pick<ClusterMember, "send">,
  ...commands: (readonly Argument[])[]
): Promise<string[]> {
  return (await member.send(["READWRITE"], ...commands)).slice(1);
}
