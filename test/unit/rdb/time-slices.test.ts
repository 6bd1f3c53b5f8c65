// Each step of an import pauses according to the clock, however few bytes it has handled.
import { afterEach, expect, it, vi } from "vitest";
import { lookThrough } from "../../../src/backup/rdb/look-through.ts";
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { writeKeys } from "../../../src/backup/rdb/write-keys.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";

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

it.each([
  // A sorted set with a score in text, which the host reads.
  ["small keys", Uint8Array.of(TYPE.zsetText, 1, 1, 97, 1, 49)],
  // Each of these strings fills a run of rdb.wasm.
  [
    "runs of keys",
    new RdbOutput()
      .u8(TYPE.string)
      .string(new Uint8Array(2 ** 17))
      .done(),
  ],
])("checks and writes %s in short turns", async (_, body) => {
  const file = new MemoryFile("test");
  const writer = new RdbWriter(file, loadRdbModule());
  const value = { body, version: 9 };
  for (let key = 0; key < KEYS; key++) writer.key(0, Buffer.from(`key:${key}`), 0n, value);
  writer.finish();
  const source = { file, now: 0, module: loadRdbModule() };
  const check = (count: () => void) => lookThrough(source, { count, note() {} });
  expect(await longestTurn(check)).toBeLessThan(20);

  const checked = await check(() => {});
  const write = (work: () => void) => {
    const send = (_, answer) => {
      work();
      answer({ type: "null" });
    };
    const client = { send, sendWritten: (bytes, { answered }) => send(bytes, answered) };
    const node = { client, progress: { count() {} }, outages: { end() {} }, setting: () => "" };
    return writeKeys(checked, node);
  };
  expect(await longestTurn(write)).toBeLessThan(20);
});
