// A health monitor whose facts and clock a test sets.
import type { HealthFacts } from "../../../src/health/facts.ts";
import { HealthMonitor } from "../../../src/health/monitor.ts";

const SOUND = {
  levels: { read: "DC_QUORUM", write: "DC_QUORUM" },
  reach: () => undefined,
  lacksEveryQuorum: () => false,
};

/** The node is sound, apart from the facts that `faults` returns. */
export function monitorWith(faults: () => object = () => ({}), clock = { monotonic: () => 0 }) {
  return new HealthMonitor(() => ({ ...SOUND, ...faults() }) as unknown as HealthFacts, clock);
}
