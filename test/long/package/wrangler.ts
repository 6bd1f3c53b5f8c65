// Runs wrangler, from test/packages/wrangler, in a project that depends on the built package.
import { execFile } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { TestContext } from "vitest";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { requirePackages } from "../../system/helpers/programs.ts";
import { requireNode } from "./runtimes.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** Creates a folder with the given files, in which `ringlet` resolves to this checkout. */
export function projectWith(files: Readonly<Record<string, string>>): string {
  const folder = testDirectory();
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(ROOT, join(folder, "node_modules/ringlet"), "junction");
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

/** The settings that docs/edge/durable-objects.md gives every Worker. */
export const WORKER_SETTINGS = {
  name: "test",
  compatibility_date: "2026-04-21",
  compatibility_flags: ["nodejs_compat", "enable_request_signal"],
};

/** Runs a local command of wrangler, without the user's login or any request to the internet. */
export async function wrangler(context: TestContext, folder: string, args: readonly string[]) {
  const main = join(requirePackages(context, "wrangler"), "node_modules/wrangler");
  const env = wranglerEnv(folder);
  // Wrangler does not run on Node.js 20.
  return promisify(execFile)(requireNode(context, 26), [main, ...args], { cwd: folder, env });
}

/** Returns the variables that keep wrangler offline, with its own files in `folder`. */
export function wranglerEnv(folder: string) {
  // After an error, wrangler looks for a newer version unless it has a recent answer.
  mkdirSync(join(folder, "update-check"), { recursive: true });
  const answer = JSON.stringify({ latest: null, lastUpdate: Date.now() });
  writeFileSync(join(folder, "update-check/wrangler-latest.json"), answer);
  return {
    TMPDIR: folder,
    HOME: folder,
    NODE_COMPILE_CACHE: join(process.env.RINGLET_TEST_RUN_FOLDER!, "wrangler-code"),
    CLOUDFLARE_CF_FETCH_ENABLED: "false",
    WRANGLER_SEND_METRICS: "false",
    WRANGLER_SEND_ERROR_REPORTS: "false",
    WRANGLER_HIDE_BANNER: "true",
  };
}
