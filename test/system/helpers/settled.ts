// Decides when a cluster has reached the best verdict that its layout allows.
import { LATEST_RING_FORMAT } from "../../../src/base/ring-format.ts";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import { clusterHealth } from "../../../src/health/status.ts";

/**
 * Returns the reason why a member's view has not settled, or undefined once it has: the verdict is
 * then "Healthy", or "At risk" in a layout that survives no failure. A slow member counts as settled,
 * because a busy machine can keep it slow. A ring of which not all members run has nothing to reach.
 */
export function unsettled(ring: RingDescription, running: number): string | undefined {
  const { members, format, tolerance } = ring;
  if (members.length !== running || tolerance === undefined) return undefined;
  const spare = tolerance.availability.members;
  // Dynomite nodes send no health reports.
  const isCurrent = format?.latest === LATEST_RING_FORMAT && format.blockers.length === 0;
  if (spare === null && !isCurrent) return undefined;
  const [verdict, explanation] = clusterHealth(ring);
  const faults = tolerance.faults.filter(({ kind }) => kind !== "slow");
  if (spare !== null && spare >= 0 && faults.length === 0 && verdict !== "Catching up") {
    return undefined;
  }
  const states = members.map(({ address, state, hints }) => ({ address, state, hints }));
  return `${verdict}: ${explanation} ${JSON.stringify({ faults, states })}`;
}
