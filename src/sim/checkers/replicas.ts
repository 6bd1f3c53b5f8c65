/**
 * Checks that all replicas of a key agree on its value, stamp and expiry, or on its tombstone if
 * the key was deleted.
 */
import type { Problem } from "./problem.ts";

const CHECKER = "replicas";
/** Maximum number of differing keys listed in a report. */
const MOST_NAMED = 5;

/** Maps each "database/key" on a replica to a fingerprint of its record, including the stamp. */
export type ReplicaState = ReadonlyMap<string, string>;

export interface ReplicaFacts {
  /** The state of each node. */
  readonly states: ReadonlyMap<string, ReplicaState>;
  /** Returns the nodes that own a key. */
  readonly ownersOf: (key: string) => readonly string[];
}

export function checkReplicas({ states, ownersOf }: ReplicaFacts): Problem[] {
  const keys = new Set([...states.values()].flatMap((state) => [...state.keys()]));
  const differing: string[] = [];
  const misplaced: string[] = [];
  for (const key of [...keys].sort()) {
    const owners = ownersOf(key);
    const held = owners.map((node) => states.get(node)?.get(key) ?? "nothing");
    if (new Set(held).size > 1) {
      differing.push(`${key}: ${owners.map((node, i) => `${node} ${held[i]}`).join(", ")}`);
    }
    for (const [node, state] of states) {
      if (state.has(key) && !owners.includes(node)) misplaced.push(`${key} at ${node}`);
    }
  }
  return [
    ...report("replicas differ in", differing),
    ...report("nodes hold keys that they do not own:", misplaced),
  ];
}

function report(what: string, found: readonly string[]): Problem[] {
  if (found.length === 0) return [];
  const named = found.slice(0, MOST_NAMED).join("; ");
  const text = `${what} ${found.length} keys: ${named}`;
  return [{ checker: CHECKER, text, operations: [] }];
}
