/** Opens local databases from the built package. */
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFinished } from "vitest";
import type { CommandArgument } from "../../../src/client/pipelined-client.ts";
import type * as Local from "../../../src/runtime/web/local/exports.ts";
import { testDirectory } from "../helpers/certificates.ts";

export const LIB = fileURLToPath(new URL("../../../dist/lib/", import.meta.url));
export const LOCAL_FILES = readdirSync(LIB).filter((name) => name.startsWith("local"));

/** Opens a database that is closed when the test ends. `run` returns replies as text. */
export async function opened(options?: Local.LocalOptions, folder = LIB) {
  const { openLocal }: typeof Local = await import(join(folder, "local.js"));
  const db = await openLocal(options);
  onTestFinished(() => db.close());
  const run = (...command: CommandArgument[]) => db.execute(command, { as: "text" });
  return { db, run };
}

/** Returns a folder with the files of ringlet/local, except those that match `missing`. */
export function folderWithout(missing: RegExp): string {
  const folder = testDirectory();
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  for (const name of LOCAL_FILES) {
    if (!missing.test(name)) cpSync(join(LIB, name), join(folder, name));
  }
  return folder;
}
