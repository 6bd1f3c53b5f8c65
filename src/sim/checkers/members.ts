/**
 * Checks that in a healed cluster all members have the same member records, and that no member is
 * considered dead.
 */
import type { Problem } from "./problem.ts";

const CHECKER = "members";

/** One node's view of the membership. */
export interface MembersView {
  readonly node: string;
  /** A hash of all the node's member records. Nodes with equal records have equal hashes. */
  readonly hash: bigint;
  /** The state of each of the other members. */
  readonly others: readonly {
    readonly name: string;
    readonly life: string | undefined;
    readonly health: string | undefined;
  }[];
}

export function checkMembers(views: readonly MembersView[]): Problem[] {
  const problems: string[] = [];
  if (new Set(views.map(({ hash }) => hash)).size > 1) {
    const hashes = views.map(({ node, hash }) => `${node} ${hash.toString(16)}`);
    problems.push(`members hold different records: ${hashes.join(", ")}`);
  }
  for (const { node, others } of views) {
    for (const { name, life, health } of others) {
      if (life === "active" && health === "alive") continue;
      problems.push(`${node} considers ${name} ${health ?? "unknown"}, ${life ?? "unheard of"}`);
    }
  }
  return problems.map((text) => ({ checker: CHECKER, text, operations: [] }));
}
