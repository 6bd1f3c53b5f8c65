// How the drawing and the table label a member.

import type { MemberDescription } from "../../cluster/report/view.ts";
import { isSilent } from "../../health/cluster-facts.ts";

export interface ShownState {
  readonly text: string;
  /** The CSS class that sets the colour. */
  readonly tone: "good" | "warning" | "bad";
}

export function stateOf(member: MemberDescription): ShownState {
  const { state, life, refuses, health } = member;
  if (state === "down") return { text: "down", tone: "bad" };
  if (isSilent(member))
    return { text: "not responding", tone: health === "dead" ? "bad" : "warning" };
  if (refuses !== undefined) return { text: "backend error", tone: "bad" };
  if (member.diskFailed) return { text: "disk error", tone: "bad" };
  if (member.outOfMemory) return { text: "out of memory", tone: "bad" };
  if (state !== "up") return { text: state.replace("-", " "), tone: "warning" };
  if (member.slow) return { text: "slow", tone: "warning" };
  return life === null || life === "active"
    ? { text: "up", tone: "good" }
    : { text: life, tone: "warning" };
}

/** Returns the number that connects a member's arc with its row. */
export const numberOf = ({ index }: MemberDescription): number => index + 1;
