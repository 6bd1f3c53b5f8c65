/**
 * Runs the bucket protocol in virtual time. The seed's number chooses between an asynchronous home,
 * a synchronous home and a backup. See src/bucket/README.md.
 */
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import type { WorldOptions } from "../../../src/sim/world.ts";
import { BackupRun } from "./backup-run.ts";
import { HomeRun } from "./home-run.ts";
import { Scene } from "./scene.ts";

export interface BucketRunReport {
  readonly problems: readonly Problem[];
  readonly writes: number;
  readonly sometimes: Sometimes;
}

/** From this seed on, homes also have ranked successors, and become synchronous during a term. */
const FIRST_SEED_WITH_STANDBYS = 1000;

export async function runBucket(options: WorldOptions): Promise<BucketRunReport> {
  const scene = new Scene(options);
  const mode = Number(options.seed) % 3;
  const hasStandbys = Number(options.seed) >= FIRST_SEED_WITH_STANDBYS;
  await (mode === 2 ? new BackupRun(scene) : new HomeRun(scene, mode === 1, hasStandbys)).run();
  const problems = await scene.finish();
  return { problems, writes: scene.history.writes.length, sometimes: scene.world.sometimes };
}
