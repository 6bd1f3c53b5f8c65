/** A negative control for the tests of ordered writes. */
import { RING_FORMAT } from "../../src/base/ring-format.ts";
import type { RunKernelExports } from "../../src/ring/commands/batches/run-kernel.ts";
import type { NodeSabotage } from "../../src/sim/cluster-facts.ts";

/** Lets the client's member run writes at a quorum, so that they bypass the executor. */
export const UNORDERED_WRITES: NodeSabotage = {
  kernel: (kernel) => ({
    ...kernel,
    allowRunCommands: () => (kernel as unknown as RunKernelExports).allowRunCommands(false),
    setRingFormat: (format) => kernel.setRingFormat(Math.min(format, RING_FORMAT.jsonAndSearch)),
  }),
  store: (store) => void Object.defineProperty(store, "ordersWrites", { value: false }),
};
