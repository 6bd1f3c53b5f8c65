// Describes slow writes, their causes and their remedies, and the members that refuse connections.

import { type Bottleneck, causesAmong, type WriteFindings } from "../../base/bottlenecks.ts";
import type { MemberDescription, RingDescription } from "./view.ts";
import {
  blockerClauses,
  blockerNotes,
  blockersAmong,
  standaloneBlockers,
} from "./write-blockers.ts";

/** The predicate for one member and for several, and the advice. */
const TEXTS: Record<Bottleneck, readonly [one: string, several: string, remedy: string]> = {
  disk: [
    "has a slow disk",
    "have slow disks",
    "The disk is slow: check the volume's limits on IOPS and throughput, and other programs that use it.",
  ],
  memory: [
    "is short of memory",
    "are short of memory",
    "The process is swapping, or its JavaScript heap is full: add memory, or lower maxmemory.",
  ],
  processor: [
    "is short of processor time",
    "are short of processor time",
    "The processor is the limit: check CPU quotas and the load, and look for long commands with SLOWLOG GET.",
  ],
  network: [
    "has a slow network",
    "have a slow network",
    "Other members answer late: check the latency, packet loss and bandwidth of the network.",
  ],
};

const NO_CAUSE =
  "No slow disk, processor or network was found: check that all members are up, and see SLOWLOG GET.";

const REACHED = "reached maxclients, so new connections are refused";
export const AT_MAXCLIENTS = `has ${REACHED}`;

export const remediesFor = (causes: readonly Bottleneck[]): string =>
  causes.map((cause) => TEXTS[cause][2]).join(" ") || NO_CAUSE;

/** The last report of a member that is down says nothing about the present. */
const reporting = ({ members }: RingDescription) => members.filter(({ state }) => state !== "down");

/** More members are counted instead of being named. */
const MAX_NAMED = 2;

function namesOf(some: readonly MemberDescription[], ring: RingDescription): string {
  const [{ length }, nouns] = [ring.members, ring.autopilot ? "owners" : "members"];
  if (some.length > MAX_NAMED) {
    return `${some.length === length ? "all" : `${some.length} of`} ${length} ${nouns}`;
  }
  return some.map(({ address, clientAddress }) => clientAddress ?? address).join(" and ");
}

const effectOf = (nodes: readonly WriteFindings[]): string =>
  nodes.some(({ slowWrites }) => slowWrites === "timing-out") ? "time out" : "take seconds";

const because = (clauses: readonly string[]): string =>
  clauses.length === 0 ? "" : `, because ${clauses.join(" and ")}`;

function causeClauses(ring: RingDescription, only?: Bottleneck): string[] {
  return causesAmong(reporting(ring))
    .filter(({ bottleneck }) => bottleneck === (only ?? bottleneck))
    .map(
      ({ bottleneck, nodes }) =>
        `${namesOf(nodes, ring)} ${TEXTS[bottleneck][nodes.length === 1 ? 0 : 1]}`,
    );
}

const blockersOf = (ring: RingDescription) =>
  blockersAmong(reporting(ring), (some) => namesOf(some, ring));

/** A long script explains the slow writes of its members, and their use of the processor. */
const withSlowWrites = (ring: RingDescription) =>
  reporting(ring).filter(({ slowWrites, blockedBy }) => slowWrites && !blockedBy?.script);

/** Returns the clauses about what clients get: blocked or slow writes, and refused connections. */
export function clientProblems(ring: RingDescription): string[] {
  const slow = withSlowWrites(ring);
  const full = reporting(ring).filter(({ atMaxClients }) => atMaxClients);
  return [
    ...blockerClauses(blockersOf(ring)),
    slow.length > 0 &&
      `writes ${effectOf(slow)} at ${namesOf(slow, ring)}${because(causeClauses(ring))}`,
    full.length > 0 && `${namesOf(full, ring)} ${full.length === 1 ? "has" : "have"} ${REACHED}`,
  ].filter((clause) => clause !== false);
}

/** Returns the advice on scripts, pauses and bottlenecks, or "". */
export function bottleneckNote(ring: RingDescription, isUnavailable: boolean): string {
  const notes = blockerNotes(blockersOf(ring), isUnavailable);
  return [...notes, resourceNote(ring, isUnavailable)].join(" ").trim();
}

/**
 * Returns the advice on bottlenecks, or "". While writes are fast, only a slow disk is worth a note.
 * An outage may be caused by any bottleneck, and its verdict names none.
 */
function resourceNote(ring: RingDescription, isUnavailable: boolean): string {
  const causes = causesAmong(reporting(ring)).map(({ bottleneck }) => bottleneck);
  const isSlow = withSlowWrites(ring).length > 0;
  // A broken or slow link is a cause too, and has its own advice.
  if (causes.length === 0 && ring.badLinks !== undefined) return "";
  if (isSlow && !isUnavailable) return remediesFor(causes);
  const clauses = causeClauses(ring, isUnavailable ? undefined : "disk");
  if (clauses.length === 0) return "";
  return `Note: ${clauses.join(", and ")}. ${remediesFor(isUnavailable ? causes : ["disk"])}`;
}

type Info = ReadonlyMap<string, string>;

function causesIn(info: Info): Bottleneck[] {
  const bottlenecks = info.get("bottlenecks")?.split(",") as Bottleneck[] | undefined;
  return causesAmong([{ bottlenecks }]).map(({ bottleneck }) => bottleneck);
}

const slowWritesIn = (info: Info) =>
  (info.get("busy_script") ?? "none") === "none"
    ? (["slow", "timing-out"] as const).find((kind) => kind === info.get("slow_writes"))
    : undefined;

/** Like clientProblems(), for the standalone `node` with these fields of INFO. */
export function standaloneClientProblem(node: string, info: Info): string | undefined {
  const slowWrites = slowWritesIn(info);
  const causes = causesIn(info).map((cause) => `it ${TEXTS[cause][0]}`);
  const clauses = [
    ...blockerClauses(standaloneBlockers(node, info)),
    slowWrites && `writes ${effectOf([{ slowWrites }])} at ${node}${because(causes)}`,
    info.get("maxclients_reached") === "1" && `${node} ${AT_MAXCLIENTS}`,
  ];
  return clauses.filter(Boolean).join(", and ") || undefined;
}

/** Like bottleneckNote(), for a standalone node. */
export function standaloneBottleneckNote(info: Info): string {
  const causes = causesIn(info);
  const notes = blockerNotes(standaloneBlockers("the node", info));
  if (slowWritesIn(info) !== undefined) notes.push(remediesFor(causes));
  else if (causes.includes("disk")) notes.push(remediesFor(["disk"]));
  return notes.join(" ");
}
