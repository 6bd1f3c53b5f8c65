/** Lets simulated members keep their wrong clocks, to test the rules that must hold despite skew. */
import type { Ring } from "../ring/ring.ts";

/** Stops a member from following the time of the majority. */
export function keepOwnClock({ clock }: Ring): void {
  clock.correctBy = () => {};
}
