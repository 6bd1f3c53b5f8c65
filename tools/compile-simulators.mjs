// Type-checks test/sim/ and compiles it into build/sim/, for Node.js versions that cannot strip types.
// The result imports dist/ in place of src/, so the compiler does not check src/ a second time.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runTool, ToolError } from "./run-tool.mjs";

export const SIMULATOR_SOURCES = "test/sim";
/** This folder is as deep as the sources, so their relative paths still lead to the root. */
export const SIMULATORS = "build/sim";

const CONFIG = {
  extends: "../../tsconfig.json",
  compilerOptions: { rootDir: ".", outDir: ".", declaration: false },
};

/** Throws ToolError with the compiler's output. */
export async function compileSimulators(root) {
  const [sources, folder] = [join(root, SIMULATOR_SOURCES), join(root, SIMULATORS)];
  const files = readdirSync(sources, { recursive: true }).filter((name) => name.endsWith(".ts"));
  rmSync(folder, { recursive: true, force: true });
  for (const name of files) {
    const text = readFileSync(join(sources, name), "utf8");
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text.replace(/\.\.\/src\/([^"]+)\.ts"/g, '../dist/$1.js"'));
  }
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ ...CONFIG, files, include: [] }));
  const args = [join(root, "node_modules/typescript/bin/tsc"), "-p", SIMULATORS];
  await runTool(process.execPath, args, { cwd: root }).catch((error) => {
    throw new ToolError(error.message.replaceAll(`${SIMULATORS}/`, `${SIMULATOR_SOURCES}/`));
  });
}
