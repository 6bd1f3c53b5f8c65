/** Tests the estimate of the next snapshot's size when the data changes during a snapshot. */
import { expect, it } from "vitest";
import { SnapshotSize } from "../../../../src/store/disk/snapshot-space.ts";

it.each([
  ["keys that it had already written were deleted", 2000, 1000, 500],
  ["keys that it had not reached yet were deleted", 1000, 1000, 500],
  ["keys were added that it does not contain", 2000, 1000, 1500],
])("keeps its ratio to the memory if %s", (_, bytes, usedAtStart, usedAtEnd) => {
  const size = new SnapshotSize();
  size.written(2000, 1000, 1000);
  size.written(bytes, usedAtStart, usedAtEnd);
  expect(size.estimate(usedAtEnd)).toBe(2 * usedAtEnd);
});

it("takes a new ratio that the change of the data cannot explain", () => {
  const size = new SnapshotSize();
  size.written(1000, 1000, 1000);
  size.written(3000, 1000, 900);
  expect(size.estimate(900)).toBe(2700);
});
