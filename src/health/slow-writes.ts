// Describes slow writes, their causes and their remedies, and the members that refuse connections.

import {
  type Bottleneck,
  causesAmong,
  pauseRemedy,
  scriptRemedy,
  untilText,
} from "../base/bottlenecks.ts";
import { type ClusterFacts, type MemberFacts, nameOf, nounOf, reporting } from "./cluster-facts.ts";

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

/** More members are counted instead of being named. */
const MAX_NAMED = 2;

function namesOf(some: readonly MemberFacts[], ring: ClusterFacts): string {
  const { length } = ring.members;
  if (some.length <= MAX_NAMED) return some.map(nameOf).join(" and ");
  return `${some.length === length ? "all" : `${some.length} of`} ${length} ${nounOf(ring)}s`;
}

/** `subject` replaces the names of the members. */
function causeClauses(ring: ClusterFacts, only?: Bottleneck, subject?: string): string[] {
  return causesAmong(reporting(ring))
    .filter(({ bottleneck }) => bottleneck === (only ?? bottleneck))
    .map(
      ({ bottleneck, nodes }) =>
        `${subject ?? namesOf(nodes, ring)} ${TEXTS[bottleneck][nodes.length === 1 ? 0 : 1]}`,
    );
}

/** Returns one entry for each kind of script and pause. A short pause is only worth a note. */
function blockersOf(ring: ClusterFacts) {
  const scripts = (["script", "function"] as const).flatMap((script) => {
    const some = reporting(ring).filter(({ blockedBy }) => blockedBy?.script === script);
    const clause = `a ${script} is running for longer than busy-reply-threshold at ${namesOf(some, ring)}, so other commands get BUSY`;
    return some.length === 0 ? [] : { clause, remedy: scriptRemedy(script), isProblem: true };
  });
  const pauses = (["write", "all"] as const).flatMap((mode) => {
    const some = reporting(ring).filter(({ blockedBy }) => blockedBy?.pause?.mode === mode);
    if (some.length === 0) return [];
    const all = some.map(({ blockedBy }) => blockedBy!.pause!);
    const end = untilText(Math.max(...all.map(({ endsAt }) => endsAt)));
    const clause = `CLIENT PAUSE blocks all ${mode === "write" ? "writes" : "commands"} at ${namesOf(some, ring)} ${end}`;
    return { clause, remedy: pauseRemedy(mode), isProblem: all.some(({ isLong }) => isLong) };
  });
  return [...scripts, ...pauses];
}

/** A long script explains the slow writes of its members, and their use of the processor. */
const withSlowWrites = (ring: ClusterFacts) =>
  reporting(ring).filter(({ slowWrites, blockedBy }) => slowWrites && !blockedBy?.script);

/** Returns the clauses about what clients get: blocked or slow writes, and refused connections. */
export function clientProblems(ring: ClusterFacts) {
  const slow = withSlowWrites(ring);
  const full = reporting(ring).filter(({ atMaxClients }) => atMaxClients);
  const effect = slow.some((one) => one.slowWrites === "timing-out") ? "time out" : "take seconds";
  const causes = causeClauses(ring, undefined, ring.standalone && "it").join(" and ");
  return [
    ...blockersOf(ring).map(({ clause, isProblem }) => isProblem && clause),
    slow.length > 0 &&
      `writes ${effect} at ${namesOf(slow, ring)}${causes && `, because ${causes}`}`,
    full.length > 0 && `${namesOf(full, ring)} ${full.length === 1 ? "has" : "have"} ${REACHED}`,
  ];
}

/** Returns the advice on scripts, pauses and bottlenecks, or "". It repeats the clauses that the verdict omits. */
export function bottleneckNote(ring: ClusterFacts, isUnavailable: boolean): string {
  const notes = blockersOf(ring).map(({ clause, remedy, isProblem }) =>
    isProblem && !isUnavailable ? remedy : `Note: ${clause}. ${remedy}`,
  );
  return [...notes, resourceNote(ring, isUnavailable)].join(" ").trim();
}

/**
 * Returns the advice on bottlenecks, or "". While writes are fast, only a slow disk is worth a note.
 * An outage may be caused by any bottleneck, and its verdict names none.
 */
function resourceNote(ring: ClusterFacts, isUnavailable: boolean): string {
  const causes = causesAmong(reporting(ring)).map(({ bottleneck }) => bottleneck);
  const isSlow = withSlowWrites(ring).length > 0;
  // A broken or slow link is a cause too, and has its own advice.
  if (causes.length === 0 && ring.badLinks !== undefined) return "";
  if (isSlow && !isUnavailable) return remediesFor(causes);
  const clauses = causeClauses(ring, isUnavailable ? undefined : "disk");
  if (clauses.length === 0) return "";
  return `Note: ${clauses.join(", and ")}. ${remediesFor(isUnavailable ? causes : ["disk"])}`;
}
