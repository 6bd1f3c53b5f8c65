/** Changes how simulated members treat wrong clocks, for rule tests and negative controls. */
import type { Ring } from "../ring/ring.ts";

/** Stops a member from following the time of the majority. */
export function keepOwnClock({ clock }: Ring): void {
  clock.correctBy = () => {};
}

/** The default of the setting maxStampAheadMs. */
const MAX_SKEW_MS = 10_000;

/** Makes a member doubt its clock if most others disagree, without counting itself. */
export function loseClockTies(ring: Ring): void {
  Object.defineProperty(ring.clock, "isInDoubt", {
    get() {
      const far = ring.peers.filter(
        ({ session }) => Math.abs(session?.clockOffsetMs ?? 0) > MAX_SKEW_MS,
      );
      return far.length > ring.peers.length / 2;
    },
  });
}
