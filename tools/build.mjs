// Builds build/*.wasm from assembly/ and dist/ from src/, and tracks which parts are up to date.
// This file is plain JavaScript so that it runs on every supported Node.js version.
//
// `node tools/build.mjs [layouts] [commands] [codec] [kernel] [dist]` unconditionally builds the
// named parts, or all parts. tools/setup.mjs builds only the parts whose sources have changed.
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { COMMAND_SOURCES, HOST_FILE, KERNEL_FILE, makeCommands, STORE_FILE } from "./commands.mjs";
import { compile } from "./compile.mjs";
import { compileSimulators, SIMULATOR_SOURCES, SIMULATORS } from "./compile-simulators.mjs";
import { copyDeclarations } from "./declarations.mjs";
import { KEY_RULES_FILE } from "./key-rules.mjs";
import { LAYOUT_SOURCES, layoutFiles, makeLayouts } from "./layouts.mjs";
import { requireMatch } from "./must-match.mjs";
import { REPLIES_FILE } from "./reply-types.mjs";
import { runTool, ToolError } from "./run-tool.mjs";

export const root = fileURLToPath(new URL("..", import.meta.url));

/** Bun's entry point. bin/bun.ts explains why it is not in dist/. */
export const BUN_ENTRY = "bin/bun.js";

/** The endings of the stamp of dist/, from the complete build to the smallest. */
const ENDINGS = ["", " unchecked", " server"];

const levelOf = ({ isChecked = true, isServerOnly = false }) =>
  isChecked ? 0 : isServerOnly ? 2 : 1;

const modules = [
  "codec",
  "kernel",
  "lua",
  "rdb",
  "relay",
  "scripts",
  "search",
  "stemmers",
  "types",
];

/**
 * The build stages. Each depends on the previous ones: the kernel includes the layouts and the
 * command table, and `dist` contains copies of the WebAssembly modules. The slowest modules are
 * listed first.
 */
export const stages = [
  [layoutsPart(), commandsPart()],
  [
    wasmPart("types", ["tools/no-inline.mjs", "tools/packed-texts.mjs"]),
    wasmPart("kernel", ["tools/no-inline.mjs", "tools/packed-texts.mjs"]),
    wasmPart("codec", ["tools/no-inline.mjs"]),
    wasmPart("scripts"),
    wasmPart("search"),
    wasmPart("rdb"),
    wasmPart("relay"),
    luaPart(),
    stemmersPart(),
  ],
  [distPart()],
  // The container image is built without the tests.
  existsSync(join(root, SIMULATOR_SOURCES)) ? [simulatorsPart()] : [],
];

export const parts = stages.flat();

/**
 * Returns true if the part's outputs exist and were built from the current sources. With
 * `isChecked: false`, a build without type checks, declarations and source maps is enough. With
 * `isServerOnly` as well, so is a build without the bundles that a server does not load.
 */
export function isFresh(part, options = {}) {
  if (!part.outputs.every((file) => existsSync(join(root, file)))) return false;
  try {
    const stamp = readFileSync(stampFile(part), "utf8");
    const hash = contentHash(part);
    return ENDINGS.slice(0, levelOf(options) + 1).some((ending) => stamp === hash + ending);
  } catch {
    return false;
  }
}

/**
 * Builds one part and records a hash of its sources. Throws ToolError with the compiler's output.
 * See isFresh() for the options.
 */
export function build(part, options = {}) {
  const suffix = part.hasChecks ? ENDINGS[levelOf(options)] : "";
  return stamping([part], () => part.make(options), suffix);
}

/**
 * Builds parts of one stage in parallel, one per core. If a build fails, waits for the others to
 * finish and then throws its error.
 */
export async function buildTogether(some, options) {
  const small = some.filter(({ isSmallModule }) => isSmallModule);
  const left = some.flatMap((part) => {
    if (!small.includes(part)) return [() => build(part, options)];
    return part === small[0] ? [() => stamping(small, () => compileModules(small))] : [];
  });
  const work = async () => {
    for (let task = left.shift(); task !== undefined; task = left.shift()) await task();
  };
  const outcomes = await Promise.allSettled(Array.from({ length: availableParallelism() }, work));
  const failure = outcomes.find(({ status }) => status === "rejected");
  if (failure !== undefined) throw failure.reason;
}

/** Runs `make`, and then records the sources from which it has built the parts. */
async function stamping(some, make, suffix = "") {
  // Hash before building, so that a source that changes during the build leaves the part stale.
  const stamps = some.map((part) => [stampFile(part), contentHash(part) + suffix]);
  await make();
  for (const [file, stamp] of stamps) {
    mkdirSync(dirname(file), { recursive: true });
    writeWhole(file, stamp);
  }
}

function layoutsPart() {
  return {
    name: "layouts",
    // This is a getter so that loading this file reads no sources.
    get outputs() {
      return layoutFiles();
    },
    inputs: [LAYOUT_SOURCES, "tools/layouts.mjs"],
    async make() {
      try {
        await makeLayouts();
      } catch (error) {
        throw new ToolError(error.message);
      }
    },
  };
}

