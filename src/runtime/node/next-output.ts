/** Refuses a data directory that the next build of a Next.js application would delete. */
import { existsSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { SettingError } from "../../base/settings/setting-error.ts";

/**
 * With `output: "standalone"`, the server runs in `.next/standalone`, so a relative path leads
 * there. Throws SettingError.
 */
export function refuseFolderInBuildOutput(folder: string): void {
  const path = resolve(folder);
  const output = /^(.*[\\/]\.next)[\\/]standalone[\\/]/.exec(path)?.[1];
  // A deployed copy of the standalone directory has no build beside it.
  if (output === undefined || !existsSync(join(output, "BUILD_ID"))) return;
  const isVolume = existsSync(path) && statSync(path).dev !== statSync(output).dev;
  if (isVolume) return;
  throw new SettingError(
    "data",
    `the next build of the application deletes ${path}: set an absolute path outside the project, and move the directory there if it has data that you need`,
  );
}
