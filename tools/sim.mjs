// Runs the ring simulator over many seeds:
//
//   npm run sim -- [--seed N] [--runs N] [--ms N] [--sabotage NAME] [--trace FILE] [--plan FILE]
//
// A failing run is shrunk and printed with its seed and commit. The summary lists the situations
// that the runs covered. Exits with code 1 if a run failed, or if --situations was given and an
// expected situation never occurred.
import { execFileSync } from "node:child_process";
import { createWriteStream, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { SHORTCUT_SABOTAGES } from "../build/sim/shortcut-sabotages.js";
import { nodeLinkCrypto } from "../dist/runtime/node/cluster/link-crypto.js";
import { loadCodec } from "../dist/runtime/node/codec.js";
import { eventLoopTurns } from "../dist/runtime/node/turns.js";
import { loadKernel, loadTypes } from "../dist/runtime/node/wasm/kernel.js";
import { loadLua, nodeScripts } from "../dist/runtime/node/wasm/lua.js";
import {
  describeRun,
  drawShortPlan,
  EXPECTED_SITUATIONS,
  ROLES,
  runHistories,
  runPairs,
  runSimulation,
  SABOTAGES,
  SCENARIOS,
  Sometimes,
  shrinkFaults,
  TYPED_SITUATIONS,
} from "../dist/sim/sim.js";

/** The number of short runs after each full run. They take a tenth of its time. */
const SHORT_RUNS = 3;
/**
 * One in this many seeds also runs with membership changes under all faults. Such a run takes twice
 * as long.
 */
const CHANGES_EVERY = 10;

/** The interval between progress lines, in ms. */
const PROGRESS_MS = 30_000;
/**
 * Runs that together meet every expected situation, which fresh seeds do only by chance. After a
 * change to the simulator or the ring, --verbose helps to find seeds for what is no longer met.
 */
const SITUATION_RUNS = [
  ...["5", "25", "38", "46", "52", "53", "55", "939"].map(plainRun),
  ...["29.1", "30.3", "35.2"].map(shortRun),
  // Only in ring format 1 does the kernel stamp a quorum write again, or retry a safe read.
  ...["5", "34", "46"].map(postponedRun),
  // Generated plans have a much higher bound on unanswered requests, and rarely reach it.
  savedRun(fileURLToPath(new URL("../test/sim/plans/link-at-its-bound.json", import.meta.url))),
];

const HELP = `npm run sim -- [options]
  --seed N          the first of consecutive seeds (default 1); can be any text with --runs 1
  --runs N          the number of seeds (default 100). With more than one, each seed is followed by
                    ${SHORT_RUNS} short runs, and every ${CHANGES_EVERY}th seed by a run with --changes
  --ms N            stop after N ms, even if --runs has not been reached
  --duration N      inject faults for N simulated ms in each run (default: random)
  --sabotage NAME   break a rule on purpose: ${Object.keys({ ...SABOTAGES, ...SHORTCUT_SABOTAGES }).join("; ")}
  --focus NAME      run the scenarios that expose a sabotage, without breaking the rule
  --changes         make members join, leave, die and be replaced during the run
  --short           use short runs: one membership change in a small cluster, with a fault during it
  --types           use short runs of the workload on all types
  --role NAME       like --types, but only with keys of this role; can be repeated:
                    ${Object.keys(ROLES).join(", ")}
  --degraded        use runs with slow members and faults of datacenters, and check progress and traffic
  --scenario NAME   like --degraded, but only with this scenario; can be repeated:
                    ${Object.keys(SCENARIOS).join(", ")}
  --pairs           race pairs of writes on a healthy ring, and compare with a standalone node
  --command NAME    like --pairs, but only with this command; can be repeated
  --across          like --pairs, but with the two clients in different datacenters
  --linearizable    check the histories of a healthy ring. The seed selects 3 or 6 members and the level
  --postpone        keep the ring in format 1, which has only strings and hashes
  --trace FILE      write every event of the runs to FILE
  --shrink N        the maximum number of runs for shrinking a failure (default 60; 0 disables it)
  --keep-going      continue with the remaining seeds after a failure
  --save FILE       write the plan of the first failing run, with only the necessary faults, to FILE
  --plan FILE       run a saved plan; can be repeated
  --situations      fail if an expected situation never occurs. Without --runs, --ms, --types or
                    --plan, executes a fixed list of runs that covers all of them
  --verbose         print each run with the expected situations that it was the first to cover`;

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    runs: { type: "string" },
    ms: { type: "string" },
    duration: { type: "string" },
    sabotage: { type: "string" },
    focus: { type: "string" },
    changes: { type: "boolean", default: false },
    short: { type: "boolean", default: false },
    types: { type: "boolean", default: false },
    role: { type: "string", multiple: true },
    degraded: { type: "boolean", default: false },
    scenario: { type: "string", multiple: true },
    across: { type: "boolean", default: false },
    pairs: { type: "boolean", default: false },
    command: { type: "string", multiple: true },
    linearizable: { type: "boolean", default: false },
    postpone: { type: "boolean", default: false },
    trace: { type: "string" },
    shrink: { type: "string", default: "60" },
    "keep-going": { type: "boolean", default: false },
    save: { type: "string" },
    plan: { type: "string", multiple: true },
    situations: { type: "boolean", default: false },
    verbose: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(HELP);
  process.exit(0);
}
for (const [flag, known] of Object.entries({ role: ROLES, scenario: SCENARIOS })) {
  const unknown = values[flag]?.find((name) => !Object.hasOwn(known, name));
  if (unknown === undefined) continue;
  console.error(`sim: unknown ${flag} ${unknown}\n${HELP}`);
  process.exit(2);
}

