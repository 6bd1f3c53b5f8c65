/** Collects coverage from a node: which of the expected situations it has been in. */
import { RING_COUNTER } from "../store/kernel/kernel-ring.ts";
import type { SimNode } from "./cluster.ts";
import type { Sometimes } from "./sometimes.ts";

/** Adds a node's counters to the coverage counts. Call this before the node stops. */
export function countSituations(node: SimNode, sometimes: Sometimes): void {
  const { served } = node;
  if (served?.node.ring === undefined) return;
  const { kernel } = served.node.store;
  for (const [name, what] of Object.entries(SITUATIONS)) {
    sometimes.hit(what, kernel.ringCounter(RING_COUNTER[name as keyof typeof SITUATIONS]));
  }
  const { kept, delivered } = served.node.ring.hints.counts;
  sometimes.hit("a write was kept for a member that could not take it", kept);
  sometimes.hit("a member got the writes that were kept for it", delivered);
  const { antiEntropy } = served.node.ring;
  if (typeof antiEntropy !== "string") {
    const { counters, collectedTombstones } = antiEntropy;
    const repaired = counters.repairedHere + counters.repairedThere;
    sometimes.hit("comparing found what a replica lacked", repaired);
    sometimes.hit("a tombstone went that all replicas held", collectedTombstones);
  }
  if (node.starts > 1 && !node.isFenced)
    sometimes.hit("a node was started again and copied its ranges");
}

/** The kernel counters that indicate rare events, with the name of each situation. */
const SITUATIONS = {
  staleRecords: "a replica refused a record that was older than its own",
  repairsSent: "a replica was repaired",
  spreadRecords: "a record was spread to other racks",
  linkOverflows: "a link came to its bound of unanswered requests",
  refusedAhead: "a stamp was refused that was too far ahead",
  lostRequests: "a request was lost with its link",
  slotsExpired: "a deadline passed",
  quorumsRefused: "a quorum could not be reached and nothing was written",
  slotsRefused: "too many requests waited",
  repliesChanged: "a read found something newer at another replica",
  writesRestamped: "a write was stamped again",
  requestsRetried: "a request was run again by the host",
  droppedValues: "an expired string dropped its value",
  commandsCoordinated: "the kernel coordinated a command",
  commandsLeft: "the kernel left a command to the host",
} as const satisfies { readonly [N in keyof typeof RING_COUNTER]?: string };
