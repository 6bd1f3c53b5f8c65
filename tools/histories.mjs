// Runs Raft group histories in the simulator, both with disks and in memory:
//
//   npm run histories -- [--seed N] [--runs N] [--ms N] [--keep-going]
//
// With --strict, runs short histories of strict databases, each with one or two faults. With
// --offline, runs offline pages against a standalone node, or with --strict against a cluster.
// --replica does the same for clients with replicas. With
// --users, changes ACL users while members restart. With --shards, splits a strict shard under load,
// with a fault at one step of the split. With --autopilot, deploys, scales and kills the instances
// of a self-managing cluster. With --bootstrap, only lets them compete to create the cluster. --log
// prints the logs of those instances. With --bucket, processes use a faulty object store as their
// home or backup. With --operators, an operator copies and restores disks, changes addresses, steps
// clocks and fills members; --mode and --action (repeatable) replace the choices of the seed, and
// --log prints the members' logs. Exits with code 1 if a history was not linearizable, lost data, or
// did not finish cleanly. --clock-steps adds steps of all clocks to --strict and --shards.
// With --restarts, strict members without disks are killed, stopped and restarted in random orders;
// --log prints their logs.
import { parseArgs } from "node:util";
import { runAutopilot } from "../build/sim/autopilot/autopilot-run.js";
import { runBootstrap } from "../build/sim/autopilot/bootstrap-run.js";
import { runBucket } from "../build/sim/bucket/bucket-run.js";
import { runOffline } from "../build/sim/offline/offline-run.js";
import { ACTIONS } from "../build/sim/operators/actions.js";
import {
  MODES,
  OPERATOR_SITUATIONS,
  runOperators,
  SEEDS_PER_ROUND,
} from "../build/sim/operators/operators-run.js";
import { runReplicas } from "../build/sim/replica/replica-run.js";
import { shardsRunner } from "../build/sim/shards/shards-run.js";
import { runRestarts } from "../build/sim/strict/restarts-run.js";
import { runStrict, SHORT_MS } from "../build/sim/strict/strict-run.js";
import { runUsers } from "../build/sim/users/users-run.js";
import { CrossDatabaseGuard } from "../dist/engine/cross-database-guard.js";
import { nodeCommands } from "../dist/runtime/node/all-commands.js";
import { nodeLinkCrypto } from "../dist/runtime/node/cluster/link-crypto.js";
import { loadCodec } from "../dist/runtime/node/codec.js";
import { eventLoopTurns } from "../dist/runtime/node/turns.js";
import { loadKernel, loadTypes } from "../dist/runtime/node/wasm/kernel.js";
import { loadLua } from "../dist/runtime/node/wasm/lua.js";
import { runGroup, runGroupInMemory } from "../dist/sim/sim.js";
import { addLogScripts } from "../dist/strict/scripts/scripts.js";

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    runs: { type: "string" },
    ms: { type: "string" },
    "keep-going": { type: "boolean", default: false },
    autopilot: { type: "boolean", default: false },
    bootstrap: { type: "boolean", default: false },
    bucket: { type: "boolean", default: false },
    "clock-steps": { type: "boolean", default: false },
    log: { type: "boolean", default: false },
    offline: { type: "boolean", default: false },
    operators: { type: "boolean", default: false },
    mode: { type: "string" },
    action: { type: "string", multiple: true },
    restarts: { type: "boolean", default: false },
    shards: { type: "boolean", default: false },
    replica: { type: "boolean", default: false },
    strict: { type: "boolean", default: false },
    users: { type: "boolean", default: false },
  },
});

for (const [flag, known] of Object.entries({ mode: MODES, action: Object.keys(ACTIONS) })) {
  if ([values[flag] ?? []].flat().every((name) => values.operators && known.includes(name)))
    continue;
  console.error(`--${flag} needs --operators, and one of: ${known.join(", ")}`);
  process.exit(2);
}

const stepsClocks = values["clock-steps"];

/**
 * Storage variants: in memory, on disk with fsync, and on disk with fsync every second. Every
 * second history uses scripts, and in every fifth, members join and leave.
 */
const DISKS = [{ durable: false }, { durable: true }, { durable: true, fsync: "everysec" }];
const addScripts = (store, log) =>
  addLogScripts(store, log, new CrossDatabaseGuard(new Set()), loadLua);
async function strictHistory(seed) {
  const number = Number(seed);
  const scripts = number % 2 === 0 ? { addScripts } : {};
  const world = { ...DISKS[number % 3], ...scripts, makeKernel: loadTypes, durationMs: SHORT_MS };
  const report = await runStrict({
    seed,
    ...world,
    isWide: true,
    hasPipelines: true,
    stepsClocks,
    changes: number % 5 === 0,
  });
  return { ...report, unanswered: 0, faults: report.changes };
}

const settle = eventLoopTurns();
const platform = {
  takeKernel: loadKernel,
  releaseKernel: () => {},
  codec: loadCodec(),
  crypto: nodeLinkCrypto,
};
async function offlineHistory(seed) {
  const parts = { platform, settle, loadTypes, lua: loadLua };
  const report = await runOffline({ seed, ...parts, isStrict: values.strict });
  const problems = report.problems.map(({ checker, text }) => `${checker}: ${text}`);
  const { writes, unanswered, sometimes } = report;
  return { problems, operations: writes, unanswered, faults: sometimes.entries() };
}

async function replicaHistory(seed) {
  const mode = values.strict ? "strict" : "standalone";
  const report = await runReplicas({ seed, mode, platform, settle, loadTypes, lua: loadLua });
  const problems = report.problems.map(({ checker, text }) => `${checker}: ${text}`);
  const { localReads, sometimes } = report;
  return { problems, operations: localReads, unanswered: 0, faults: sometimes.entries() };
}