const expected = values.types ? TYPED_SITUATIONS : EXPECTED_SITUATIONS;
const isRacing =
  values.pairs || values.across || values.linearizable || values.command !== undefined;
const isDegraded = values.degraded || values.scenario !== undefined;
const kernels = [];
const platform = {
  takeKernel: () => kernels.pop() ?? loadKernel(),
  releaseKernel: (kernel) => kernels.push(kernel),
  codec: loadCodec(),
  crypto: nodeLinkCrypto,
  scripts: nodeScripts,
  strict: { makeKernel: loadTypes, lua: loadLua },
};
const settle = eventLoopTurns();
const rejections = [];
process.on("unhandledRejection", (error) => rejections.push(error));

const begin = Date.now();
const met = new Sometimes();
let runs = 0;
let failed = 0;
let events = 0;
let operations = 0;
let virtualMs = 0;
let reportedAt = begin;
for (const start of starts()) {
  if (values.ms !== undefined && Date.now() - begin > Number(values.ms)) break;
  const report = await run(start);
  runs++;
  events += report.events;
  operations += report.checked ?? report.operations.length;
  virtualMs += report.virtualMs;
  if (values.verbose) {
    const isNew = (situation) => met.of(situation) === 0 && report.sometimes.of(situation) !== 0;
    console.log([start.again, ...expected.filter(isNew)].join("\n  "));
  }
  met.add(report.sometimes);
  if (Date.now() - reportedAt >= PROGRESS_MS) {
    reportedAt = Date.now();
    const seconds = ((reportedAt - begin) / 1000).toFixed(0);
    console.log(`progress: ${runs} runs in ${seconds} s, ${failed} failed; at seed ${start.seed}`);
  }
  if (report.problems.length === 0) continue;
  failed++;
  await tell(start, report);
  if (!values["keep-going"]) break;
}
const seconds = (Date.now() - begin) / 1000;
console.log(
  `${runs} runs, ${failed} failed; ${operations} requests, ${events} events, ${(virtualMs / 1000).toFixed(0)} s simulated in ${seconds.toFixed(0)} s; commit ${commit()}`,
);
for (const [situation, times] of met.entries())
  console.log(`${String(times).padStart(10)} ${situation}`);
if (failed !== 0) process.exitCode = 1;
if (values.situations) {
  for (const situation of expected) {
    if (met.of(situation) !== 0) continue;
    console.log(`never occurred: ${situation}`);
    process.exitCode = 1;
  }
}

/** Yields the runs to execute: seeds, or saved plans with their seeds. */
function* starts() {
  if (values.plan !== undefined) {
    yield* values.plan.map(savedRun);
    return;
  }
  if (values.situations && !values.types && values.runs === undefined && values.ms === undefined) {
    yield* SITUATION_RUNS;
    return;
  }
  const isFocused = ["sabotage", "focus", "duration", "changes", "short", "types", "role"].some(
    (name) => values[name],
  );
  const count = Number(values.runs ?? (values.ms === undefined ? 100 : Number.POSITIVE_INFINITY));
  for (let i = 0; i < count; i++) {
    const seed = i === 0 ? values.seed : String(Number(values.seed) + i);
    yield plainRun(seed);
    if (count === 1 || isFocused || isRacing || isDegraded || values.postpone) continue;
    if (i % CHANGES_EVERY === 0) {
      yield { seed, focus: { changes: true }, again: `--seed ${seed} --runs 1 --changes` };
    }
    for (let k = 1; k <= SHORT_RUNS; k++) yield shortRun(`${seed}.${k}`);
  }
}

function plainRun(seed) {
  return { seed, again: `--seed ${seed} --runs 1` };
}

function postponedRun(seed) {
  return { seed, focus: postponed(), again: `--seed ${seed} --runs 1 --postpone` };
}

function postponed(focus) {
  return { ...focus, settings: { ...focus?.settings, formatUpgrade: "postpone" } };
}

