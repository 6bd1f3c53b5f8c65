// Warns of commits in which a file of src/ imports a file or a name that the commit lacks. Such a
// commit does not build, so `git bisect` must skip it. The history cannot be repaired, so the exit
// code is always 0.
// Usage: node tools/commit-imports.mjs <range of commits>
import { execFileSync } from "node:child_process";
import { posix } from "node:path";
import { parseSync } from "rolldown/utils";

const MAX_COMMITS = 300;
const SOURCE = /\.tsx?$/;
/** The build writes these files. */
const GENERATED = /\/generated\//;

/** The imports and exports of each version of a file, by its path and the ID of its content. */
const modules = new Map();

const range = process.argv[2];
const commits = commitsOf(range);
let broken = 0;
for (const { id, subject } of commits) {
  const faults = faultsOf(treeOf(id));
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
    .filter(({ path }) => SOURCE.test(path));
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
    modules.set(version, parse(path, output.toString("utf8", start, end)));
    at = end + 1;
  }
}

function parse(path, text) {
  const { staticImports, staticExports, dynamicImports } = parseSync(path, text).module;
  const exported = staticExports.flatMap(({ entries }) => entries);
  const imports = [
    ...staticImports.map(({ moduleRequest, entries }) => ({
      from: moduleRequest.value,
      names: entries.flatMap(({ importName }) => importName.name ?? []),
    })),
    ...exported
      .filter(({ moduleRequest }) => moduleRequest !== null)
      .map(({ moduleRequest, importName }) => ({
        from: moduleRequest.value,
        names: importName.name === null ? [] : [importName.name],
      })),
    ...dynamicImports.map(({ moduleRequest: { start, end } }) => ({
      from: text.slice(start + 1, end - 1),
      names: [],
    })),
  ];
  return {
    imports: imports
      .filter(({ from }) => from.startsWith(".") && SOURCE.test(from))
      .map(({ from, names }) => ({ target: posix.join(posix.dirname(path), from), names })),
    exports: new Set(exported.map(({ exportName }) => exportName.name ?? "default")),
    exportsAll: exported.some(({ importName }) => importName.kind === "AllButDefault"),
  };
}

function faultsOf(tree) {
  const faults = [];
  for (const [path, { imports }] of tree) {
    for (const { target, names } of imports) {
      const module = tree.get(target);
      if (module === undefined) {
        if (!GENERATED.test(target)) faults.push(`${path} imports the missing file ${target}`);
        continue;
      }
      const missing = module.exportsAll ? [] : names.filter((name) => !module.exports.has(name));
      for (const name of missing) faults.push(`${path} imports ${name}, which ${target} lacks`);
    }
  }
  return faults;
}
