import { expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { TrapGuard } from "../../../src/store/kernel/trap-guard.ts";

it("runs every shutdown step, and rejects with the first error that is not a trap", async () => {
  const guard = new TrapGuard(SILENT);
  const first = new Error("first");
  let hasRunLast = false;
  const closing = guard.despiteTraps([
    () => Promise.reject(new WebAssembly.RuntimeError("unreachable")),
    () => Promise.reject(first),
    () => Promise.reject(new Error("second")),
    () => {
      hasRunLast = true;
    },
  ]);
  await expect(closing).rejects.toBe(first);
  expect([hasRunLast, guard.failure?.code]).toEqual([true, "KERNEL_TRAP"]);
});
