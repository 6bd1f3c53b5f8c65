// Formats the health of a cluster for `ringlet status` and the console.

import type { Tolerance } from "../../cluster/report/tolerance.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { nounOf } from "../../health/cluster-facts.ts";
import type { Health } from "../../health/status.ts";
import type { Colour, Paint } from "../output/colours.ts";
import { wrap } from "../output/wrap.ts";
import { count } from "./member-cells.ts";

const COLOURS = {
  Healthy: "green",
  "At risk": "yellow",
  Unknown: "yellow",
  "Catching up": "yellow",
  Degraded: "yellow",
  Unavailable: "red",
} as const satisfies Record<Health[0], Colour>;

export function healthText([verdict, explanation]: Health, paint: Paint): string {
  const text = wrap(`${verdict}: ${explanation}.`);
  return `${paint(COLOURS[verdict], verdict)}${text.slice(verdict.length)}\n`;
}

/**
 * Returns one sentence each about the failures that availability and data survive. `withLimits`
 * adds what limits these numbers.
 */
export function toleranceTexts(ring: RingDescription, withLimits = true): string[] {
  const { tolerance } = ring;
  if (tolerance === undefined) return [];
  const { availability, data } = tolerance;
  if (availability.members === null)
    return [`Failure tolerance: unknown, because ${availability.limitedBy}.`];
  const text = (margin: Tolerance, exceeded: string) =>
    marginText(margin, ring, exceeded) + (withLimits ? ` (${margin.limitedBy})` : "");
  return [
    `Availability: ${text(availability, "a quorum is missing")}.`,
    `Data: ${text(data, "some keys have no reachable copy")}.`,
  ];
}

function marginText(
  { members, machines }: Tolerance,
  ring: RingDescription,
  exceeded: string,
): string {
  const noun = nounOf(ring);
  if (members! < 0) return exceeded;
  if (members === 0) return `cannot lose any ${noun}`;
  const text = `can lose ${count(members!, noun)}`;
  if (machines !== 0) return `${text} or ${count(machines!, "machine")}`;
  const hosts = new Set(ring.members.map(({ address }) => address.replace(/:\d+$/, "")));
  return hosts.size === 1
    ? `${text}. All ${noun}s run on one machine`
    : `${text}, but not a whole machine`;
}
