// Describes the scripts and pauses that block the writes of a node, and how to end them.

import { age } from "../../base/ages.ts";
import type { WriteBlockers } from "../../base/bottlenecks.ts";

type Pause = NonNullable<WriteBlockers["pause"]>;
type Script = NonNullable<WriteBlockers["script"]>;

export const scriptRemedy = (script: Script): string =>
  `Stop the ${script} with ${script.toUpperCase()} KILL. If that replies UNKILLABLE, wait for its end, or use SHUTDOWN NOSAVE.`;

export const pauseRemedy = (mode: Pause["mode"]): string =>
  mode === "write"
    ? "End the pause with CLIENT UNPAUSE."
    : "A pause of all commands also delays CLIENT UNPAUSE: wait for its end, or restart the node.";

const scriptClause = (script: Script, where: string): string =>
  `a ${script} is running for longer than busy-reply-threshold at ${where}, so other commands get BUSY`;

const pauseClause = (mode: Pause["mode"], where: string, end: string): string =>
  `CLIENT PAUSE blocks all ${mode === "write" ? "writes" : "commands"} at ${where} ${end}`;

/** The end of a pause, as a time in UTC. */
export const untilText = (endsAt: number): string =>
  `until ${new Date(endsAt).toISOString().replace(/\.\d+Z$/, "Z")}`;

/** A script or a pause, as a clause and the advice on it. */
export interface Blocker {
  readonly clause: string;
  readonly remedy: string;
  /** False for a short pause, which is only worth a note. */
  readonly isProblem: boolean;
}

/** Returns one entry for each kind of blocker. `namesOf` describes the nodes that report it. */
export function blockersAmong<Node extends { readonly blockedBy?: WriteBlockers | undefined }>(
  nodes: readonly Node[],
  namesOf: (some: readonly Node[]) => string,
): Blocker[] {
  const blockers: Blocker[] = [];
  for (const script of ["script", "function"] as const) {
    const some = nodes.filter(({ blockedBy }) => blockedBy?.script === script);
    if (some.length === 0) continue;
    const clause = scriptClause(script, namesOf(some));
    blockers.push({ clause, remedy: scriptRemedy(script), isProblem: true });
  }
  for (const mode of ["write", "all"] as const) {
    const some = nodes.filter(({ blockedBy }) => blockedBy?.pause?.mode === mode);
    if (some.length === 0) continue;
    const pauses = some.map(({ blockedBy }) => blockedBy!.pause!);
    const end = untilText(Math.max(...pauses.map(({ endsAt }) => endsAt)));
    const clause = pauseClause(mode, namesOf(some), end);
    const isProblem = pauses.some(({ isLong }) => isLong);
    blockers.push({ clause, remedy: pauseRemedy(mode), isProblem });
  }
  return blockers;
}

/** Like blockersAmong(), for the standalone `node` with these fields of INFO. */
export function standaloneBlockers(node: string, info: ReadonlyMap<string, string>): Blocker[] {
  const blockers: Blocker[] = [];
  const script = info.get("busy_script");
  if (script === "script" || script === "function") {
    const clause = scriptClause(script, node);
    blockers.push({ clause, remedy: scriptRemedy(script), isProblem: true });
  }
  const mode = info.get("paused_actions");
  if (mode === "write" || mode === "all") {
    const end = `for another ${age(Number(info.get("paused_timeout_milliseconds")))}`;
    const isProblem = info.get("long_pause") === "1";
    blockers.push({ clause: pauseClause(mode, node, end), remedy: pauseRemedy(mode), isProblem });
  }
  return blockers;
}

export const blockerClauses = (blockers: readonly Blocker[]): string[] =>
  blockers.filter(({ isProblem }) => isProblem).map(({ clause }) => clause);

/** Returns the advice. It repeats the clauses that the verdict omits, as all are in an outage. */
export const blockerNotes = (blockers: readonly Blocker[], isUnavailable = false): string[] =>
  blockers.map(({ clause, remedy, isProblem }) =>
    isProblem && !isUnavailable ? remedy : `Note: ${clause}. ${remedy}`,
  );
