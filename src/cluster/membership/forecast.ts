/** Previews how much data a planned membership change would move, before an operator starts it. */
import { alignedColumns } from "../../base/aligned-columns.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { bytesText, numberText } from "../../base/quantity-texts.ts";
import type { HashName } from "../../codec/hash.ts";
import { lastPosition } from "../placement/position.ts";
import { movedShare, type Ownership, shareOf } from "./balance.ts";
import type { DocumentMember, TopologyDocument } from "./document.ts";
import { rackOf } from "./plans.ts";

/** The amount of data on a node, and the fraction of all keys that it represents. */
export interface HeldData {
  readonly keys: number;
  readonly bytes: number;
  readonly share: number;
}

/**
 * Formats the preview. `next` is the document that would start the change, and `notes` are further
 * paragraphs.
 */
export function forecastText(
  before: TopologyDocument,
  next: TopologyDocument,
  held: HeldData,
  notes: readonly string[],
): string {
  const last = lastPosition(before.hash as HashName);
  const { beside = {}, goes = [] } = next.change ?? {};
  const touched = next.members.filter(({ index }) => index in beside || goes.includes(index));
  const racks = new Map<string, DocumentMember[]>();
  for (const member of next.members) {
    const rack = rackOf(member);
    if (touched.some((one) => rackOf(one) === rack)) {
      racks.set(rack, [...(racks.get(rack) ?? []), member]);
    }
  }
  let [moved, least] = [0, 0];
  const rows: string[][] = [];
  for (const [rack, members] of racks) {
    const now = ownershipOf(members, ({ tokens }) => tokens);
    const then = ownershipOf(members, ({ index, tokens }) => beside[index] ?? tokens);
    if (then.size > 0) {
      moved += movedShare(now, then, last);
      least += leastMoved(now, members, goes, last);
    }
    for (const { index, address } of members) {
      const shares = [now, then].map((owned) =>
        owned.has(index) ? `${(shareOf(owned, index, last) * 100).toFixed(1)} %` : "-",
      );
      rows.push([formatHostPort(address), rack, ...shares]);
    }
  }
  const all = held.share === 0 ? 0 : moved / held.share;
  const amount = `about ${numberText(held.keys * all)} keys, ${bytesText(held.bytes * all)}`;
  return [
    alignedColumns([["MEMBER", "RACK", "NOW", "THEN"], ...rows]),
    `What moves: ${amount}.${comparisonText(moved, least)}`,
    ...notes.map((note) => `\n${note}`),
    "\nNothing has changed yet: run ringlet ring commit to start the change.",
  ].join("\n");
}

const ownershipOf = (
  members: readonly DocumentMember[],
  tokensOf: (member: DocumentMember) => readonly string[],
): Ownership =>
  new Map(
    members.flatMap((member) => {
      const tokens = tokensOf(member);
      return tokens.length === 0 ? [] : [[member.index, tokens.map(BigInt)] as const];
    }),
  );

/** Returns the minimum fraction of the ring that must move to give all members equal shares. */
function leastMoved(
  now: Ownership,
  members: readonly DocumentMember[],
  goes: readonly number[],
  last: bigint,
): number {
  const staying = members.map(({ index }) => index).filter((index) => !goes.includes(index));
  const lacking = staying.map((index) => 1 / staying.length - shareOf(now, index, last));
  return lacking.reduce((sum, share) => sum + Math.max(0, share), 0);
}

/** Compares the data that moves with the minimum that would give the members equal shares. */
function comparisonText(moved: number, least: number): string {
  if (moved === 0 || least < Number.EPSILON) return "";
  const percent = Math.round((moved / least - 1) * 100);
  const amount =
    percent === 0 ? "" : `${Math.abs(percent)} % ${percent > 0 ? "more" : "less"} than `;
  return ` That is ${amount}the minimum needed to give the members equal shares.`;
}
