import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";
import { breadth } from "./test/breadth.ts";
import { compiledSources } from "./test/compiled-sources.ts";
import { WORKER_FLAGS } from "./test/v8-flags.ts";

// Vite bundles the static imports of this file at every start, and this module leads to all commands.
const { isFresh, parts } = await import(new URL("tools/build.mjs", import.meta.url).href);

const BREADTH = "test/{unit,system,long}/**/*.breadth.test.ts";
/** The table of moves, which CI divides into parts of its own. */
const MOVES = "test/system/moves/**/*.breadth.test.ts";

/**
 * Matches a test that kills or pauses a process, by itself or through one of two helpers, or that
 * has a comment "Runs alone". Such files run apart from the files that keep the cores busy.
 */
const RUNS_ALONE =
  /(?<!socket|session|session\(\d\))\.(kill|pause)\(\)|SIGSTOP|testKilledUnderLoad|\/paused-replica\.ts"|Runs alone/;

/** Returns the test files in a folder that must run alone. */
const serialIn = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((path) => `${folder}/${path.replaceAll("\\", "/")}`)
    .filter((path) => path.endsWith(".test.ts") && RUNS_ALONE.test(readFileSync(path, "utf8")));
const isBreadth = (path: string) => path.endsWith(".breadth.test.ts");
const SYSTEM_SERIAL = serialIn("test/system");
const LONG_SERIAL = serialIn("test/long");

/** Long tests that use only virtual time. CI runs them on the processor time that others leave. */
const SIMULATED = ["test/long/sim-*.test.ts", "test/long/{*-histories,convergence}.test.ts"];

/** Unit tests that simulate whole rings in virtual time. CI also runs them at the lowest priority. */
const SIMULATED_UNIT = ["test/unit/ring/**/*.test.ts"];

/** CI runs this file on the oldest supported Node.js. It starts the other versions by itself. */
const PACKAGE = "test/long/package.test.ts";

/**
 * The files of `npm test`, which must finish within five minutes on two cores, including the first
 * build. Most of the other unit tests simulate whole clusters or fill large tables.
 */
const QUICK_UNIT = [
  "test/unit/{base,cli,client,codec,commands,conf,gossip,link,raft,rdb,server}/**/*.test.ts",
  "test/unit/ring/{quorum,rules}/*.test.ts",
  "test/unit/{layers,package}.test.ts",
];
const QUICK_SYSTEM = [
  "test/system/bucket/home.test.ts",
  "test/system/clients/ioredis.test.ts",
  "test/system/clients/node-redis.test.ts",
  "test/system/persistence/kill-and-restart.test.ts",
];
const QUICK_SERIAL = SYSTEM_SERIAL.filter((path) => QUICK_SYSTEM.includes(path));

/** Node.js opens all imports of a module at once. Windows reports no limit. */
const HAS_FEW_DESCRIPTORS = process.report.getReport().userLimits?.open_files.soft < 2048;

/**
 * Tests import the compiled modules if the build is up to date, as it is under every npm script.
 * Otherwise they import the sources, so that a unit test can run after a change without a build.
 * The sources also need fewer file descriptors.
 */
const STALE = parts.filter((part) => !isFresh(part, { isChecked: false, isServerOnly: true }));
const USES_COMPILED = STALE.every(({ isForTests }) => isForTests) && !HAS_FEW_DESCRIPTORS;
/** The build for system tests omits the simulators. */
const HAS_SIMULATORS = STALE.length === 0;
const CACHE = USES_COMPILED ? (HAS_SIMULATORS ? "compiled" : "server") : "sources";

