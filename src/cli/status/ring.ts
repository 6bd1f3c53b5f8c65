// Formats the output of `ringlet ring`.

import { percent } from "../../base/quantity-texts.ts";
import type {
  AutopilotDescription,
  MemberDescription,
  RingDescription,
} from "../../cluster/report/view.ts";
import { type Paint, PLAIN } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { wrap } from "../output/wrap.ts";
import { count, nameOf, painted } from "./member-cells.ts";
import { autopilotNote } from "./notes.ts";
import { ownersTable } from "./status.ts";

/**
 * Returns the ownership table. Each rack holds one copy of all data, so its shares add up to 100%.
 */
export function ringText(ring: RingDescription, paint: Paint = PLAIN): string {
  if (ring.autopilot !== undefined) return ownersText(ring, ring.autopilot, paint);
  const tag = ring.hashTag === "" ? "" : `, hash tag ${ring.hashTag}`;
  const racks = new Set(ring.members.map(({ datacenter, rack }) => `${datacenter} ${rack}`));
  const head = `${ring.cluster}: ${count(ring.members.length, "member")} in ${count(racks.size, "rack")}, ${ring.distribution}, hash ${ring.hash}${tag}\n`;
  const rows = ring.members.map((member) => [
    member.datacenter,
    member.rack,
    nameOf(member, ring),
    tokensOf(member),
    percent(member.share),
    member.state,
  ]);
  const columns = ["DATACENTER", "RACK", "MEMBER", "TOKENS", "SHARE", "STATE"];
  return `${wrap(head)}\n${textTable(columns, rows, painted(paint))}`;
}

function ownersText(ring: RingDescription, autopilot: AutopilotDescription, paint: Paint): string {
  const head = `${ring.cluster}: every owner stores all keys\n`;
  return `${wrap(head)}\n${ownersTable(ring, Date.now(), paint)}\n${wrap(autopilotNote(autopilot))}\n`;
}

/** Lists a member's first two tokens and counts the rest. */
function tokensOf({ tokens }: MemberDescription): string {
  const few = tokens.slice(0, 2).join(",");
  return tokens.length <= 2 ? few : `${few} and ${tokens.length - 2} more`;
}
