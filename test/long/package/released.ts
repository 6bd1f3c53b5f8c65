// The earlier releases. Tests open their stored data, and run the previous one beside this build.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";
import { RING_FORMAT } from "../../../src/base/ring-format.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const EXIT_NO_HISTORY = 3;

/**
 * The releases, oldest first, and the newest formats that they support. Log version 0 means that a
 * release has no strict databases.
 */
export const FORMATS = {
  "4dfb69c": { ringFormat: 1, logVersion: 0 },
  "1eb10f76": { ringFormat: 1, logVersion: 1 },
  b8d9a48f: { ringFormat: 3, logVersion: 4 },
  d12fcb36: { ringFormat: 4, logVersion: 5 },
  "14b285cd": { ringFormat: 5, logVersion: 5 },
  fb668d00: { ringFormat: 6, logVersion: 6 },
  "9d506c69": { ringFormat: 6, logVersion: 7 },
  "31ed7bd0": { ringFormat: 7, logVersion: 8 },
  "23ea5052": { ringFormat: 8, logVersion: 9 },
  "51df7e8f": { ringFormat: 8, logVersion: 10 },
} as const;

export type Release = keyof typeof FORMATS;

/** The release before this build (0.9.0). It is the only release that tests can run. */
export const PREVIOUS = { release: "51df7e8f", ...FORMATS["51df7e8f"] } as const;

export const RELEASES = Object.keys(FORMATS) as Release[];

/** Returns true if a release has Bloom filters. */
export const hasFilters = (release: Release): boolean =>
  FORMATS[release].ringFormat >= RING_FORMAT.bloomFilters;

/** Matches the error of a release that is started on a data directory with a newer format. */
export const REFUSES_DIRECTORY = /(later release|has switched to ring format).*nothing was changed/;

/**
 * Returns the program of the previous release, for `RunOptions.main`. The first call in a checkout
 * builds it, which takes about half a minute. Skips the test if the git history lacks the release.
 * Throws for an older release.
 */
export function releasedMain(context: TestContext, release: Release): string {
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
