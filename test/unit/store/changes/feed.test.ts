// Tests that one change feed serves both the disk and subscribers, whatever happens to either.
import { expect, it } from "vitest";
import { latin1 } from "../../../../src/base/latin1.ts";
import { frameHead } from "../../../../src/link/frame.ts";
import { isChange, readChange } from "../../../../src/store/changes/change.ts";
import { newDisk, PersistedStore } from "../disk/persisted.ts";

/** Follows a store; what it is told, in words. */
function follow(kept: PersistedStore): string[] {
  const told: string[] = [];
  kept.harness.store.changes.follow({
    later: (task) => kept.runtime.endOfTurn(task),
    missed: () => told.push("missed"),
    changed: (frames) => {
      for (let at = 0; at < frames.length;) {
        const frame = frames.subarray(at, at + frameHead(frames, at).length);
        at += frame.length;
        if (!isChange(frame)) continue;
        const change = readChange(frame);
        const key = "key" in change ? latin1(change.key) : "";
        told.push(`${change.kind} ${key}`.trim());
      }
    },
  });
  return told;
}

it("the change feed delivers each change once to a subscriber and persists all changes to disk", async () => {
  const disk = newDisk();
  const kept = new PersistedStore({ disk });
  await kept.begin();
  const told = follow(kept);
  const { harness, table } = kept;
  harness.run("set", "one", "1");
  harness.run("hset", "hash", "field", "value");
  expect(table.flush()).toBe(true);
  harness.run("set", "long", "x".repeat(100_000));
  harness.run("set", "two", "2");
  harness.run("del", "one");
  expect(table.flush()).toBe(true);
  harness.run("flushall");
  harness.run("set", "three", "3");
  await kept.runtime.advance(1100);
  expect(told).toEqual([
    ...["set one", "set hash", "set long", "set two", "deleted one"],
    ...[...Array(16).fill("flushed"), "set three"],
  ]);
  const content = kept.content();
  kept.kill();
  expect(new PersistedStore({ disk }).content()).toBe(content);
});
