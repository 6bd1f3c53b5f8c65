// Files that earlier releases have written, so that tests can open them without building the release.
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type { Release } from "./released.ts";

/**
 * The time at which a recording starts, in ms since the Unix epoch. It is long past, so a test that
 * depends on the age of a fixture fails at once, and not on a later day.
 */
export const RECORDED_AT = Date.UTC(2025, 0, 1);

/** Returns the Node.js flag that sets the clock of a process back, and hides the machine's name. */
export const recordingFlag = (behindMs = Date.now() - RECORDED_AT): string =>
  `--import=data:text/javascript,${encodeURIComponent(`
    import { syncBuiltinESMExports } from "node:module";
    import os from "node:os";
    const { now } = Date;
    Date.now = () => now() - ${behindMs};
    os.hostname = () => "recorder";
    syncBuiltinESMExports();
  `)}`;

const pathOf = (release: Release, name: string) =>
  join(import.meta.dirname, `../../fixtures/released/${release}-${name}.json`);

/**
 * Fills `folder` with the files that `write` has stored there by running `release`, and returns the
 * result of `write`, which must be JSON. Both come from a fixture. A missing fixture is recorded,
 * which is possible only for the previous release.
 */
export async function storeAs<Result>(
  release: Release,
  name: string,
  folder: string,
  write: () => Promise<Result>,
): Promise<Result> {
  const fixture = pathOf(release, name);
  if (existsSync(fixture)) return restoreFixture(release, name, folder) as Result;
  if (process.env.CI !== undefined) {
    throw new Error(`${fixture} is missing: run this test outside CI to record it, and commit it`);
  }
  const result = await write();
  const about = `The files that commit ${release} wrote, compressed with Brotli.`;
  const files = compressedFiles(folder);
  writeFileSync(fixture, `${JSON.stringify({ about, result, files }, undefined, 2)}\n`);
  return result;
}

/** Writes the files of an existing fixture to `folder`, and returns its recorded result. */
export function restoreFixture(release: Release, name: string, folder: string): unknown {
  const { files, result } = JSON.parse(readFileSync(pathOf(release, name), "utf8"));
  for (const [file, text] of Object.entries<string>(files)) {
    const path = join(folder, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, brotliDecompressSync(Buffer.from(text, "base64")));
  }
  return result;
}

function compressedFiles(folder: string): Record<string, string> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9 };
  const files: Record<string, string> = {};
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" }).sort()) {
    const path = join(folder, name);
    // Lock files describe the process and the machine that recorded them.
    if (!statSync(path).isFile() || /lock|-shm$/.test(name)) continue;
    files[name] = brotliCompressSync(readFileSync(path), { params }).toString("base64");
  }
  return files;
}
