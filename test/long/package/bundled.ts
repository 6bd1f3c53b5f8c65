// An application that embeds nodes, bundled and then run in a folder without node_modules.
import { execFile } from "node:child_process";
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "vitest";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { CHILD_FLAGS } from "../../v8-flags.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** The module that exports tryFeatures(). */
export const FEATURES_FILE = join(ROOT, "test/smoke/bundled.mjs");

/** A program that prints the result of tryFeatures(), which is in features.mjs beside it. */
export const MAIN =
  'import { tryFeatures } from "./features.mjs";\n' +
  "tryFeatures().then((results) => console.log(JSON.stringify(results)));\n";

/** The result of tryFeatures() in a bundle that runs without installed packages. */
export const WITHOUT_PACKAGES = {
  lua: '["job"]',
  search: "near",
  strict: '["job"]',
  ring: "value",
  webSocket: "value",
  collection: "key,value",
  console: "script, +PONG",
  data: "default,start-1",
  memberData: "value",
};

/** The result of the second run on the same data. */
export const RESTARTED = { ...WITHOUT_PACKAGES, data: "default,start-1,start-2" };

/** Bundles the module `entry` into `folder`, and resolves to the file to run. */
export type Bundler = (entry: string, folder: string) => Promise<string>;

/** Checks that all features work in the bundle, also after a restart on its data. */
export async function checkBundler(bundle: Bundler, { isExecutable = false } = {}): Promise<void> {
  const source = testDirectory();
  copyFileSync(FEATURES_FILE, join(source, "features.mjs"));
  writeFileSync(join(source, "main.mjs"), MAIN);
  link(source, "ringlet", ROOT);
  const output = testDirectory();
  const main = await bundle(join(source, "main.mjs"), output);
  const env = { DATA_FOLDER: testDirectory() };
  const [program, ...args] = isExecutable ? [main] : [process.execPath, ...CHILD_FLAGS, main];
  const run = async () => {
    const { stdout } = await promisify(execFile)(program!, args, { cwd: output, env });
    return JSON.parse(stdout);
  };
  expect(await run()).toEqual(WITHOUT_PACKAGES);
  expect(await run()).toEqual(RESTARTED);
}

function link(folder: string, name: string, target: string): void {
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(target, join(folder, "node_modules", name));
}
