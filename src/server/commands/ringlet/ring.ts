// RINGLET RING: lists each member with its tokens and state.

import { memberName } from "../../../cluster/placement/member.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET, ringOf } from "./family.ts";

export const ring: SessionCommand = subcommand(
  RINGLET,
  {
    name: "ring",
    arity: 2,
    since: "1.0.0",
    summary: "Lists each cluster member with its location, tokens and state.",
  },
  (call) => {
    const { ring: driver } = ringOf(call);
    const { members } = driver.topology;
    call.reply.array(members.length);
    for (const member of members) call.reply.bulk(lineOf(driver, member));
  },
);

/** The maximum number of tokens shown per member. */
const SHOWN_TOKENS = 8;

function lineOf(driver: RingPort, member: Member): string {
  const shown = member.tokenTexts.slice(0, SHOWN_TOKENS).join(",");
  const more = member.tokens.length - SHOWN_TOKENS;
  const tokens = more > 0 ? `${shown} and ${more} more` : shown;
  return `${memberName(member)} tokens ${tokens}: ${stateOf(driver, member)}`;
}

/** Describes a member's state as this node sees it. */
export function stateOf(driver: RingPort, member: Member): string {
  const self = member === driver.topology.self ? "this node, " : "";
  if (driver.dnode(member) === "up") return "up, a Dynomite node: catch-up: off";
  if (!driver.isUp(member)) return "down";
  const says = driver.troubleOf?.(member);
  if (says !== undefined) return `${self}up, its backend refuses commands: ${says}`;
  return `${self}${driver.isReadable(member) ? "up" : "up, catching up"}`;
}
