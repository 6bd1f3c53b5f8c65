/** Starts clusters of one strict shard with spare members, and watches their splits. */
import { join } from "node:path";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import type { DescribedShards } from "../../../src/group/status/described-shards.ts";
import { isHere, MixedCluster, MixedMember } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import {
  type Cluster,
  ClusterMember,
  ELECTION,
  freePorts,
  places,
} from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { SHARDED, startSharded } from "./sharded-cluster.ts";

const HOST = "127.0.0.1";

/** Starts one member with a data directory in each rack. `processes` is that of startSharded(). */
export function startOneShard(
  racks: number,
  flags: readonly string[] = [],
  processes?: readonly number[],
): Promise<Cluster> {
  const folder = testDirectory();
  const flagsOf = (index: number) => ["--data", join(folder, String(index))];
  return startSharded({ places: places(racks), flags, flagsOf, processes });
}

/**
 * Joins one spare member to the rack of each member, and returns the cluster of all members. A spare
 * runs in this process if the member of its rack does.
 */
export async function addSpares(
  { members }: Cluster,
  flags: readonly string[] = [],
  flagsOf: (index: number) => readonly string[] = () => [],
): Promise<Cluster> {
  const folder = testDirectory();
  const all = [...members];
  for (const index of members.keys()) {
    const [port, peerPort, statsPort] = (await freePorts(3)) as [number, number, number];
    const Member = isHere(members[index]!) ? MixedMember : ClusterMember;
    const spare = new Member(port, peerPort, {
      flags: [
        ...["--listen", `${HOST}:${port}`, "--stats-listen", `${HOST}:${statsPort}`],
        ...["--dyn-listen", `${HOST}:${peerPort}`, "--join", `${HOST}:${members[0]!.peerPort}`],
        ...["--cluster-name", "tested", "--datacenter", "dc1", "--rack", `r${index + 1}`],
        ...["--data", join(folder, String(index)), ...SHARDED, ...flags, ...flagsOf(index)],
      ],
      env: { RINGLET_GROUP_ELECTION: String(ELECTION.groupElectionMs ?? "") },
    });
    await spare.start();
    all.push(spare);
    await spare.ready();
    await until(async () => {
      const rings = await Promise.all(all.map(ringAt));
      return rings.every((ring) => ring.members.length === all.length && !ring.change);
    });
  }
  const cluster = new MixedCluster(all);
  await cluster.ready();
  return cluster;
}

const ringAt = async (member: ClusterMember): Promise<RingDescription> =>
  JSON.parse(await member.page("/ring"));

export const shardsAt = async (member: ClusterMember): Promise<DescribedShards> =>
  (await ringAt(member)).shards!;

/** Waits until no split is in progress, and every shard has a leader and only its own keys. */
export async function atRest(member: ClusterMember): Promise<DescribedShards> {
  let shards: DescribedShards | undefined;
  await until(
    async () => {
      shards = await shardsAt(member);
      const isClean = shards.all.every(
        ({ keys, cleaned }) => keys !== null && cleaned === undefined,
      );
      return shards.split === undefined && isClean;
    },
    () => JSON.stringify(shards),
  );
  return shards!;
}

/** Runs `ringlet shard` at a member. The output is on one line. */
export async function shardCommand({ port }: { port: number }, ...words: string[]) {
  const { code, stdout, stderr } = await runInProcess([
    "shard",
    ...words,
    "--node",
    `${HOST}:${port}`,
  ]);
  return { code, output: `${stdout}${stderr}`.replace(/\s+/g, " ") };
}
