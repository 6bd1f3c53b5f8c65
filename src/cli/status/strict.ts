// Formats the section of `ringlet status` about strict databases.

import { age } from "../../base/ages.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import type { DescribedGroup, DescribedGroupMember } from "../../group/status/described-group.ts";
import { clientAddressOf } from "../../health/cluster-facts.ts";
import { type Paint, PLAIN } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { wrap } from "../output/wrap.ts";
import { absenceOf } from "./member-cells.ts";
import { bytesText, roleOf } from "./notes.ts";

/** Returns the section, or "" if there are no strict databases. `now` is in ms since the epoch. */
export function strictText(
  group: DescribedGroup | undefined,
  now: number,
  paint: Paint = PLAIN,
  shard?: number,
  ring?: RingDescription,
): string {
  if (group === undefined) return "";
  const rows = group.members.map((member) => {
    const absence = absenceOf(ring?.members.find(({ address }) => address === member.address));
    const { lacks, lagSeconds } = knownLag(member, absence !== undefined);
    return [
      nameOf(member, group, ring),
      absence ?? roleOf(member, group),
      lacks === null ? "-" : String(lacks),
      lagSeconds === null ? "-" : age(lagSeconds * 1000),
    ];
  });
  const title = shard === undefined ? "STRICT DATABASES" : `SHARD ${shard}`;
  const table = textTable([title, "ROLE", "LAG", "FOR"], rows, {
    paint,
    paintCell: (head, cell) => (head === "ROLE" && cell === "leader" ? paint("green", cell) : cell),
  });
  return `\n${table}${problemsText(group, paint)}${lossText(group)}\n${wrap(summaryOf(group, now))}\n${versionText(group, ring)}`;
}

/** Returns the warnings of the section: an outage, lost data, and what delays an upgrade. */
export function strictWarningsText(ring: RingDescription, paint: Paint): string {
  const group = ring.strict;
  if (group === undefined) return "";
  const isOut = group.leader === null || group.waits !== "";
  const text = (isOut ? problemsText(group, paint) : "") + lossText(group);
  return group.logVersion?.blockers.length ? `${text}\n${versionText(group, ring)}` : text;
}

function lossText({ restartedEmptyAt }: DescribedGroup): string {
  if (restartedEmptyAt === undefined) return "";
  const at = new Date(restartedEmptyAt).toISOString();
  return `\n${wrap(`The strict databases restarted empty at ${at}, because no member had their Raft log. The earlier data is lost.`)}\n`;
}

/**
 * Returns a member's lag. The leader remembers what an absent member last acknowledged, so that
 * member seems to be current until the next write. Such a lag of 0 is returned as unknown.
 */
export function knownLag(
  { lacks, lagSeconds }: DescribedGroupMember,
  isAbsent: boolean,
): Pick<DescribedGroupMember, "lacks" | "lagSeconds"> {
  return isAbsent
    ? { lacks: lacks || null, lagSeconds: lagSeconds || null }
    : { lacks, lagSeconds };
}

/** Shows the log version, and the members that prevent the switch to the newest one. */
function versionText(group: DescribedGroup, ring: RingDescription | undefined): string {
  if (group.logVersion === undefined) return "";
  const { current, latest, blockers } = group.logVersion;
  if (blockers.length === 0) return `Log version ${current}.\n`;
  const reasons = blockers.map(({ place, reason }) => {
    const member = group.members.find((one) => one.place === place);
    return `${member === undefined ? place : nameOf(member, group, ring)}: ${reason}`;
  });
  return `${wrap(`Log version ${current}. The permanent switch to version ${latest} waits for ${reasons.join(", ")}.`)}\n`;
}

function problemsText(group: DescribedGroup, paint: Paint): string {
  const { leader, voters, votersPresent, votersNeeded, waits } = group;
  const isOut = leader === null || waits !== "";
  if (!isOut && votersPresent > votersNeeded) return "";
  const there = `${votersPresent} of ${voters} voters are connected, and ${votersNeeded} are needed.`;
  if (isOut) {
    const what = "Strict databases are unavailable on this member.";
    const text = wrap(
      `${what} ${waits === "" ? `There is no known leader. ${there}` : `${capital(withoutPlaces(waits, group))}.`}`,
    );
    return `\n${text.replace(what, paint("red", what))}\n`;
  }
  return voters === 1
    ? ""
    : `\n${wrap(`${there} If one more voter fails, strict databases become unavailable.`)}\n`;
}

/** Shortens names such as "dc1/rack2/0 (10.0.0.2:8102)" to the address, as in the tables. */
const withoutPlaces = (text: string, { members }: DescribedGroup): string =>
  text.replace(/(\S+) \((\S+:\d+)\)/g, (whole, name: string, address: string) =>
    members.some(({ place }) => place === name) ? address : whole,
  );

function summaryOf(group: DescribedGroup, now: number): string {
  const { databases, logEntries, logBytes, snapshotAt, staleMs } = group;
  const which =
    databases === "all" ? "All databases are strict" : `Databases ${databases} are strict`;
  const snapshot = snapshotAt === null ? "" : `, compacted ${age(now - snapshotAt)} ago`;
  const stale =
    staleMs === null
      ? "The staleness of READONLY reads is unknown"
      : staleMs === 0
        ? "Reads are up to date"
        : `READONLY reads are up to ${staleText(staleMs)} old`;
  return `${which}. This member's Raft log has ${logEntries} entries (${bytesText(logBytes)})${snapshot}. ${stale}.`;
}

const capital = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

const staleText = (ms: number): string => (ms < 2000 ? `${Math.ceil(ms)} ms` : age(ms));

function nameOf(
  { place, address }: DescribedGroupMember,
  { self }: DescribedGroup,
  ring: RingDescription | undefined,
): string {
  const shown = address !== null && ring !== undefined ? clientAddressOf(ring, address) : address;
  return `${shown ?? place}${place === self ? " (this)" : ""}`;
}
