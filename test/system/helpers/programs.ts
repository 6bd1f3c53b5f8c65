// Finds the third-party programs that tests need. On a contributor's machine, a missing program
// skips the test and prints the install command. In CI, where .ci/run installs the programs, the
// test fails instead.
import { accessSync, constants, existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";

/** The install command for each program. */
const PROGRAMS = {
  "redis-cli": "apt-get install redis-tools",
  "redis-benchmark": "apt-get install redis-tools",
  "redis-server": "apt-get install redis-server",
  memcached: "apt-get install memcached",
  haproxy: "apt-get install haproxy",
  busybox: "apt-get install busybox",
  openssl: "apt-get install openssl",
  curl: "apt-get install curl",
  script: "apt-get install bsdutils",
  tclsh: "apt-get install tcl",
  chromium: "apt-get install chromium",
  "firefox-esr": "apt-get install firefox-esr",
  promtool: "apt-get install prometheus",
} as const;

export type Program = keyof typeof PROGRAMS;

/**
 * Servers and tools that Debian does not package, with their conda-forge packages and programs. `.ci/run`
 * installs them, and SeaweedFS only with `--full`.
 */
const SERVERS = {
  "redis-8.8": ["redis-server=8.8.0", "redis-server"],
  "valkey-9.1": ["valkey-server=9.1.0", "redis-server"],
  minio: ["minio-server=2025.01.20.14.49.07", "minio"],
  helm: ["kubernetes-helm=4.2.0", "helm"],
  seaweedfs: ["seaweedfs=4.18", "weed"],
} as const;

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** Returns the program's path, or undefined if it is not installed. */
export function findProgram(name: Program | "micromamba"): string | undefined {
  const folders = (process.env.PATH ?? "").split(delimiter).filter((folder) => folder !== "");
  // Debian installs HAProxy in a folder that is only on the PATH of root.
  return [...folders, "/usr/sbin"].map((folder) => join(folder, name)).find(isExecutable);
}

/**
 * Returns the program's path. If it is missing, skips the test with the install command, or fails
 * in CI.
 */
export function requireProgram(context: TestContext, name: Program): string {
  return requireFound(context, findProgram(name), `${name} is missing: ${PROGRAMS[name]}`);
}

/**
 * Returns the path of a server's program; `redis-cli` is in the folder of `redis-server`. A
 * missing server skips the test. In CI it fails the test, unless the machine has no micromamba to
 * install it.
 */
export function requireServer(context: TestContext, name: keyof typeof SERVERS): string {
  const [version, file] = SERVERS[name];
  const program = join(ROOT, "build", name, "bin", file);
  if (isExecutable(program)) return program;
  const advice = `${name} is missing: micromamba create -p build/${name} -c conda-forge ${version}`;
  if (findProgram("micromamba") === undefined) context.skip(advice);
  return requireFound<string>(context, undefined, advice);
}

/**
 * Returns the path of `<parent>/<name>`, a folder with its own package.json and lock file. If its
 * packages are not installed, the test is skipped, or fails in CI.
 */
export function requirePackages(
  context: TestContext,
  name: string,
  parent = "test/packages",
): string {
  const folder = join(ROOT, parent, name);
  const found = existsSync(join(folder, "node_modules")) ? folder : undefined;
  return requireFound(context, found, `packages are missing: npm ci --prefix ${parent}/${name}`);
}

/** Returns `found`. If it is undefined, skips the test with `advice`, or fails in CI. */
export function requireFound<Found>(
  context: TestContext,
  found: Found | undefined,
  advice: string,
): Found {
  if (found !== undefined) return found;
  if (process.env.CI) throw new Error(`${advice} (nothing is skipped in CI)`);
  return context.skip(advice);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
