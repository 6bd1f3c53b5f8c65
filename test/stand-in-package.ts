// A checkout with Ringlet's own scripts, command and setup, but without dependencies, and with a
// build that takes no time.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const ROOT = new URL("../", import.meta.url);

const COPIED = [
  ...[".gitignore", ".npmrc", "bin/ringlet.mjs", "bin/bun.ts", "tools/exec-node.sh"],
  ...["setup", "steps", "lock", "run-tool", "is-posix"].map((name) => `tools/${name}.mjs`),
];

/** Like the real build, it fails inside node_modules. The built command prints its arguments. */
const BUILD = `
  import { existsSync, mkdirSync, writeFileSync } from "node:fs";
  import { fileURLToPath } from "node:url";
  export const root = fileURLToPath(new URL("..", import.meta.url));
  export const BUN_ENTRY = "bin/bun.js";
  export const parts = [{ name: "dist" }];
  export const stages = [parts];
  export const isFresh = (_, { isChecked }) => existsSync(root + (isChecked ? "dist/types" : BUN_ENTRY));
  export function buildTogether(_, { isChecked }) {
    if (root.includes("node_modules")) throw new Error("cannot build here");
    mkdirSync(root + "dist/cli", { recursive: true });
    writeFileSync(root + "dist/cli/main.js", 'console.log("built:", ...process.argv.slice(2));');
    writeFileSync(root + BUN_ENTRY, "");
    if (isChecked) mkdirSync(root + "dist/types", { recursive: true });
  }
`;

export function writeStandIn(folder: string): void {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
  };
  for (const path of COPIED) cpSync(new URL(path, ROOT), join(folder, path));
  const real = JSON.parse(readFileSync(new URL("package.json", ROOT), "utf8"));
  const { name, version, type, bin, exports, files, scripts } = real;
  // A local package takes the place of vitest. Its command prints its arguments too.
  const vitest = { version: "1.0.0", bin: { vitest: "main.js" } };
  write("vitest/package.json", JSON.stringify({ name: "vitest", ...vitest }));
  write("vitest/main.js", '#!/usr/bin/env node\nconsole.log("vitest:", ...process.argv.slice(2));');
  const devDependencies = { vitest: "file:vitest" };
  const manifest = { name, version, type, bin, exports, files, scripts, devDependencies };
  write("package.json", JSON.stringify(manifest));
  const packages = {
    "": { name, version, devDependencies },
    "node_modules/vitest": { resolved: "vitest", link: true },
    vitest,
  };
  write("package-lock.json", JSON.stringify({ name, version, lockfileVersion: 3, packages }));
  write("src/cli/main.ts", "");
  write("tools/build.mjs", BUILD);
}