function commandsPart() {
  return {
    name: "commands",
    outputs: [KERNEL_FILE, HOST_FILE, STORE_FILE, REPLIES_FILE, KEY_RULES_FILE],
    inputs: [
      ...COMMAND_SOURCES,
      "tools/commands.mjs",
      "tools/command-checks.mjs",
      "tools/key-rules.mjs",
      "tools/reply-types.mjs",
      "assembly/kernel/commands",
    ],
    async make() {
      try {
        await makeCommands();
      } catch (error) {
        throw new ToolError(error.message);
      }
    },
  };
}

function wasmPart(name, transforms = []) {
  const tools = ["asconfig.json", "node_modules/assemblyscript/package.json", ...transforms];
  return {
    name,
    transforms,
    isSmallModule: name !== "types" && name !== "kernel",
    outputs: [`build/${name}.wasm`],
    // This is a getter because the kernel imports a file that the previous stage generates.
    get inputs() {
      return [...moduleFiles(`assembly/${name}.ts`), ...tools];
    },
    make: () => compileModules([{ name, transforms }]),
  };
}

/** Compiles AssemblyScript modules in one process. */
async function compileModules(some) {
  // Write to a temporary file and rename it, so that a partial module is never loaded.
  const draftOf = (name) => `build/draft-${process.pid}-${name}.wasm`;
  const jobs = some.map(({ name, transforms }) =>
    JSON.stringify([
      `assembly/${name}.ts`,
      ...["--target", name, "--outFile", draftOf(name)],
      ...transforms.flatMap((transform) => ["--transform", `./${transform}`]),
    ]),
  );
  try {
    await runWithBinaryen("tools/compile-modules.mjs", jobs);
    for (const { name } of some) {
      renameSync(join(root, draftOf(name)), join(root, `build/${name}.wasm`));
    }
  } finally {
    for (const { name } of some) rmSync(join(root, draftOf(name)), { force: true });
  }
}

/**
 * The Lua 5.1 interpreter for scripts: a third-party build that is patched here. Only the module
 * and its licence are packaged.
 */
function luaPart() {
  const original = "node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm";
  return {
    name: "lua",
    outputs: ["build/lua.wasm", "build/lua-licence.txt"],
    inputs: [original, "tools/lua-licence.txt", "tools/lua-patches.mjs", "tools/wasm-text.mjs"],
    async make() {
      mkdirSync(join(root, "build"), { recursive: true });
      const draft = `build/lua.wasm.${process.pid}`;
      await runWithBinaryen("tools/lua-patches.mjs", [original, draft]);
      renameSync(join(root, draft), join(root, "build/lua.wasm"));
      copyWhole("tools/lua-licence.txt", "build/lua-licence.txt");
    },
  };
}

/** Snowball's stemmers: a third-party build. Only the module and its licences are packaged. */
function stemmersPart() {
  const original = "node_modules/multilingual-stemmer/dist/browser/index_bg.wasm";
  return {
    name: "stemmers",
    outputs: ["build/stemmers.wasm", "build/stemmers-licence.txt"],
    inputs: [original, "tools/stemmers-licence.txt"],
    async make() {
      mkdirSync(join(root, "build"), { recursive: true });
      copyWhole(original, "build/stemmers.wasm");
      copyWhole("tools/stemmers-licence.txt", "build/stemmers-licence.txt");
    },
  };
}

function distPart() {
  const files = [
    ...modules.map((name) => `${name}.wasm`),
    "lua-licence.txt",
    "stemmers-licence.txt",
  ];
  return {
    name: "dist",
    hasChecks: true,
    outputs: [
      BUN_ENTRY,
      "dist/cli/main.js",
      "dist/lib/node.js",
      ...files.map((file) => `dist/${file}`),
    ],
    inputs: [
      "src",
      "tsconfig.json",
      "package.json",
      "node_modules/typescript/package.json",
      "node_modules/rolldown/package.json",
      "node_modules/preact/package.json",
      "node_modules/uplot/package.json",
      "tools/bundle.mjs",
      "tools/bundle-console.mjs",
      "tools/compile.mjs",
      "tools/declarations.mjs",
      "tools/layouts.mjs",
      "tools/must-match.mjs",
      "tools/notices.mjs",
      ...files.map((file) => `build/${file}`),
    ],
    async make({ isChecked = true, isServerOnly = false }) {
      await compile(root, { isChecked });
      for (const file of files) copyWhole(`build/${file}`, `dist/${file}`);
      await inlineModule("codec");
      await inlineModule("types");
      for (const name of ["lua", "rdb", "scripts", "search", "stemmers"])
        await inlineModule(name, "web/local");
      if (isChecked) copyDeclarations();
      // Import lazily, because nothing else in this file needs installed packages.
      const { consoleAssets } = await import("./bundle-console.mjs");
      const { joinModules } = await import("./bundle.mjs");
      replaceModule("dist/doors/admin-http/console/assets.js", await consoleAssets());
      await joinModules({ isServerOnly });
      writeWhole(join(root, BUN_ENTRY), 'export * from "../dist/lib/node.js";\n');
    },
  };
}

