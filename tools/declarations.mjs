// Copies to dist/types/ the type declarations that the package's entry points refer to. Most of
// them are much smaller than a disk block, so modules are joined into shared files.
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { requireMatch } from "./must-match.mjs";

const root = fileURLToPath(new URL("../", import.meta.url));

const ENTRY_POINT = /"\.\/dist\/types\/([^"]+)\.d\.ts"/g;
const COMMENT = /^ *\/\*[\s\S]*?\*\//gm;
/** A relative path in an import, an export or a directive, without its extension. */
const SPECIFIER = /(?<=(?:from |import |import\(|<reference path=)")\.[^"]*?(?=(?:\.d)?\.[jt]s")/g;
/** An import of names, with the comment before it. */
const IMPORT = /^(?:\/\*(?:(?!\*\/)[\s\S])*\*\/\n)?import (?:type )?\{(.*)\} from "(.*)";\n/gm;
const IMPORTED_NAME = /(?:type )?(\w+)(?: as (\w+))?/g;
const DECLARED_NAME =
  /^(?:export |declare |abstract )*(?:class|const|function|interface|type) (\w+)/gm;
/** A word that is not the name of a property, a parameter or a method. */
const USED_NAME = /\b\w+\b(?!\??[:(])/g;
/** The statements whose meaning depends on the file that they are in. */
const UNJOINABLE =
  /^(?:\/\/\/|declare (?:global|module)|import |export (?:type )?(?:default|\*|\{ ))/m;

/** Writes the declarations of the package ringlet. */
export function copyDeclarations() {
  writeDeclarations(root);
  writeCommonJsTypes(join(root, "dist/types"));
}

/** Writes the declarations that the package.json in `folder` needs to that folder's dist/types/. */
export function writeDeclarations(folder) {
  const types = join(folder, "dist/types");
  const modules = readModules(readFileSync(join(folder, "package.json"), "utf8"));
  const texts = Array.from(modules.values(), ({ text }) => text);
  for (const pattern of [COMMENT, SPECIFIER, IMPORT]) requireMatch(texts, pattern);
  const files = assignFiles(modules);
  for (const file of files) {
    const target = join(types, `${file.path}.d.ts`);
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(`${target}.${process.pid}`, textOf(file, modules));
    renameSync(`${target}.${process.pid}`, target);
  }
  const written = new Set(files.map(({ path }) => join(`${path}.d.ts`)));
  for (const name of readdirSync(types, { recursive: true })) {
    if (name.endsWith(".d.ts") && !written.has(name)) rmSync(join(types, name));
  }
}

/** The CommonJS form of ringlet/testing is the class itself, with the exports as its properties. */
const IOREDIS_CLASS = `import all = require("./ioredis-exports.cjs");
declare class Redis extends all.Redis {}
declare namespace Redis {
${["Cluster", "Command", "Pipeline", "ReplyError", "ScanStream", "print", "reset"]
  .concat("ClusterOptions", "RedisOptions", "InitialValue", "Scalar", "TestOptions")
  .map((name) => `  export import ${name} = all.${name};`)
  .join("\n")}
  export { Redis, Redis as default };
}
export = Redis;
`;

/** The types of ringlet/testing import only packages, so the same text also serves CommonJS. */
function writeCommonJsTypes(types) {
  for (const name of ["ioredis", "redis"]) {
    const path = join(types, `testing/${name}-exports`);
    copyFileSync(`${path}.d.ts`, `${path}.d.cts`);
  }
  writeFileSync(join(types, "testing/ioredis-class.d.cts"), IOREDIS_CLASS);
}

/** Returns the modules that the entry points need, by their path without an extension. */
function readModules(manifest) {
  requireMatch([manifest], ENTRY_POINT);
  const modules = new Map();
  for (const entry of new Set(Array.from(manifest.matchAll(ENTRY_POINT), ([, path]) => path))) {
    const paths = new Set([entry]);
    // Iterating over a Set also visits the elements added during the loop.
    for (const path of paths) {
      if (!modules.has(path)) modules.set(path, readModule(path));
      modules.get(path).entries.push(entry);
      for (const needed of modules.get(path).needs) paths.add(needed);
    }
  }
  return modules;
}

/** `origins` says where each name comes from. Globals and keywords have an empty origin. */
function readModule(path) {
  const text = readFileSync(join(root, "dist", `${path}.d.ts`), "utf8");
  const code = text.replace(IMPORT, "").replace(COMMENT, "");
  const origins = new Map(code.match(USED_NAME)?.map((name) => [name, {}]));
  for (const [, name] of code.matchAll(DECLARED_NAME)) origins.set(name, { from: path, name });
  for (const [, names, specifier] of text.matchAll(IMPORT)) {
    for (const [, name, alias = name] of names.matchAll(IMPORTED_NAME)) {
      origins.set(alias, { from: resolve(path, specifier), name });
    }
  }
  const specifiers = text.replace(COMMENT, "").match(SPECIFIER) ?? [];
  const needs = specifiers.map((specifier) => resolve(path, specifier));
  return { path, text, code, origins, needs, entries: [] };
}

/**
 * Sets the `file` of each module, and returns all files. Modules share a file only if the same entry
 * points need them, so that a page never needs the types of Node.js, and if their names do not clash.
 */
function assignFiles(modules) {
  const all = [...modules.values()];
  const exportedWhole = all.flatMap(({ code, needs }) => (code.includes("export *") ? needs : []));
  const shared = [];
  for (const module of all) {
    const { path, code, entries, origins } = module;
    if (entries.includes(path) || exportedWhole.includes(path) || UNJOINABLE.test(code)) {
      module.file = { path, members: [module] };
      continue;
    }
    module.file = shared.find((file) => fits(module, file));
    if (module.file === undefined) {
      module.file = { path: `shared/${shared.length}`, members: [], origins: new Map() };
      shared.push(module.file);
    }
    module.file.members.push(module);
    for (const [name, origin] of origins) module.file.origins.set(name, origin);
  }
  return [...new Set(all.map(({ file }) => file))];
}

function fits({ entries, origins }, file) {
  if (entries.join() !== file.members[0].entries.join()) return false;
  return [...origins].every(([name, origin]) => {
    const known = file.origins.get(name) ?? origin;
    return known.from === origin.from && known.name === origin.name;
  });
}

function textOf(file, modules) {
  const pathTo = (path) =>
    posix.relative(posix.dirname(file.path), modules.get(path).file.path).replace(/^(?!\.)/, "./");
  const texts = file.members.map(({ path, text }) =>
    text.replace(SPECIFIER, (specifier) => {
      const target = resolve(path, specifier);
      return modules.has(target) ? pathTo(target) : specifier;
    }),
  );
  if (texts.length === 1) return texts[0];
  const imports = [...file.origins].flatMap(([alias, { from, name }]) => {
    if (from === undefined || (modules.get(from)?.file === file && alias === name)) return [];
    const specifier = modules.has(from) ? `${pathTo(from)}.ts` : from;
    return `import type { ${alias === name ? name : `${name} as ${alias}`} } from "${specifier}";\n`;
  });
  return imports.join("") + texts.map((text) => text.replace(IMPORT, "")).join("\n");
}

/** Returns the path of the module that a specifier names, or the name of another package. */
function resolve(importer, specifier) {
  if (!specifier.startsWith(".")) return specifier;
  return posix.join(posix.dirname(importer), specifier.replace(/\.[jt]s$/, ""));
}
