// Copies to dist/types/ the type declarations that the package's entry points refer to. The
// compiler declares all other modules too, which would add a thousand unused files to the package.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../", import.meta.url));
const types = join(root, "dist/types");

const ENTRY_POINT = /"\.\/dist\/types\/([^"]+)\.d\.ts"/g;
const COMMENT = /^ *\/\*[\s\S]*?\*\//gm;
const SPECIFIER = /(?:from |import |import\(|<reference path=)"(\.[^"]*?)(?:\.d)?\.[jt]s"/g;

export function copyDeclarations() {
  const manifest = readFileSync(join(root, "package.json"), "utf8");
  const modules = new Set(Array.from(manifest.matchAll(ENTRY_POINT), ([, path]) => join(path)));
  // Iterating over a Set also visits the elements added during the loop.
  for (const module of modules) {
    const text = readFileSync(join(root, "dist", `${module}.d.ts`), "utf8");
    const code = text.replace(COMMENT, "");
    for (const [, path] of code.matchAll(SPECIFIER)) modules.add(join(dirname(module), path));
    const file = join(types, `${module}.d.ts`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.${process.pid}`, text);
    renameSync(`${file}.${process.pid}`, file);
  }
  for (const name of readdirSync(types, { recursive: true })) {
    const module = /^(.*)\.d\.ts$/.exec(name)?.[1];
    if (module !== undefined && !modules.has(module)) rmSync(join(types, name));
  }
}
