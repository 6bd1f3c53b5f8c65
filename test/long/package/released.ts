// Earlier releases, built from the git history, for clusters whose members run two versions.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const EXIT_NO_HISTORY = 3;

/**
 * Returns the program of a release, for `RunOptions.main`. The first call in a checkout builds it,
 * which takes about a minute. Skips the test if the git history lacks the release.
 */
export function releasedMain(
  context: TestContext,
  release: "4dfb69c" | "1eb10f76" = "4dfb69c",
): string {
  const main = join(ROOT, "build", `released-${release}`, "dist/cli/main.js");
  if (existsSync(main)) return main;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ["tools/build-release.mjs", release],
    { cwd: ROOT, encoding: "utf8" },
  );
  if (status === EXIT_NO_HISTORY) context.skip(stderr.trim());
  if (status !== 0) throw new Error(`the release ${release} did not build:\n${stdout}${stderr}`);
  return main;
}
