// The install and build steps of tools/setup.mjs. They are in a separate file because old Node.js
// versions must be able to parse setup.mjs.
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, sep } from "node:path";
import { BUN_ENTRY, buildTogether, isFresh, parts, root, stages } from "./build.mjs";
import { takeLock } from "./lock.mjs";
import { killTools, runTool, ToolError } from "./run-tool.mjs";

const modules = join(root, "node_modules");
const lockFile = join(root, "build/setup.lock");
const installStamp = join(modules, ".ringlet-setup");

/**
 * Installs and builds as needed, printing one line per step to stderr. Returns true if the checkout
 * is ready. Otherwise prints the error and returns false. With `isChecked: false`, builds only what
 * is needed to run Ringlet. `scope` then narrows that further: "server" omits the bundles that a
 * server does not load, and "modules" builds only the generated sources and the WebAssembly modules.
 */
export async function setUp({ quiet, isChecked = true, scope = "package" }) {
  const options = { isChecked, isServerOnly: scope === "server" };
  const isNeeded = ({ name, isForTests }) =>
    isForTests ? isChecked : name !== "dist" || scope !== "modules";
  const isStale = (part) => isNeeded(part) && !isFresh(part, options);
  stopPnpmInstalls();
  if (isInstalled() && !parts.some(isStale)) {
    if (!quiet) say("everything is up to date");
    return true;
  }
  const release = await takeLock(lockFile, (pid) => {
    say(`waiting for another setup to finish (process ${pid})`);
  });
  const interrupted = (signal) => {
    killTools(signal);
    release();
    process.exit(signal === "SIGINT" ? 130 : 143);
  };
  process.on("SIGINT", interrupted).on("SIGTERM", interrupted);
  try {
    if (isDependency()) {
      await step("building the package in a temporary folder", buildElsewhere);
      return true;
    }
    if (!isInstalled()) {
      refuseLink();
      await step("installing packages (npm ci)", () => preservingYarnLock(install));
      writeFileSync(installStamp, installIdentity());
    }
    for (const stage of stages) {
      const stale = stage.filter(isStale);
      if (stale.length === 0) continue;
      const names = stale.map(({ name }) => name).join(", ");
      await step(`building ${names}`, () => buildTogether(stale, options));
    }
    return true;
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    process.stderr.write(`${error.message.trimEnd()}\n`);
    return false;
  } finally {
    process.off("SIGINT", interrupted).off("SIGTERM", interrupted);
    release();
  }
}

/**
 * pnpm 11 and later run their own install before every script, which would replace npm's packages
 * each time. Only this file can turn that off.
 */
function stopPnpmInstalls() {
  const file = join(root, "pnpm-workspace.yaml");
  if (!process.env.npm_config_user_agent?.startsWith("pnpm/") || existsSync(file)) return;
  writeFileSync(file, "# tools/setup.mjs installs the packages.\nverifyDepsBeforeRun: false\n");
}

/** Returns true if the sources are in an application's node_modules, where Bun runs `prepare`. */
function isDependency() {
  return root.split(sep).includes("node_modules") && !existsSync(join(root, ".git"));
}

/**
 * Builds a copy of the sources, and takes only the result. The compiler cannot write declarations
 * inside node_modules, and our development packages would hide the application's ioredis and React.
 */
async function buildElsewhere() {
  if (tmpdir().split(sep).includes("node_modules")) {
    throw new ToolError("setup: cannot build inside node_modules. Set TMPDIR to another folder.");
  }
  const copy = mkdtempSync(join(tmpdir(), "ringlet-build-"));
  try {
    const filter = (path) => path !== modules && !path.startsWith(lockFile);
    cpSync(root, copy, { recursive: true, filter });
    await runTool(process.execPath, [join(copy, "tools/setup.mjs")], { cwd: copy });
    for (const path of ["dist", BUN_ENTRY]) {
      cpSync(join(copy, path), join(root, path), { recursive: true });
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/**
 * Returns true if node_modules matches package-lock.json, according to our stamp file or to npm's
 * own record after `npm install`.
 */
function isInstalled() {
  const identity = installIdentity();
  if (existsSync(installStamp) && readFileSync(installStamp, "utf8") === identity) return true;
  if (!matchesRecord()) return false;
  writeFileSync(installStamp, identity);
  return true;
}

function installIdentity() {
  const lock = readFileSync(join(root, "package-lock.json"));
  return `${createHash("sha256").update(lock).digest("hex")} ${process.platform} ${process.arch}`;
}

/**
 * Compares package-lock.json with npm's record of the contents of node_modules. Optional packages
 * may be missing, since most are for other platforms.
 */
function matchesRecord() {
  const record = join(modules, ".package-lock.json");
  if (!existsSync(record)) return false;
  const wanted = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages;
  const present = JSON.parse(readFileSync(record, "utf8")).packages;
  for (const [path, entry] of Object.entries(wanted)) {
    if (path === "") continue;
    const found = present[path];
    if (found === undefined ? !entry.optional : found.integrity !== entry.integrity) return false;
  }
  return Object.keys(present).every((path) => path in wanted);
}

/**
 * Throws if node_modules is a symbolic link. npm empties the folder before installing, even through
 * a link, which would delete the packages of another checkout.
 */
function refuseLink() {
  if (lstatSync(modules, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return;
  throw new ToolError(
    `setup: node_modules is a symbolic link to ${readlinkSync(modules)}, whose packages do not match package-lock.json. Nothing was changed, because npm ci would delete the packages in the link's target, which another checkout may use. Remove the link (rm node_modules) and run the command again.`,
  );
}

/**
 * Runs `npm ci`, using the npm that started this process if there is one. Other package managers
 * set npm_execpath too, but cannot install from package-lock.json. Development dependencies are
 * installed even in production, because the build needs them.
 */
function install() {
  const args = ["ci", "--include=dev", "--no-audit", "--no-fund", "--loglevel=error"];
  const options = { cwd: root, env: { ...process.env, RINGLET_SETUP: "running" } };
  const npm = process.env.npm_execpath ?? "";
  return basename(npm) === "npm-cli.js"
    ? runTool(process.execPath, [npm, ...args], options)
    : runTool("npm", args, { ...options, shell: process.platform === "win32" });
}

/** npm rewrites an existing yarn.lock in a format that later versions of Yarn cannot use. */
async function preservingYarnLock(work) {
  const file = join(root, "yarn.lock");
  const original = existsSync(file) ? readFileSync(file) : undefined;
  try {
    await work();
  } finally {
    if (original !== undefined) writeFileSync(file, original);
  }
}

async function step(what, work) {
  process.stderr.write(`setup: ${what} …`);
  const begin = Date.now();
  try {
    await work();
  } catch (error) {
    process.stderr.write(" failed\n");
    throw error;
  }
  process.stderr.write(` ${((Date.now() - begin) / 1000).toFixed(1)} s\n`);
}

function say(text) {
  process.stderr.write(`setup: ${text}\n`);
}
