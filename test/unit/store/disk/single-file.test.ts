/** Tests how often a table in a single file is written, because Durable Objects bill each write. */
import { expect, test } from "vitest";
import { SingleFile } from "../../../../src/store/disk/single-file.ts";
import { PersistedStore } from "./persisted.ts";

test("a write that makes a snapshot due is stored once if a timer runs before its turn ends", async () => {
  const writes: string[] = [];
  const recorder = {
    hasSingleFile: false,
    appendToSingleFile: () => void writes.push("append"),
    replaceSingleFile: () => void writes.push("snapshot"),
    replace: () => {},
  };
  const { table, harness, runtime } = new PersistedStore({
    minChangedBytes: 1000,
    singleFile: (parts, restored, member) =>
      new SingleFile({ ...parts, disk: { ...parts.disk, ...recorder } }, restored, member),
  });
  await table.begin();
  writes.length = 0;
  const timerMs = 1000;
  runtime.endOfTurn = (task) => void runtime.after(timerMs + 1, task);
  for (const bytes of [10, 2000]) {
    harness.run("set", "key", "x".repeat(bytes));
    table.whenSettled(() => {});
    await runtime.advance(timerMs + 1);
  }
  expect(writes).toEqual(["append", "snapshot"]);
});
