// Tests the warning of a node whose container has less memory than the node may use.
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { createNode } from "../../../../src/runtime/node/exports.ts";

const MIB = 2 ** 20;

it.each([
  [512 * MIB, {}, true],
  [512 * MIB, { maxMemoryBytes: 500 * MIB }, true],
  [512 * MIB, { maxMemoryBytes: 192 * MIB }, false],
  [512 * MIB, { ceilingBytes: 256 * MIB }, false],
  [0, {}, false],
  [2 ** 64, {}, false],
])("a container of %d bytes and %j cause a warning: %s", async (limit, settings, warns) => {
  const constrained = vi.spyOn(process, "constrainedMemory").mockReturnValue(limit);
  onTestFinished(() => constrained.mockRestore());
  const warn = vi.fn();
  const node = await createNode({ ...settings, listen: false, log: { ...SILENT, warn } });
  await node.close();
  const warning = expect.stringMatching(/memory limit is 512.* about 192mb/);
  expect(warn.mock.calls.map(([message]) => message)).toEqual(warns ? [warning] : []);
});