const COMMON = {
  setupFiles: ["test/processor-time.ts", "test/setup.ts"],
  // This only ends a test that hangs. The large counts are about ten times the small ones.
  testTimeout: breadth(120_000, 600_000),
  hookTimeout: 120_000,
  // A spy records its calls, and with them whole clusters, for as long as the worker lives.
  clearMocks: true,
  restoreMocks: true,
  execArgv: WORKER_FLAGS,
  // As long as until() waits.
  expect: { poll: { timeout: 30_000 } },
  // These are built files, which Node.js loads faster than vitest transforms them.
  server: { deps: { external: [/\/build\/(mutants|sim)\//, /\/dist\//] } },
};

const LOWEST_PRIORITY = {
  setupFiles: ["test/long/lowest-priority.ts", ...COMMON.setupFiles],
  // At the lowest priority, a test may have to wait for the processor for over an hour. This is the
  // limit that .ci/run gives the whole part.
  testTimeout: 18_000_000,
  hookTimeout: 18_000_000,
};

const GLOBAL_SETUP = ["test/system/helpers/global-setup.ts"];

/** No module has state (a layer rule), so the unit tests of one worker can share their modules. */
const unitProject = (name: string, include: string[], exclude: string[], options = {}) => ({
  test: { ...COMMON, name, include, exclude, isolate: false, ...options },
});

/**
 * Returns two projects for tests that start processes. Failure detection and elections depend on
 * time, so the files that kill or pause processes run after all others, and because they mostly wait,
 * two at a time. The others share the cores, and their clusters get a longer election timeout (see
 * startCluster()).
 */
function projectsOf(
  name: string,
  include: string[],
  serialFiles: string[],
  { isolate = false, env = {}, exclude = [BREADTH] } = {},
) {
  const common = { ...COMMON, isolate, globalSetup: GLOBAL_SETUP };
  const shared = {
    name,
    include,
    exclude: [...exclude, ...serialFiles],
    env: { ...env, RINGLET_TEST_ELECTION_MS: "2000" },
  };
  const serial = {
    name: `${name}-serial`,
    include: serialFiles,
    exclude,
    env,
    maxWorkers: 2,
    // The projects of a group must have the same number of workers.
    sequence: { groupOrder: 1 },
  };
  return [{ test: { ...common, ...shared } }, { test: { ...common, ...serial } }];
}

/** Each file belongs to exactly one project. CONTRIBUTING.md says which command runs which. */
export default defineConfig({
  test: {
    // System tests spend much of their time waiting, so two cores can run three files at a time.
    maxWorkers: Math.max(3, availableParallelism()),
    // Caches transformed modules between runs.
    experimental: {
      fsModuleCache: true,
      fsModuleCachePath: `build/vitest-cache/${CACHE}`,
    },
    projects: [
      unitProject("unit-quick", QUICK_UNIT, [BREADTH]),
      unitProject("unit", ["test/unit/**/*.test.ts"], [BREADTH, ...QUICK_UNIT, ...SIMULATED_UNIT]),
      unitProject(
        "unit-simulated",
        SIMULATED_UNIT,
        [BREADTH, ...QUICK_UNIT],
        process.env.CI === undefined ? {} : LOWEST_PRIORITY,
      ),
      ...projectsOf("system-quick", QUICK_SYSTEM, QUICK_SERIAL),
      ...projectsOf("system", ["test/system/**/*.test.ts"], SYSTEM_SERIAL, {
        exclude: [BREADTH, ...QUICK_SYSTEM],
      }),
      ...projectsOf("long", ["test/long/**/*.test.ts"], LONG_SERIAL, {
        exclude: [BREADTH, PACKAGE, ...SIMULATED],
      }),
      { test: { ...COMMON, name: "long-package", include: [PACKAGE], globalSetup: GLOBAL_SETUP } },
      {
        test: {
          ...COMMON,
          name: "long-simulated",
          isolate: false,
          include: SIMULATED,
          exclude: [BREADTH],
          ...LOWEST_PRIORITY,
        },
      },
      ...projectsOf("breadth", [BREADTH], [...SYSTEM_SERIAL, ...LONG_SERIAL].filter(isBreadth), {
        env: { RINGLET_BREADTH: "true" },
        exclude: [MOVES],
        isolate: true,
      }),
      projectsOf("breadth-moves", [MOVES], [], {
        env: { RINGLET_BREADTH: "true" },
        exclude: [],
        isolate: true,
      })[0]!,
      {
        // These files take turns in the test machine, which .ci/platforms boots.
        test: {
          name: "platforms",
          include: ["test/platforms/*.test.ts"],
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
          testTimeout: 900_000,
          hookTimeout: 900_000,
          expect: { poll: { timeout: 90_000, interval: 200 } },
        },
      },
      { test: { name: "soak", include: ["test/soak/**/*.test.ts"], testTimeout: 21_600_000 } },
    ].map((project) => ({
      ...project,
      plugins: USES_COMPILED ? [compiledSources(HAS_SIMULATORS)] : [],
    })),
  },
});
