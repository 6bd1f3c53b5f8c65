// Reads the relative imports of modules, and finds those of files and names that do not exist.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { parseSync } from "rolldown/utils";

/** Matches the path of a module. */
export const MODULE = /\.(?:tsx?|mjs)$/;
/** Matches the folders in which the build, npm or a test writes modules that have no source. */
const BUILT = /\/generated\/|\/node_modules\/|^build\/|^test\/smoke\//;

const FOLDERS = ["src", "test", "bench", "tools", "examples", "bin", ".ci"];

/** Parses all modules of the repository in the working directory, and returns them by path. */
export function readModules() {
  const paths = FOLDERS.filter(existsSync).flatMap(modulesIn);
  return new Map(paths.map((path) => [path, parseModule(path, readFileSync(path, "utf8"))]));
}

function modulesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : modulesIn(path);
    return MODULE.test(path) ? [path] : [];
  });
}

/** Returns the relative imports and the exported names of a module. */
export function parseModule(path, text) {
  const { staticImports, staticExports, dynamicImports } = parseSync(path, text).module;
  const exported = staticExports.flatMap(({ entries }) => entries);
  const imports = [
    ...staticImports.map(({ moduleRequest, entries }) => ({
      from: moduleRequest.value,
      names: entries.flatMap(({ importName }) => importName.name ?? []),
      isType: entries.length > 0 && entries.every(({ isType }) => isType),
    })),
    ...exported
      .filter(({ moduleRequest }) => moduleRequest !== null)
      .map(({ moduleRequest, importName, isType }) => ({
        isType,
        from: moduleRequest.value,
        names: importName.name === null ? [] : [importName.name],
      })),
    ...dynamicImports.map(({ moduleRequest: { start, end } }) => ({
      from: /^"([^"]*)"$/.exec(text.slice(start, end))?.[1] ?? "",
      names: [],
    })),
  ];
  return {
    imports: imports
      .filter(({ from }) => from.startsWith("."))
      .map(({ from, ...rest }) => ({
        target: sourceOf(posix.join(posix.dirname(path), from)),
        ...rest,
      }))
      .filter(({ target }) => MODULE.test(target)),
    namesDist: /"[./]*dist\//.test(text),
    exports: new Set(exported.map(({ exportName }) => exportName.name ?? "default")),
    exportsAll: exported.some(({ importName }) => importName.kind === "AllButDefault"),
  };
}

/** Returns the source of a compiled module, or else the path itself. */
function sourceOf(path) {
  return path
    .replace(/^dist\/(?!lib\/)(.*)\.js$/, "src/$1.ts")
    .replace(/^build\/sim\/(.*)\.js$/, "test/sim/$1.ts");
}

/** Describes each import that fails. `modules` maps paths to the results of parseModule(). */
export function failingImports(modules) {
  const faults = [];
  for (const [path, { imports }] of modules) {
    for (const { target, names } of imports) {
      if (BUILT.test(target)) continue;
      const module = modules.get(target);
      if (module === undefined) {
        faults.push(`${path} imports the missing file ${target}`);
        continue;
      }
      const missing = module.exportsAll ? [] : names.filter((name) => !module.exports.has(name));
      for (const name of missing) faults.push(`${path} imports ${name}, which ${target} lacks`);
    }
  }
  return faults;
}
