// Builds the previous release from the git history into build/released-<commit>, for tests of
// clusters whose members run two versions. Usage: node tools/build-release.mjs <commit>
// Exits with code 3 if the history lacks the commit, as in a shallow clone.
import { execFileSync, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { takeLock } from "./lock.mjs";

const root = fileURLToPath(new URL("../", import.meta.url));

const PREVIOUS_RELEASE = "51df7e8f";

const [commit] = process.argv.slice(2);
if (commit !== PREVIOUS_RELEASE) {
  console.error(`cannot build ${commit}: tests run only the previous release, ${PREVIOUS_RELEASE}`);
  process.exit(2);
}
if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status !== 0) {
  console.error(`the git history does not contain release ${commit}: run git fetch --unshallow`);
  process.exit(3);
}
const folder = join(root, "build", `released-${commit}`);
mkdirSync(join(root, "build"), { recursive: true });
const unlock = await takeLock(`${folder}.lock`, () => {});
try {
  if (!existsSync(folder)) build();
} finally {
  unlock();
}

function build() {
  const draft = mkdtempSync(join(root, "build", "releasing-"));
  try {
    const sources = execFileSync("git", ["archive", commit], { cwd: root, maxBuffer: 2 ** 30 });
    execFileSync("tar", ["-x", "-C", draft], { input: sources });
    // On Windows, a junction needs no privileges. Other platforms ignore the type.
    symlinkSync(join(root, "node_modules"), join(draft, "node_modules"), "junction");
    // The tests need the behaviour of a release, but not its speed or another check of its types.
    override(join(draft, "asconfig.json"), "options", { optimizeLevel: 1, converge: false });
    override(join(draft, "tsconfig.json"), "compilerOptions", {
      noCheck: true,
      singleThreaded: true,
    });
    // The compiler is a Go program, and this run is too short to need frequent garbage collections.
    const env = { ...process.env, GOGC: "400" };
    execFileSync(process.execPath, ["tools/build.mjs"], { cwd: draft, env, stdio: "inherit" });
    renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

/** Changes values in one section of a JSON file. */
function override(file, section, values) {
  const config = JSON.parse(readFileSync(file, "utf8"));
  Object.assign(config[section], values);
  writeFileSync(file, JSON.stringify(config));
}
