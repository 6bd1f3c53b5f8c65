// Rebuilds the package if the sources have changed, because system tests run the built package.
// Also creates a temporary folder that all test files of the run share.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export default async function setup(): Promise<() => void> {
  // A plain JavaScript module without types.
  const steps: string = "../../../tools/steps.mjs";
  const { setUp } = await import(steps);
  if (!(await setUp({ quiet: true }))) throw new Error("the build failed: see above");
  // Each project of a run calls this function.
  process.env.RINGLET_TEST_RUN_FOLDER ??= mkdtempSync(join(tmpdir(), "ringlet-run-"));
  const folder = process.env.RINGLET_TEST_RUN_FOLDER;
  return () => rmSync(folder, { recursive: true, force: true });
}
