// Warns of commits in which a file of src/ imports a file or a name that the commit lacks. Such a
// commit does not build, so `git bisect` must skip it. The history cannot be repaired, so the exit
// code is always 0.
// Usage: node tools/commit-imports.mjs <range of commits>
import { execFileSync } from "node:child_process";
import { failingImports, MODULE, parseModule } from "./imports.mjs";

const MAX_COMMITS = 300;

/** The imports and exports of each version of a file, by its path and the ID of its content. */
const modules = new Map();

const range = process.argv[2];
const commits = commitsOf(range);
let broken = 0;
for (const { id, subject } of commits) {
  const faults = failingImports(treeOf(id));
  if (faults.length === 0) continue;
  broken++;
  const more = faults.length === 1 ? "" : `, and ${faults.length - 1} more imports fail`;
  console.log(`warning: commit ${id} (${subject}) does not build: ${faults[0]}${more}`);
}
console.log(`The imports resolve in ${commits.length - broken} of ${commits.length} commits.`);

function git(args, input) {
  return execFileSync("git", args, { input, maxBuffer: 2 ** 30, stdio: "pipe" });
}

function linesOf(args) {
  return git(args).toString().split("\n").filter(Boolean);
}

function commitsOf(range) {
  try {
    const lines = linesOf([
      "log",
      `--max-count=${MAX_COMMITS}`,
      "--format=%h %s",
      range,
      "--",
      "src",
    ]);
    return lines.map((line) => /^(?<id>\S+) (?<subject>.*)$/.exec(line).groups).reverse();
  } catch {
    console.log(`warning: the git history lacks ${range}, so no commit was checked`);
    return process.exit(0);
  }
}

/** Returns the modules of a commit by their paths. */
function treeOf(commit) {
  const files = linesOf(["ls-tree", "-r", commit, "src"])
    .map((line) => /^\S+ \S+ (?<version>(?<id>\S+)\t(?<path>.*))$/.exec(line).groups)
    .filter(({ path }) => MODULE.test(path));
  parseAll(files.filter(({ version }) => !modules.has(version)));
  return new Map(files.map(({ version, path }) => [path, modules.get(version)]));
}

function parseAll(files) {
  const output = git(
    ["cat-file", "--batch=%(objectsize)"],
    files.map(({ id }) => `${id}\n`).join(""),
  );
  let at = 0;
  for (const { version, path } of files) {
    const start = output.indexOf("\n", at) + 1;
    const end = start + Number(output.toString("latin1", at, start));
    modules.set(version, parseModule(path, output.toString("utf8", start, end)));
    at = end + 1;
  }
}
