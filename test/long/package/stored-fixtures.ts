// Files that earlier releases have written, so that tests can open them without building the release.
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { PREVIOUS, type Release } from "./released.ts";

/**
 * Fills `folder` with the files that `write` stores there by running `release`. The previous release
 * always runs. For an older release the files come from a fixture, which is recorded if it is missing.
 */
export async function storeAs(
  release: Release,
  name: string,
  folder: string,
  write: () => Promise<void>,
): Promise<void> {
  if (release === PREVIOUS.release) return await write();
  const fixture = join(import.meta.dirname, `../../fixtures/released/${release}-${name}.json`);
  if (existsSync(fixture)) return restore(fixture, folder);
  if (process.env.CI !== undefined) {
    throw new Error(`${fixture} is missing: run this test outside CI to record it, and commit it`);
  }
  await write();
  record(folder, fixture, `The files that commit ${release} wrote, compressed with Brotli.`);
}

function record(folder: string, fixture: string, about: string): void {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9 };
  const files: Record<string, string> = {};
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" }).sort()) {
    const path = join(folder, name);
    // Lock files describe the process and the machine that recorded them.
    if (!statSync(path).isFile() || /lock|-shm$/.test(name)) continue;
    files[name] = brotliCompressSync(readFileSync(path), { params }).toString("base64");
  }
  writeFileSync(fixture, `${JSON.stringify({ about, files }, undefined, 2)}\n`);
}

function restore(fixture: string, folder: string): void {
  const { files } = JSON.parse(readFileSync(fixture, "utf8")) as { files: Record<string, string> };
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, brotliDecompressSync(Buffer.from(text, "base64")));
  }
}
