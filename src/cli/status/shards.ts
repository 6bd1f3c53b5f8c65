// Formats the section of `ringlet status` about strict shards.

import { age } from "../../base/ages.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { clientAddressOf } from "../../health/cluster-facts.ts";
import { type Paint, PLAIN } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { wrap } from "../output/wrap.ts";
import { bytesText, cleanupNotes, splitNote } from "./notes.ts";

const NO_LEADER = "none";

/** Returns the section, or "" if there are no shards. `now` is in ms since the epoch. */
export function shardsText(ring: RingDescription, now: number, paint: Paint = PLAIN): string {
  const { shards } = ring;
  if (shards === undefined) return "";
  const nameOf = (address: string) => clientAddressOf(ring, address);
  const listOf = (addresses: readonly string[]) => addresses.map(nameOf).join(", ") || "none";
  const { all, spare } = shards;
  const rows = all.map(({ slots, leader, keys, bytes }, number) => [
    String(number),
    slots,
    leader === null ? NO_LEADER : nameOf(leader),
    keys === null ? "-" : String(keys),
    bytes === null ? "-" : bytesText(bytes),
  ]);
  const table = textTable(["SHARD", "SLOTS", "LEADER", "KEYS", "DATA"], rows, {
    paint,
    paintCell: (head, cell) =>
      head === "LEADER" && cell === NO_LEADER ? paint("red", cell) : cell,
  });
  const members = [
    ...all.map((shard, number) => `Shard ${number}: ${listOf(shard.members)}`),
    `Spare: ${listOf(spare)}`,
  ];
  return [
    `\n${table}\n`,
    ...members.map((line) => `${wrap(line, "  ")}\n`),
    splitText(ring, now),
  ].join("");
}

/** Describes a split in progress and the cleanup after a split. Returns "" if there is neither. */
export function splitText(ring: RingDescription, now: number): string {
  const { shards } = ring;
  if (shards === undefined) return "";
  const { split } = shards;
  const nameOf = (address: string) => clientAddressOf(ring, address);
  const notes = [
    ...(split === undefined
      ? []
      : [`${splitNote(split, nameOf)} It began ${age(now - split.since)} ago.`]),
    ...cleanupNotes(shards),
  ];
  return notes.map((note) => `\n${wrap(note)}\n`).join("");
}