async function usersHistory(seed) {
  const { problems, changes, sometimes } = await runUsers({ seed, platform, settle });
  return {
    problems: problems.map(({ checker, text }) => `${checker}: ${text}`),
    operations: changes.length,
    unanswered: changes.filter(({ outcome }) => outcome === "unknown").length,
    faults: sometimes.entries(),
  };
}

async function bucketHistory(seed) {
  const { problems, writes, sometimes } = await runBucket({ seed, settle });
  return {
    problems: problems.map(({ checker, text }) => `${checker}: ${text}`),
    operations: writes,
    unanswered: sometimes.of("reply dropped"),
    faults: sometimes.entries(),
  };
}

const kernels = [];
const nodesPlatform = {
  ...platform,
  takeKernel: () => kernels.pop() ?? loadKernel(),
  releaseKernel: (kernel) => kernels.push(kernel),
  strict: { makeKernel: loadTypes, lua: loadLua },
};
async function autopilotHistory(seed) {
  const run = values.bootstrap ? runBootstrap : runAutopilot;
  const report = await run({ seed, platform: nodesPlatform, settle });
  if (values.log) printLog(report.log);
  return {
    problems: report.problems.map(({ checker, text }) => `${checker}: ${text}`),
    operations: report.writes.length,
    unanswered: report.writes.filter(({ reply }) => reply === undefined).length,
    faults: report.sometimes.entries(),
  };
}

async function operatorsHistory(seed) {
  const parts = { platform: nodesPlatform, commands: nodeCommands, settle };
  const report = await runOperators({ seed, ...parts, mode: values.mode, actions: values.action });
  if (values.log) printLog(report.log);
  else if (report.problems.length > 0)
    printLog(report.log.filter(({ node }) => node === "operator"));
  return {
    problems: report.problems.map(({ checker, text }) => `${checker}: ${text}`),
    operations: report.writes.length,
    unanswered: report.writes.filter(({ acknowledgedMs }) => acknowledgedMs === undefined).length,
    faults: report.sometimes.entries(),
  };
}

function printLog(lines) {
  for (const { atMs, node, level, message, fields = {} } of lines) {
    console.log(`${atMs.toFixed(0)} ${node} ${level}: ${message} ${JSON.stringify(fields)}`);
  }
}

const runShards = shardsRunner({
  makeKernel: loadTypes,
  addScripts,
  stepsClocks,
  hasPipelines: true,
});
async function shardsHistory(seed) {
  const report = await runShards(seed);
  return { ...report, faults: report.situations };
}

async function historiesOf(seed) {
  if (values.autopilot || values.bootstrap) return [await autopilotHistory(seed)];
  if (values.bucket) return [await bucketHistory(seed)];
  if (values.operators) return [await operatorsHistory(seed)];
  if (values.restarts) {
    const print = values.log ? console.log : undefined;
    return [await runRestarts({ seed, makeKernel: loadTypes, print })];
  }
  if (values.shards) return [await shardsHistory(seed)];
  if (values.users) return [await usersHistory(seed)];
  if (values.replica) return [await replicaHistory(seed)];
  if (values.offline) return [await offlineHistory(seed)];
  if (values.strict) return [await strictHistory(seed)];
  // In every second history, members join and leave.
  const changes = Number(seed) % 2 === 0;
  return [await runGroup({ seed, changes }), await runGroupInMemory({ seed })];
}

const begin = Date.now();
const most = Number(values.runs ?? (values.ms === undefined ? 100 : Number.POSITIVE_INFINITY));
const faults = new Map();
let runs = 0;
let failed = 0;
let operations = 0;
let unanswered = 0;
while (runs < most && (values.ms === undefined || Date.now() - begin < Number(values.ms))) {
  const seed = String(Number(values.seed) + runs);
  const reports = await historiesOf(seed);
  runs++;
  for (const report of reports) {
    operations += report.operations;
    unanswered += report.unanswered;
    for (const [fault, times] of report.faults) faults.set(fault, (faults.get(fault) ?? 0) + times);
  }
  const problems = reports.flatMap((report) => report.problems);
  if (problems.length === 0) continue;
  failed++;
  console.log(`failed: seed ${seed}\n${problems.join("\n")}`);
  const modes = Object.keys(values)
    .filter((name) => values[name] === true && name !== "keep-going")
    .map((name) => `--${name} `);
  if (values.mode !== undefined) modes.push(`--mode ${values.mode} `);
  for (const action of values.action ?? []) modes.push(`--action ${action} `);
  console.log(`to reproduce: npm run histories -- ${modes.join("")}--seed ${seed} --runs 1`);
  if (!values["keep-going"]) break;
}
const seconds = ((Date.now() - begin) / 1000).toFixed(0);
console.log(
  `${runs} histories, ${failed} failed; ${operations} operations, ${unanswered} of them without an answer, in ${seconds} s`,
);
for (const [fault, times] of faults) console.log(`${String(times).padStart(10)} ${fault}`);
const isWholeRound =
  values.operators &&
  !values.mode &&
  !values.action &&
  values.seed === "1" &&
  runs >= SEEDS_PER_ROUND;
const missed = isWholeRound
  ? OPERATOR_SITUATIONS.filter((situation) => !faults.has(situation))
  : [];
for (const situation of missed) console.log(`never reached: ${situation}`);
if (failed !== 0 || missed.length !== 0) process.exitCode = 1;
