// The faults of the product that the test finds, and that are not fixed yet. A round that shows only
// these is reported as a known failure, and does not fail the run.
import type { Violation } from "./checker/violation.ts";
import type { Plan } from "./plan.ts";

export interface KnownFailure {
  readonly description: string;
  explains(violation: Violation, plan: Plan): boolean;
}

export const KNOWN_FAILURES: readonly KnownFailure[] = [];
