// The coverage targets of the simulator.
import { ROLES } from "./workload/typed-keys.ts";

/**
 * Situations that must occur at least occasionally across many seeds. Otherwise passing runs prove
 * little.
 */
export const EXPECTED_SITUATIONS: readonly string[] = [
  "a link was cut with frames in flight",
  "a client was cut with requests pending",
  "cut during a DC_QUORUM write",
  "partition during a DC_QUORUM write",
  "partition during a DC_SAFE_QUORUM read",
  "partition during a DC_EACH_SAFE_QUORUM write",
  "stall during a DC_QUORUM write",
  "pause during a DC_QUORUM write",
  "crash during a DC_QUORUM write",
  "clock-jump during a DC_QUORUM write",
  "members were linked over WebSockets",
  "a node was started again and copied its ranges",
  "a node ended just before a change of its disk",
  "a replica refused a record that was older than its own",
  "a replica was repaired",
  "comparing found what a replica lacked",
  "a record was spread to other racks",
  "a link came to its bound of unanswered requests",
  "a request was lost with its link",
  "a deadline passed",
  "a quorum could not be reached and nothing was written",
  "a read found something newer at another replica",
  "a write was stamped again",
  "a write was kept for a member that could not take it",
  "a member got the writes that were kept for it",
  "everything was flushed",
  "a member joined",
  "a member left",
  "a dead member was taken out",
  "a member was replaced",
  "a request was run again by the host",
  "the kernel coordinated a command",
  "the kernel left a command to the host",
];

/** Returns the name of the situation in which the merge rule of a role is needed. */
export const conflictOf = (role: string): string =>
  `both sides of a partition used a key of the role "${role}"`;

export const INDIRECT_SITUATIONS = {
  script: "a script had an unknown outcome",
  blocking: "a blocking command had an unknown outcome",
  watch: "a transaction after WATCH aborted",
} as const;

export const FILTER_SITUATIONS = {
  created: "both sides of a partition created the same Bloom filter",
  grown: "both sides of a partition made the same Bloom filter grow",
} as const;

/** The situations that runs of the workload on all types must reach. */
export const TYPED_SITUATIONS: readonly string[] = [
  ...Object.keys(ROLES).map(conflictOf),
  ...Object.values(INDIRECT_SITUATIONS),
  ...Object.values(FILTER_SITUATIONS),
  "an executor crashed",
  "a node was started again and copied its ranges",
  "a node ended just before a change of its disk",
  "a record was spread to other racks",
  "a member got the writes that were kept for it",
  "comparing found what a replica lacked",
  "a tombstone went that all replicas held",
  "a member joined",
  "a member left",
  "a dead member was taken out",
  "a member was replaced",
  "fault: clock-jump",
];
