// Fails if a module imports a file or a name that does not exist. The compiler checks only src/ and
// test/sim/, and in a test, a missing name is simply undefined. Run it in the repository's root.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { failingImports, MODULE, parseModule } from "./imports.mjs";

const FOLDERS = ["src", "test", "bench", "tools", "examples", "bin", ".ci"];

const paths = FOLDERS.filter(existsSync).flatMap(modulesIn);
const faults = failingImports(
  new Map(paths.map((path) => [path, parseModule(path, readFileSync(path, "utf8"))])),
);
for (const fault of faults) console.error(fault);
process.exitCode = faults.length === 0 ? 0 : 1;

function modulesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : modulesIn(path);
    return MODULE.test(path) ? [path] : [];
  });
}
