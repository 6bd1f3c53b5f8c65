// The reader finds the state that LMDB would open, also in files from other systems and boots.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { kernelBootId } from "../../../../../src/runtime/node/disk/boot-id.ts";
import { checkLmdb } from "../../../../../src/runtime/node/disk/lmdb-reader.ts";
import { LMDB_FILE } from "../../../../../src/runtime/node/disk/placeholder.ts";
import { Random } from "../../../../../src/sim/random.ts";
import { SEED } from "../../../../seed.ts";
import { writeLmdb } from "./lmdb-files.ts";

let folder: string;
let path: string;
beforeEach(({ skip }) => {
  folder = mkdtempSync(join(tmpdir(), "ringlet-lmdb-"));
  path = join(folder, LMDB_FILE);
  skip(kernelBootId() === undefined, "LMDB has no overlapping syncs on this system");
});
afterEach(() => rmSync(folder, { recursive: true }));

const KEY = Uint8Array.of(1);

/** Commits one transaction for each value of a counter. */
const write = (system: "here" | "Windows", ...counts: number[]) =>
  writeLmdb(
    folder,
    counts.map((count) => [{ key: KEY, value: new Uint8Array(900).fill(count) }]),
    system === "here",
  );

/** Returns the values by their keys, both in hex. */
function read(): Map<string, string> {
  const entries = new Map<string, string>();
  checkLmdb(path, 0).read((key, value) => entries.set(hex(key), hex(value)));
  return entries;
}

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const counter = () => Number.parseInt(read().get(hex(KEY))!.slice(0, 2), 16);

/** Lets `change` edit the file, and passes it the two headers, newest first, and the third. */
function edit(change: (headers: Buffer[], bytes: Buffer) => void): void {
  const bytes = readFileSync(path);
  const page = bytes.readUInt32LE(48);
  const at = (offset: number) => bytes.subarray(offset + 24, offset + 168);
  const both = [at(0), at(page)].sort((a, b) => b.readUInt32LE(128) - a.readUInt32LE(128));
  change([...both, at(page / 2)], bytes);
  writeFileSync(path, bytes);
}

const setBoot = (header: Buffer, boot: bigint) => header.writeBigUInt64LE(boot, 136);

it("reads every entry of a file that has grown and shrunk", async () => {
  const random = new Random(`${SEED}`);
  const model = new Map<string, string>();
  const transactions = Array.from({ length: 8 }, () =>
    Array.from({ length: 500 }, () => {
      const key = Uint8Array.of(1 + random.below(8), random.below(256));
      if (random.chance(0.3)) {
        model.delete(hex(key));
        return { key };
      }
      const bytes = random.below(random.chance(0.05) ? 20_000 : 600);
      const value = new Uint8Array(bytes).fill(random.below(256));
      model.set(hex(key), hex(value));
      return { key, value };
    }),
  );
  await writeLmdb(folder, transactions);
  expect([...read()]).toEqual([...model].sort(([one], [other]) => (one < other ? -1 : 1)));
});

it.each([[[4]], [[4, 5, 6]]])("reads what Windows wrote within one boot: %j", async (counts) => {
  await write("here", 1, 2, 3);
  await write("Windows", ...counts);
  edit((headers) => {
    for (const header of headers.slice(0, Math.min(counts.length, 2))) setBoot(header, 0n);
  });
  expect(counter()).toBe(counts.at(-1));
});

/** Writes twice, and restores the header of the last synced transaction. Returns the earlier file. */
async function writeWithoutSync(): Promise<Buffer> {
  await write("here", 1, 2, 3);
  const before = readFileSync(path);
  await write("here", 4, 5);
  edit((_, bytes) => {
    const page = bytes.readUInt32LE(48);
    before.copy(bytes, page / 2, page / 2, page);
  });
  return before;
}

it("reads the unsynced transactions of a killed process", async () => {
  await writeWithoutSync();
  expect(counter()).toBe(5);
});

it("reads the last synced state after a power failure, which has left only the newer headers", async () => {
  const before = await writeWithoutSync();
  edit((headers, bytes) => {
    const page = bytes.readUInt32LE(48);
    before.copy(bytes.fill(0, 2 * page), 2 * page, 2 * page);
    for (const header of headers) setBoot(header, 1n);
  });
  expect(counter()).toBe(3);
});
