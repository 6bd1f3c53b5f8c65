/** Checks a history of ACL changes. Each user is created once, and deleted only after that succeeded. */
import type { Problem } from "../../../src/sim/checkers/problem.ts";

export interface UserChange {
  readonly kind: "create" | "delete";
  readonly user: string;
  outcome: "done" | "refused" | "unknown";
  /** The time of the reply, in ms. */
  endMs: number;
}

/** A member's reply to ACL USERS. */
export interface UserListing {
  readonly host: string;
  /** The time at which the member's process started, in ms. */
  readonly startedMs: number;
  readonly users: readonly string[];
}

/** `final` has a listing of each member after all faults have ended. */
export function checkUsers(
  changes: readonly UserChange[],
  listings: readonly UserListing[],
  final: readonly UserListing[],
): Problem[] {
  const problems: Problem[] = [];
  const report = (text: string) => problems.push({ checker: "users", text, operations: [] });
  if (new Set(final.map(({ users }) => String(users))).size > 1) {
    report(`the members differ: ${final.map(({ host, users }) => `${host} ${users}`).join("; ")}`);
  }
  for (const { kind, user, outcome, endMs } of changes) {
    const has = ({ users }: UserListing) => users.includes(user);
    if (kind === "delete" && outcome === "done") {
      const later = listings.filter(({ startedMs }) => startedMs > endMs);
      const wrong = [...later, ...final].find(has);
      if (wrong !== undefined) report(`${wrong.host} has ${user}, whose deletion was acknowledged`);
    } else if (kind === "create" && outcome === "refused") {
      if ([...listings, ...final].some(has)) report(`${user} exists, but its creation was refused`);
    } else if (kind === "create" && outcome === "done") {
      const mayBeDeleted = changes.some(
        (other) => other.kind === "delete" && other.user === user && other.outcome !== "refused",
      );
      if (!mayBeDeleted && !final.every(has)) report(`the acknowledged user ${user} was lost`);
    }
  }
  return problems;
}