function shortRun(seed) {
  return { seed, plan: drawShortPlan(seed), again: `--seed ${seed} --runs 1 --short` };
}

function savedRun(file) {
  const { seed, plan } = JSON.parse(readFileSync(file, "utf8"));
  return { seed, plan, again: `--plan ${file}` };
}

async function run({ seed, plan: saved, focus }, faults) {
  rejections.length = 0;
  const plan = saved ?? (values.short ? drawShortPlan(seed) : undefined);
  const options = { seed, plan, platform, settle, faults, focus };
  if (values.sabotage !== undefined) options.sabotage = sabotage(values.sabotage);
  if (values.focus !== undefined) options.focus = sabotage(values.focus).focus;
  if (values.types || values.role) options.focus = { roles: values.role ?? [] };
  if (isDegraded) options.focus = { scenarios: values.scenario ?? [] };
  if (values.changes) options.focus = { ...options.focus, changes: true };
  if (values.postpone) options.focus = postponed(options.focus ?? options.sabotage?.focus);
  if (values.duration !== undefined) options.durationMs = Number(values.duration);
  const trace =
    values.trace !== undefined && faults === undefined
      ? createWriteStream(values.trace)
      : undefined;
  if (trace !== undefined) options.record = (line) => trace.write(`${line}\n`);
  try {
    const report = await (isRacing ? race(options) : runSimulation(options));
    const problems = rejections.map((error) => ({
      checker: "errors",
      text: `unhandled promise rejection: ${error?.stack ?? error}`,
      operations: [],
    }));
    return { ...report, problems: [...problems, ...report.problems] };
  } finally {
    await new Promise((resolve) => (trace === undefined ? resolve() : trace.end(resolve)));
  }
}

/** Runs races on a healthy ring. Consecutive seeds go through the ring sizes and the levels. */
function race({ seed, record }) {
  const number = Number.parseInt(seed, 10) || 0;
  const options = { seed, record, platform, settle, members: number % 2 ? 3 : 6 };
  if (!values.linearizable) {
    const only = values.command?.map((name) => name.toUpperCase());
    return runPairs({ ...options, loadTypes, only, datacenters: values.across ? 2 : 1 });
  }
  const level = number % 4 < 2 ? "DC_QUORUM" : "DC_SAFE_QUORUM";
  return runHistories({ ...options, level, onlyWatch: number % 5 === 0 });
}

function sabotage(name) {
  const found = SABOTAGES[name] ?? SHORTCUT_SABOTAGES[name];
  if (found !== undefined) return found;
  console.error(`sim: unknown sabotage ${name}\n${HELP}`);
  process.exit(2);
}

/** Prints a failing run, shrunk to the fewest faults that still cause the same failure. */
async function tell(start, report) {
  if (isRacing) {
    for (const { checker, text } of report.problems) console.log(`failed: ${checker}: ${text}`);
    printCommand(start);
    return;
  }
  console.log(`failed: ${describeRun(report)}`);
  const [{ checker, text }] = report.problems;
  const fails = async (faults) => {
    const again = await run(start, faults);
    return again.problems.some((problem) => problem.checker === checker);
  };
  const most = Number(values.shrink);
  let { faults } = report;
  if (most > 0 && faults.length > 0) {
    faults = await shrinkFaults(faults, fails, most);
    console.log(`shrunk: ${describeRun(await run(start, faults))}`);
  }
  if (values.save !== undefined && failed === 1) {
    const found = `${checker}: ${text}`;
    const saved = { found, seed: start.seed, plan: { ...report.plan, faults } };
    writeFileSync(values.save, `${JSON.stringify(saved, undefined, 2)}\n`);
  }
  printCommand(start);
}

/** Prints the command that repeats a run. */
function printCommand(start) {
  const options = ["sabotage", "focus", "duration"].filter((name) => values[name] !== undefined);
  const others = options.map((name) => ` --${name} ${JSON.stringify(values[name])}`).join("");
  const flags = ["changes", "short", "types", "degraded", "pairs", "across", "linearizable"]
    .filter((name) => values[name])
    .map((name) => ` --${name}`);
  if (values.postpone) flags.push(" --postpone");
  flags.push(...(values.role ?? []).map((role) => ` --role ${role}`));
  flags.push(...(values.scenario ?? []).map((name) => ` --scenario ${name}`));
  flags.push(...(values.command ?? []).map((name) => ` --command ${JSON.stringify(name)}`));
  console.log(
    `to reproduce: npm run sim -- ${start.again}${others}${flags.join("")}   (commit ${commit()})`,
  );
}

function commit() {
  try {
    const git = (...args) =>
      execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
    const changed =
      git("status", "--porcelain", "--", "src", "assembly") === "" ? "" : " with changes";
    return git("rev-parse", "--short", "HEAD") + changed;
  } catch {
    return "unknown";
  }
}
