// Formatting helpers shared by the tables of `ringlet ring` and `ringlet status`.

import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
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

/** Returns "down" or "dead" if the queried node has lost contact with the member. */
export function absenceOf(member: MemberDescription | undefined): "down" | "dead" | undefined {
  if (member?.state === "down") return "down";
  return member?.health === "dead" ? "dead" : undefined;
}

export const spansDatacenters = ({ members }: RingDescription): boolean =>
  new Set(members.map(({ datacenter }) => datacenter)).size > 1;

export function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? "" : "s"}`;
}

/** Finds a member's address by index. Indexes have gaps after members leave. */
export const addressOf = ({ members }: Pick<RingDescription, "members">, index: number): string =>
  members.find((member) => member.index === index)?.address ?? "a member that has left";

/** Puts text that an application has chosen on one line, without control characters. */
export const singleSpaced = (text: string): string => text.replace(/[\s\p{C}]+/gu, " ");
