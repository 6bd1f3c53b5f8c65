import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";

const FILES = readdirSync("test", { recursive: true, encoding: "utf8" })
  .map((path) => `test/${path.replaceAll("\\", "/")}`)
  .filter((path) => path.endsWith(".test.ts"));

const isBreadth = (path: string) => path.endsWith(".breadth.test.ts");
const filesIn = (folder: string) =>
  FILES.filter((path) => path.startsWith(`test/${folder}/`) && !isBreadth(path));

/** Matches a test that kills or pauses a process, by itself or through one of two helpers. */
const KILLS_OR_PAUSES =
  /(?<!socket)\.(kill|pause)\(\)|SIGSTOP|\/(killed-under-load|paused-replica)\.ts"/;
const isSerial = (path: string) =>
  !path.startsWith("test/unit/") && KILLS_OR_PAUSES.test(readFileSync(path, "utf8"));

const COMMON = {
  setupFiles: ["test/setup.ts"],
  testTimeout: 120_000,
  hookTimeout: 120_000,
  // As long as until() waits.
  expect: { poll: { timeout: 30_000 } },
};

/**
 * Returns two projects for tests that start processes. Failure detection and elections depend on
 * time, so the files that kill or pause processes run one at a time, after all others. The others
 * share the cores, and their clusters get a longer election timeout (see startCluster()).
 */
function projectsOf(name: string, files: string[], { isolate = true, env = {} } = {}) {
  const common = { ...COMMON, isolate, globalSetup: ["test/system/global-setup.ts"] };
  const shared = {
    name,
    include: files.filter((path) => !isSerial(path)),
    env: { ...env, RINGLET_TEST_ELECTION_MS: "750" },
  };
  const serial = {
    name: `${name}-serial`,
    include: files.filter(isSerial),
    env,
    fileParallelism: false,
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
    experimental: { fsModuleCache: true, fsModuleCachePath: "build/vitest-cache" },
    projects: [
      // No module has state (a layer rule), so the files of one worker can share their modules.
      { test: { ...COMMON, name: "unit", include: filesIn("unit"), isolate: false } },
      ...projectsOf("system", filesIn("system"), { isolate: false }),
      ...projectsOf("long", filesIn("long")),
      ...projectsOf("breadth", FILES.filter(isBreadth), { env: { RINGLET_BREADTH: "true" } }),
      { test: { name: "soak", include: filesIn("soak"), testTimeout: 21_600_000 } },
    ],
  },
});
