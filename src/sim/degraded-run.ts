/** The additional checks of a run with a degraded cluster (degraded-plan.ts). */
import type { Problem } from "./checkers/problem.ts";
import { checkProgress } from "./checkers/progress.ts";
import { checkTraffic } from "./checkers/traffic.ts";
import type { Fault } from "./faults/fault.ts";
import { whyNotLinearizable } from "./group/linearizable.ts";
import type { Operation } from "./history.ts";
import type { NodePlace } from "./places.ts";
import type { RunPlan } from "./plan.ts";
import { type RegisterEvent, registerEvents } from "./workload/register-events.ts";

/** `bytes` is the traffic between datacenters from `beginMs`, when the clients started, to `endMs`. */
export function checkDegraded(
  operations: readonly Operation[],
  { places, faults, settings }: RunPlan,
  { beginMs, endMs, bytes }: Readonly<Record<"beginMs" | "endMs" | "bytes", number>>,
): Problem[] {
  const periods = faults
    .filter((fault) => "forMs" in fault)
    .map((fault) => {
      const affected = places.filter((place) => affects(fault, place));
      // A fault of the link between datacenters leaves a healthy quorum on each side.
      const isOfLink = fault.kind === "datacenter-cut" || fault.kind === "narrow-link";
      const healthy = places.filter((place) => isOfLink || !affected.includes(place));
      return {
        fromMs: beginMs + fault.atMs,
        toMs: beginMs + fault.atMs + fault.forMs,
        healthy: healthy.map(({ host }) => host),
        datacenters: affected.map(({ datacenter }) => datacenter),
      };
    });
  const members = places.map(({ datacenter }) => datacenter);
  return [
    ...(settings.strictDatabases ? checkLinearizable(operations) : []),
    ...checkProgress(operations, periods),
    ...checkTraffic(operations, { members, outages: periods, bytes, durationMs: endMs - beginMs }),
  ];
}

function affects(fault: Fault, { host, datacenter }: NodePlace): boolean {
  if ("node" in fault) return fault.node === host;
  return !("datacenter" in fault) || fault.datacenter === datacenter;
}

/** Checks a history of SET, GET and DEL on a strict database. */
export function checkLinearizable(operations: readonly Operation[]): Problem[] {
  const possible = operations.filter(({ outcome }) => outcome !== "fail");
  return [...registerEvents(possible)].flatMap(([key, events]) => {
    const wrong = whyNotLinearizable(events.map(stepOf));
    if (wrong === undefined) return [];
    const last = wrong.slice(-8).map(({ call }) => call.text);
    const text = `the history of ${key} is not linearizable; it ends with ${last.join(", ")}`;
    return { checker: "linearizable", text, operations: [] };
  });
}

function stepOf({ kind, value, operation }: RegisterEvent) {
  const { invokedMs, endedMs, outcome } = operation;
  const answer = value ?? "";
  const run = (before: string) => {
    const state = kind === "write" ? answer : before;
    return { state, answer: state };
  };
  return {
    call: { text: `${kind} of ${value} at ${invokedMs.toFixed(1)} ms`, run },
    begin: invokedMs,
    answered: outcome === "ok" ? { at: endedMs!, answer } : undefined,
  };
}
