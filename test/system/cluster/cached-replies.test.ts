/** Tests that a member frees cached replies by itself. The unit tests cover the expiry times. */
import { expect, it, onTestFinished, vi } from "vitest";
import { RememberedWrites } from "../../../src/ring/commands/requests/remembered-writes.ts";
import { WriteSeriesTable } from "../../../src/server/write-series.ts";
import { places } from "../helpers/cluster-harness.ts";
import { InProcessRing } from "./in-process-ring.ts";

it("an idle member expires the replies to forwarded and numbered writes", async () => {
  const ring = await InProcessRing.start(places(2), () => ({}));
  onTestFinished(() => ring.close());
  for (const expiry of [
    vi.spyOn(RememberedWrites.prototype, "expire"),
    vi.spyOn(WriteSeriesTable.prototype, "forgetUnused"),
  ]) {
    onTestFinished(() => expiry.mockRestore());
    await expect.poll(() => expiry.mock.calls.length).toBeGreaterThan(0);
  }
});
