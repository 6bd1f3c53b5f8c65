import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { fileURLToPath } from "node:url";
import { expect, it, vi } from "vitest";
import { syncName } from "../../../../src/runtime/node/files/sync-name.ts";

function syncFailingWith(code) {
  const spy = vi.spyOn(fs, "fsyncSync").mockImplementation(() => {
    throw Object.assign(new Error(code), { code });
  });
  syncBuiltinESMExports();
  try {
    syncName(fileURLToPath(import.meta.url));
  } finally {
    spy.mockRestore();
    syncBuiltinESMExports();
  }
}

it("reports a failed disk, and tolerates a system that cannot sync directories", () => {
  expect(() => syncFailingWith("EIO")).toThrow("EIO");
  expect(() => syncFailingWith("EINVAL")).not.toThrow();
});
