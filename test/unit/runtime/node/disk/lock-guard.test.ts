// Tests the guard of a data directory's lock, with a fake lock and a fake directory.
import { expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../../../../src/base/logger.ts";
import { LockGuard } from "../../../../../src/runtime/node/disk/lock-guard.ts";

it("a node that regains its lock notices that another node has written in the meantime", () => {
  const state = { isHeld: false, hasForeignWrites: false };
  const lock = { isHeld: () => state.isHeld, hasRival: () => false, release: async () => {} };
  const directory = {
    place: "",
    isReplaced: () => false,
    hasForeignWrites: () => state.hasForeignWrites,
  };
  const guard = new LockGuard(lock as never, directory, SILENT);
  onTestFinished(() => guard.release());
  expect(guard.check()).toBe(false);
  state.isHeld = true;
  state.hasForeignWrites = true;
  expect(guard.check()).toBe(true);
});
