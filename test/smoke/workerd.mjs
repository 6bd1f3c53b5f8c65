// Runs a bundled Worker in workerd and prints its response. The arguments are the folder in which
// miniflare is installed, the Worker's script, and the modules that the script imports.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";

const [installation, script, ...wasm] = process.argv.slice(2);
const { Miniflare } = createRequire(join(installation, "package.json"))("miniflare");

const worker = new Miniflare({
  compatibilityDate: "2026-01-01",
  // Prevent miniflare from fetching anything from outside this machine.
  cf: false,
  modules: [
    { type: "ESModule", path: basename(script), contents: readFileSync(script, "utf8") },
    ...wasm.map((path) => ({
      type: "CompiledWasm",
      path: basename(path),
      contents: readFileSync(path),
    })),
  ],
});
try {
  const answer = await worker.dispatchFetch("http://localhost/");
  process.stdout.write(await answer.text());
  process.exitCode = answer.ok ? 0 : 1;
} finally {
  await worker.dispose();
}
