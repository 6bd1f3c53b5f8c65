/** A ring of three members with data directories, each of which can be restarted as either release. */
import { rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  type Cluster,
  type ClusterMember,
  places,
  startCluster,
} from "../../system/helpers/cluster-harness.ts";
import { newDirectory } from "../../system/helpers/killed-under-load.ts";

/** The program of this build. */
export const CURRENT = join(import.meta.dirname, "../../../dist/cli/main.js");

export interface UpgradedRing {
  readonly cluster: Cluster;
  readonly members: readonly [ClusterMember, ClusterMember, ClusterMember];
  /** The data directories of the members. */
  readonly folders: readonly string[];
  /** Stops a member if it runs, starts it as `main`, and waits until the cluster is connected. */
  restart(member: ClusterMember, main: string): Promise<void>;
}

/** Starts all members as `main`. */
export async function startUpgradedRing(
  main: string,
  flags: readonly string[],
): Promise<UpgradedRing> {
  const folders = await Promise.all([1, 2, 3].map(newDirectory));
  const programs = dirname(await newDirectory());
  const link = (index: number, program: string): string => {
    const path = join(programs, `member-${index}.js`);
    rmSync(path, { force: true });
    symlinkSync(program, path);
    return path;
  };
  const cluster = await startCluster({
    places: places(3),
    flags,
    flagsOf: (index) => ["--data", folders[index]!],
    runOf: (index) => ({ main: link(index, main) }),
  });
  await cluster.ready();
  const members = cluster.members as UpgradedRing["members"];
  return {
    cluster,
    members,
    folders,
    async restart(member, program) {
      if (member.runs) await member.stop();
      link(members.indexOf(member), program);
      await member.start();
      await cluster.ready();
    },
  };
}
