// Runs the smoke test that the GitHub workflow runs on Windows and macOS.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("npm run smoke passes", async () => {
  const cwd = new URL("../../..", import.meta.url);
  const { stdout } = await promisify(execFile)("npm", ["run", "smoke"], { cwd });
  expect(stdout).toContain("The smoke test passed");
});
