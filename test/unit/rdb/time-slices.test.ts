// Each step of an import pauses according to the clock, however few bytes it has handled.
import { afterEach, expect, it, vi } from "vitest";
import { lookThrough } from "../../../src/migration/rdb/look-through.ts";
import { MemoryFile } from "../../../src/migration/rdb/memory-file.ts";
import { RdbWriter } from "../../../src/migration/rdb/rdb-writer.ts";
import { writeKeys } from "../../../src/migration/rdb/write-keys.ts";

const KEYS = 200;
afterEach(() => vi.restoreAllMocks());

/** Returns the most calls of `work` in one turn, if each call takes 1 ms on a fake clock. */
async function longestTurn(task: (work: () => void) => Promise<unknown>): Promise<number> {
  let now = 0;
  let calls = 0;
  let most = 0;
  vi.spyOn(performance, "now").mockImplementation(() => now);
  await task(() => {
    now++;
    if (calls === 0) setImmediate(() => (calls = 0));
    most = Math.max(most, ++calls);
  });
  expect(now).toBeGreaterThanOrEqual(KEYS);
  return most;
}

it("checks and writes small keys in short turns", async () => {
  const file = new MemoryFile("test");
  const writer = new RdbWriter(file);
  const value = { body: Uint8Array.of(0, 1, 49), version: 9 };
  for (let key = 0; key < KEYS; key++) writer.key(0, Buffer.from(`key:${key}`), 0n, value);
  writer.finish();
  const check = (count: () => void) => lookThrough(file.input(), 0, { count, note() {} });
  expect(await longestTurn(check)).toBeLessThan(20);

  const contents = await check(() => {});
  const write = (work: () => void) => {
    const send = (_, answer) => {
      work();
      answer({ type: "null" });
    };
    const node = { client: { send }, progress: { count() {} }, outages: { end() {} } };
    return writeKeys({ file, contents, now: 0 }, node);
  };
  expect(await longestTurn(write)).toBeLessThan(20);
});
