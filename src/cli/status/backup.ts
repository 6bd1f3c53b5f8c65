// Formats the section of `ringlet status` about the backup of a strict cluster.

import { age } from "../../base/ages.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { clientAddressOf } from "../../health/cluster-facts.ts";
import { wrap } from "../output/wrap.ts";
import { count } from "./member-cells.ts";
import { bytesText } from "./notes.ts";

/** Returns the section, or "" without a bucket. `now` is in ms since the epoch. */
export function backupText(ring: RingDescription, now: number): string {
  const backup = ring.strict?.backup;
  if (backup === undefined) return "";
  const { url, member, state, lagMs, pendingBytes, gaps, snapshotAt } = backup;
  const facts = [
    `State ${state}${member === null ? "" : ` on ${clientAddressOf(ring, member)}`}`,
    `lag ${(lagMs / 1000).toFixed(1)} s`,
    `${bytesText(pendingBytes)} pending`,
    count(gaps, "gap"),
    ...(snapshotAt === null ? [] : [`last snapshot ${age(Math.max(0, now - snapshotAt))} ago`]),
  ];
  return `\n${wrap(`Backup: ${url}\n${facts.join(", ")}.`)}\n`;
}
