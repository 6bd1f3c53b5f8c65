// Formats the output of `ringlet status` for the regions of regionalObject().

import { shellWord } from "../../base/shell-word.ts";
import type {
  MemberDescription,
  RegionsDescription,
  RingDescription,
} from "../../cluster/report/view.ts";
import { regionState } from "../../health/clauses.ts";
import { clusterHealth } from "../../health/status.ts";
import type { Paint } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { wrap } from "../output/wrap.ts";
import { healthText } from "./health.ts";
import { painted } from "./member-cells.ts";

const RETAINED =
  "Until all regions have all writes, the memory of deleted keys is not freed, and the regions wake regularly to try again.";

export function regionsText(
  ring: RingDescription,
  regions: RegionsDescription,
  paint: Paint,
): string {
  const rows = ring.members.map((member) => [
    member.index === ring.self ? `${member.datacenter} (this)` : member.datacenter,
    member.datacenter === regions.primary ? "primary" : "replica",
    regionState(member, regions),
    member.rttMs === null ? "-" : `${Math.round(member.rttMs)} ms`,
  ]);
  for (const region of regions.joining) {
    const isMember = ring.members.some(({ datacenter }) => datacenter === region);
    if (!isMember) rows.push([region, "replica", "joining", "-"]);
  }
  const notes = ring.members.flatMap((member) => noteOn(member, regions) ?? []);
  if (notes.length > 0) notes.push(RETAINED);
  return [
    healthText(clusterHealth(ring), paint),
    textTable(["REGION", "ROLE", "STATE", "RTT"], rows, painted(paint)),
    ...notes.map((note) => `${wrap(note)}\n`),
  ].join("\n");
}

function noteOn(member: MemberDescription, regions: RegionsDescription): string | undefined {
  const { datacenter: region, address } = member;
  const isPrimary = region === regions.primary;
  const state = regionState(member, regions);
  if (state === "full") {
    return isPrimary
      ? `${region} rejects writes that do not fit.`
      : `The primary serves the clients of ${region} while that region lacks data.`;
  }
  if (state !== "unreachable") return undefined;
  const note = `${region} catches up when it is reachable again. No region can join or leave until then.`;
  if (isPrimary) return note;
  const [name, copy] = [shellWord(address), shellWord(region)];
  return `${note} To give up its undelivered writes, move it to the option retired, and send the command \`RINGLET MEMBER REMOVE ${name} LOSE-COPY ${copy} LOSE-WRITES ${name}\``;
}
