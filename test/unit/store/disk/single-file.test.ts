/** Tests how often a table in a single file is written, because Durable Objects bill each write. */
import { expect, test } from "vitest";
import { SingleFile } from "../../../../src/store/disk/single-file.ts";
import { PersistedStore } from "./persisted.ts";

test("a write that makes a snapshot due is stored once if a timer runs before its turn ends", async () => {
  const writes: string[] = [];
  const recorder = {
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

test("a member's resume point is stored rarely if it advances, and otherwise at once", async () => {
  const stored: string[] = [];
  const recorder = {
    appendToSingleFile(entry: Uint8Array) {
      const since = /"since":"(\d+)"/.exec(Buffer.from(entry).toString("latin1"))?.[1];
      if (since !== undefined) stored.push(since);
    },
    replaceSingleFile: () => {},
    replace: () => {},
  };
  const { table, harness } = new PersistedStore({
    minChangedBytes: 1_000_000,
    singleFile: (parts, restored, member) =>
      new SingleFile({ ...parts, disk: { ...parts.disk, ...recorder } }, restored, member),
  });
  await table.begin();
  const write = (since: number, { epoch = "first", bytes = 1 } = {}) => {
    harness.run("set", "key", "x".repeat(bytes));
    table.flush();
    table.note({ epoch, since: String(since), ranges: "all" });
    table.flush();
  };
  for (let since = 100; since < 140; since++) write(since);
  expect(stored.splice(0)).toEqual(["100", "115", "130"]);
  write(99);
  write(200, { bytes: 300_000 });
  write(201, { epoch: "second" });
  expect(stored).toEqual(["99", "200", "201"]);
});