function simulatorsPart() {
  return {
    name: "simulators",
    isForTests: true,
    outputs: [`${SIMULATORS}/strict/strict-run.js`],
    // The stamp stands for the declarations in dist/.
    inputs: [SIMULATOR_SOURCES, "tools/compile-simulators.mjs", "build/stamps/dist"],
    make: () => compileSimulators(root),
  };
}

/**
 * Embeds a WebAssembly module as text in the browser code, because a synchronous loader cannot read
 * files there.
 */
async function inlineModule(name, folder = "web") {
  const { encodeModule } = await import("../dist/runtime/web/module-text.js");
  const text = encodeModule(readFileSync(join(root, `build/${name}.wasm`)));
  replaceModule(`dist/runtime/${folder}/${name}-text.js`, { [`${name}Text`]: text });
}

/** Replaces a compiled module with one that exports the given strings. */
function replaceModule(file, texts) {
  const script = join(root, file);
  const original = readFileSync(script, "utf8");
  for (const name of Object.keys(texts)) requireMatch([original], `export const ${name} =`);
  const lines = Object.entries(texts).map(
    ([name, text]) => `export const ${name} = ${JSON.stringify(text)};\n`,
  );
  writeWhole(script, lines.join(""));
  rmSync(`${script}.map`, { force: true });
}

/**
 * Runs a script that loads Binaryen, which is itself a large WebAssembly module. V8 would spend more
 * time on optimizing Binaryen than that saves, so it gets only the baseline compiler.
 */
function runWithBinaryen(script, args) {
  const flags = process.versions.bun ? [] : ["--no-wasm-tier-up", "--no-wasm-dynamic-tiering"];
  return runTool(process.execPath, [...flags, join(root, script), ...args], { cwd: root });
}

/** Returns an AssemblyScript file and all its direct and indirect imports. */
function moduleFiles(entry) {
  const files = new Set([entry]);
  // Iterating over a Set also visits the elements added during the loop.
  for (const file of files) {
    if (!existsSync(join(root, file))) continue;
    const code = readFileSync(join(root, file), "utf8");
    for (const [, path] of code.matchAll(/^(?:import|export|\}).* from "(\..*)";?$/gm)) {
      files.add(posix.join(posix.dirname(file), `${path}.ts`));
    }
  }
  return [...files].sort();
}

/**
 * Hashes the names and contents of a part's inputs. A missing path counts as empty. An output in a
 * folder of inputs is left out, because the part would be stale after its first build.
 */
function contentHash({ inputs, outputs }) {
  const hash = createHash("sha256");
  for (const path of inputs) {
    for (const file of filesUnder(path)) {
      if (outputs.includes(file)) continue;
      const content = readFileSync(join(root, file));
      hash.update(`${file}\0${content.length}\0`).update(content);
    }
  }
  return hash.digest("hex");
}

/** Lists the files at a path. Markdown pages are left out, so that editing one causes no build. */
function filesUnder(path) {
  const whole = join(root, path);
  if (!existsSync(whole)) return [];
  let names;
  try {
    names = readdirSync(whole, { withFileTypes: true });
  } catch {
    return [path];
  }
  const files = [];
  for (const entry of names.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const inside = relative(root, join(whole, entry.name)).split(sep).join("/");
    if (entry.isDirectory()) files.push(...filesUnder(inside));
    else if (!entry.name.endsWith(".md")) files.push(inside);
  }
  return files;
}

function stampFile(part) {
  return join(root, "build/stamps", part.name);
}

/** Copies a file atomically, so that readers never see a partial copy. */
function copyWhole(from, to) {
  const draft = join(root, `${to}.${process.pid}`);
  copyFileSync(join(root, from), draft);
  renameSync(draft, join(root, to));
}

function writeWhole(file, text) {
  writeFileSync(`${file}.${process.pid}`, text);
  renameSync(`${file}.${process.pid}`, file);
}

// The command line may spell this file's path differently, for example through a symbolic link.
const program = process.argv[1] ?? "";
if (existsSync(program) && relative(realpathSync(program), fileURLToPath(import.meta.url)) === "") {
  const named = new Set(process.argv.slice(2));
  for (const name of named) {
    if (!parts.some((part) => part.name === name)) {
      console.error(
        `build: no part named ${name}; the parts are ${parts.map((p) => p.name).join(", ")}`,
      );
      process.exit(2);
    }
  }
  for (const stage of stages) {
    try {
      await buildTogether(stage.filter(({ name }) => named.size === 0 || named.has(name)));
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      console.error(`build: failed\n${error.message}`);
      process.exit(1);
    }
  }
}
