// An embedded node lets the application's event loop run while it loads its data directory.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { EntryTaker } from "../../../src/store/disk/entry-taker.ts";
import { strictFiles } from "../../../src/strict/disk/records.ts";

const KEYS = 40;
const VALUE = "v".repeat(50_000);

/** Makes each entry take 20 ms on the node's clock. Returns the bytes loaded in each turn. */
function watchLoading(): readonly number[] {
  const { monotonic } = nodeRuntime;
  const { take, checkLimits } = EntryTaker.prototype;
  const turns: number[] = [];
  let addedMs = 0;
  let isNewTurn = true;
  vi.spyOn(nodeRuntime, "monotonic").mockImplementation(() => monotonic() + addedMs);
  const countEntry = (bytes: number) => {
    turns.push(bytes + (isNewTurn ? 0 : turns.pop()!));
    isNewTurn = false;
    setImmediate(() => (isNewTurn = true));
    addedMs += 20;
  };
  // A strict state is loaded with take(). takeAll() loads files, and checks after each entry.
  const taker = EntryTaker.prototype;
  vi.spyOn(taker, "take").mockImplementation(function (this: EntryTaker, entry) {
    countEntry(entry.length);
    return take.call(this, entry);
  });
  vi.spyOn(taker, "checkLimits").mockImplementation(function (this: EntryTaker, bytes) {
    countEntry(bytes);
    checkLimits.call(this, bytes);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  return turns;
}

test.each([
  ["a standalone node", {}],
  ["a ring member", { cluster: { listen: "127.0.0.1:0", tokens: "0" } }],
  ["strict databases", { strict: "0", rewriteMinBytes: 2 ** 20 }],
])("the data of %s loads over many turns of the event loop", async (_, mode) => {
  const data = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(data, { recursive: true, force: true }));
  const open = async () => {
    const node = await createNode({ listen: false, log: SILENT, data, ...mode });
    onTestFinished(() => node.close());
    await node.ready();
    return node;
  };
  const first = await open();
  for (let key = 0; key < KEYS; key++) await first.set(`${key}`, VALUE);
  if ("strict" in mode) {
    await expect
      .poll(() => strictFiles(readdirSync(data)).map(({ kind }) => kind))
      .toContain("state");
  }
  await first.close();

  const turns = watchLoading();
  const second = await open();
  expect(turns.length).toBeGreaterThan(2);
  expect(Math.max(...turns)).toBeLessThan((KEYS * VALUE.length) / 4);
  expect(await second.execute(["DBSIZE"])).toBe(KEYS);
  expect(await second.get("0", { as: "text" })).toBe(VALUE);
});
