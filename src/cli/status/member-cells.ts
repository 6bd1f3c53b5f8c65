// Formatting helpers shared by the tables of `ringlet ring` and `ringlet status`.

import type { MemberDescription, RingDescription } from "../../ring/report/view.ts";
import type { Colour, Paint } from "../output/colours.ts";
import type { TableOptions } from "../output/text-table.ts";

/** The colour of each member state. */
const STATES: Readonly<Record<string, Colour>> = {
  up: "green",
  alive: "green",
  fenced: "yellow",
  "catching-up": "yellow",
  suspect: "yellow",
  down: "red",
  dead: "red",
  "too-slow": "red",
  unreachable: "red",
};

export function painted(paint: Paint): TableOptions {
  const paintCell = (head: string, cell: string) => {
    const colour = ["STATE", "HEALTH", "REPLICATION"].includes(head) ? STATES[cell] : undefined;
    return colour === undefined ? cell : paint(colour, cell);
  };
  return { paint, paintCell };
}

export function nameOf({ index, address }: MemberDescription, { self }: RingDescription): string {
  return index === self ? `${address} (this)` : address;
}

export function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? "" : "s"}`;
}
