// Turns the trials behind HAProxy into a table, goals and a list of the errors.

import { publishedTables } from "../../published.ts";
import { type BenchSection, type Goal, goalAtMost } from "../../section.ts";
import { sum } from "../../sum.ts";
import type { Client } from "../clients.ts";
import type { Violation } from "./checker.ts";
import type { Fault, Seen } from "./trial.ts";

export interface Trial extends Fault {
  /** The observations of each client, in the order of the clients. */
  readonly seen: readonly Seen[];
}

/** The pause between the steps of a user, in ms. */
export const PAUSE_MS = 100;

const FAULTS: Readonly<Record<Fault["kind"], { label: string; stallGoalSeconds: number }>> = {
  restart: { label: "rolling restart, beginning with", stallGoalSeconds: 1.5 },
  kill: { label: "kill -9 of", stallGoalSeconds: 1.5 },
  freeze: { label: "freeze of", stallGoalSeconds: 5 },
  cut: { label: "cut around", stallGoalSeconds: 5 },
};

export function oneUrlSection(
  trials: readonly Trial[],
  clients: readonly Client[],
  skipped: readonly string[],
  flags: readonly string[],
): BenchSection {
  const goals: Goal[] = [];
  const errors = new Set<string>();
  const rows = [...new Set(trials.map(labelOf))].map((event) => {
    const runs = trials.filter((trial) => labelOf(trial) === event);
    const { kind } = runs[0]!;
    const cells = clients.map(({ name, label }, i) => {
      const seen = runs.map((run) => run.seen[i]!);
      const what = `${event}, ${label}`;
      const hasRecovered = seen.every((one) => one.hasRecovered);
      const stall = hasRecovered
        ? Math.max(...seen.map(({ stallMs }) => stallMs)) / 1000
        : Infinity;
      const failed = Math.max(...seen.map(({ failures }) => failures.length));
      goals.push(
        goalAtMost(`longest stall (${what})`, stall, FAULTS[kind].stallGoalSeconds, " s", 2),
      );
      // node-redis does not resend a command that was in flight when the connection closed.
      if (kind === "restart" && name !== "node-redis") {
        goals.push(goalAtMost(`failed calls (${what})`, failed, 0, "", 0));
      }
      for (const { failures, violations } of seen) {
        for (const { error } of failures) errors.add(`- ${what}: \`${error}\``);
        for (const { kind, text } of violations) errors.add(`- ${what}: ${kind}: ${text}`);
      }
      if (!hasRecovered) return "**no recovery**";
      return `${stall.toFixed(2)} s${failed > 0 ? ` (${failed})` : ""}`;
    });
    return [event, ...cells];
  });

  const all = trials.flatMap(({ seen }) => seen);
  const count = (kind: Violation["kind"]) =>
    all.flatMap(({ violations }) => violations).filter((one) => one.kind === kind).length;
  const [undone, lost] = [count("undone write"), count("lost job")];
  goals.push(goalAtMost("undone writes and lost jobs", undone + lost, 0, "", 0));
  const runs = trials.length / rows.length;
  const legend = [
    `A cell has the longest time without a successful call on any connection, which includes a pause of ${PAUSE_MS} ms.`,
    "Brackets give the number of failed calls.",
    runs === 1 ? "Each event ran once." : `Each number is the worst of ${runs} runs.`,
    `In ${sum(all.map(({ calls }) => calls))} calls, ${undone} acknowledged writes were undone, and ${lost} jobs were lost.`,
  ].join(" ");
  const title = "Three strict members behind HAProxy, with the recommended client settings";
  const tables = [{ title, columns: ["event", ...clients.map(({ label }) => label)], rows }];
  const published = publishedTables("one-url", tables, flags)!;
  const notes = [legend, ...skipped, [...errors].join("\n")].filter(Boolean);
  return {
    tables,
    notes,
    goals,
    published: { ...published, text: `${published.text}\n\n${legend}` },
  };
}

function labelOf({ kind, of }: Fault): string {
  return `${FAULTS[kind].label} ${of === "leader" ? "the leader" : "a follower"}`;
}
