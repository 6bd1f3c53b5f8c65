// Compiles src/ into dist/. An incremental compilation writes to a folder of its own, because the
// compiler assumes that nobody changes its output, and later build steps edit some files in dist/.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { mustReplace } from "./must-match.mjs";
import { runTool } from "./run-tool.mjs";

/** Matches a file that the compiler has written, and captures its path without the extensions. */
const OUTPUT = /^(?!(?:lib|types)[\\/])(.*?)(?:\.d\.ts|\.js)(?:\.map)?$/;

/**
 * Compiles the project in `root`. With `isChecked`, also checks the types, and writes declarations and
 * source maps. Throws ToolError with the compiler's output.
 */
export async function compile(root, { isChecked = true } = {}) {
  const dist = join(root, "dist");
  mkdirSync(dist, { recursive: true });
  removeOrphans(dist, join(root, "src"));
  if (!isChecked) return stripTypes(root);
  const compiled = join(root, "build/compiled");
  await runCompiler(root, compiled);
  removeOrphans(compiled, join(root, "src"));
  for (const name of outputsIn(compiled)) copyIfChanged(join(compiled, name), join(dist, name));
}

/**
 * Writes the same JavaScript as a checked compilation, in a fraction of its time. Each file is
 * compiled by itself, which the options isolatedModules and verbatimModuleSyntax allow.
 */
async function stripTypes(root) {
  const draft = join(root, "build/stripped");
  rmSync(draft, { recursive: true, force: true });
  const flags = ["--declaration", "--sourceMap", "--inlineSources"].flatMap((flag) => [
    flag,
    "false",
  ]);
  // The compiler is a Go program, and this run is too short to need frequent garbage collections.
  await tsc(root, draft, ["--noCheck", "--noResolve", ...flags], { GOGC: "400" });
  const names = outputsIn(draft);
  for (const folder of new Set(names.map(dirname))) {
    mkdirSync(join(root, "dist", folder), { recursive: true });
  }
  for (const name of names) renameSync(join(draft, name), join(root, "dist", name));
  rmSync(draft, { recursive: true });
}

function tsc(root, outDir, flags, env = {}) {
  const program = join(root, "node_modules/typescript/bin/tsc");
  const args = [program, "-p", "tsconfig.json", "--outDir", outDir, ...flags];
  return runTool(process.execPath, args, { cwd: root, env: { ...process.env, ...env } });
}

async function runCompiler(root, folder) {
  // After an interrupted run, the output may not be what the compiler's record describes.
  const running = join(folder, "running");
  if (existsSync(running)) rmSync(folder, { recursive: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(running, "");
  try {
    await tsc(root, folder, [
      "--incremental",
      "--tsBuildInfoFile",
      join(folder, "record.tsbuildinfo"),
    ]);
  } finally {
    rmSync(running);
  }
}

const outputsIn = (folder) =>
  readdirSync(folder, { recursive: true }).filter((name) => OUTPUT.test(name));

/** Removes the output of deleted sources, so that it does not end up in the package. */
function removeOrphans(folder, sources) {
  for (const name of outputsIn(folder)) {
    const source = join(sources, OUTPUT.exec(name)[1]);
    if (!existsSync(`${source}.ts`) && !existsSync(`${source}.tsx`)) rmSync(join(folder, name));
  }
}

function copyIfChanged(from, to) {
  const text = readFileSync(from, "utf8");
  // A source map names its source by a relative path, and dist/ is one level nearer to src/.
  const content = from.endsWith(".map") ? mustReplace(text, /(?<="sources":\[")\.\.\//, "") : text;
  if (existsSync(to) && content === readFileSync(to, "utf8")) return;
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(`${to}.${process.pid}`, content);
  renameSync(`${to}.${process.pid}`, to);
}
