/**
 * A deterministic simulator that runs whole clusters in virtual time. The tools and benchmarks
 * import it through this file. It is not part of the package.
 *
 * ```ts
 * const report = await runSimulation({ seed: "1", platform, settle });
 * if (report.problems.length !== 0) console.log(describeRun(report));
 * ```
 */
export { checkPipelines } from "./checkers/pipelines.ts";
export type { Problem } from "./checkers/problem.ts";
export type { ClusterFacts, NodePlace, NodeSabotage, SimPlatform } from "./cluster.ts";
export { places, SimCluster, SimNode } from "./cluster.ts";
export { SCENARIOS } from "./degraded-plan.ts";
export type { Fault } from "./faults/fault.ts";
export { describeFault } from "./faults/fault.ts";
export { type GroupRunOptions, type GroupRunReport, runGroup } from "./group/group-run.ts";
export { runGroupInMemory } from "./group/memory-run.ts";
export {
  type HealthChange,
  MemberWorld,
  type MemberWorldOptions,
  type WorldMember,
} from "./member-world.ts";
export { CALM_PATH, Network } from "./network.ts";
export { drawPlan, type Focus, type PlanOptions, type RunPlan } from "./plan.ts";
export { SimProcess } from "./process.ts";
export type { RaceOptions, RaceReport } from "./races/healthy-ring.ts";
export { type HistoryOptions, runHistories } from "./races/history-run.ts";
export { type PairOptions, runPairs } from "./races/pair-run.ts";
export { Random } from "./random.ts";
export { describeRun } from "./report.ts";
export { type RunOptions, type RunReport, runSimulation } from "./run.ts";
export { SABOTAGES, type Sabotage, type SabotageName } from "./sabotage.ts";
export { drawShortPlan } from "./short-plan.ts";
export { shrinkFaults } from "./shrink.ts";
export { EXPECTED_SITUATIONS, TYPED_SITUATIONS } from "./situations.ts";
export { Sometimes } from "./sometimes.ts";
export { ROLES, type Role } from "./workload/typed-keys.ts";
export { World } from "./world.ts";
