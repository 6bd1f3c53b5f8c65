// System tests run the built package, so this rebuilds what the selected tests need, if it is stale.
// Also creates a temporary folder that all test files of the run share.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";

/** Matches a test that uses ringlet/local or the declarations, or whose command runs the setup. */
const USES_PACKAGE = /\/opened\.ts"|dist\/(types|lib\/local)|"npm"|bin\/ringlet\.mjs/;

/** Returns true if a test file needs only the server and the library for Node.js. */
const isServerTest = (path: string) =>
  /\/test\/system\/(?!guides\/)/.test(path) && !USES_PACKAGE.test(readFileSync(path, "utf8"));

export default async function setup({ vitest }: TestProject): Promise<() => void> {
  // On every platform, vitest separates the names in a path with slashes.
  const isServerOnly = vitest.state.getPaths().every(isServerTest);
  const options = isServerOnly ? { isChecked: false, scope: "server" } : {};
  // A plain JavaScript module without types.
  const steps: string = "../../../tools/steps.mjs";
  const { setUp } = await import(steps);
  if (!(await setUp({ quiet: true, ...options }))) throw new Error("the build failed: see above");
  // Each project of a run calls this function.
  process.env.RINGLET_TEST_RUN_FOLDER ??= mkdtempSync(join(tmpdir(), "ringlet-run-"));
  const folder = process.env.RINGLET_TEST_RUN_FOLDER;
  return () => rmSync(folder, { recursive: true, force: true });
}
