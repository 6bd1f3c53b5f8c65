// Asks a member how its cluster divides the keys by hash slot.

import { keySlot, SLOTS } from "../../base/key-slot.ts";
import { stringOf } from "../../codec/resp-value.ts";
import type { OwnersReport } from "../../server/clustering/key-owners.ts";
import type { NodeConnection } from "./node-connection.ts";

/** Resolves to undefined for a node or cluster that does not divide its keys by slot. */
export async function readOwners(node: NodeConnection): Promise<OwnersReport | undefined> {
  const reply = await node.probe("RINGLET", "MEMBERS", "OWNERS");
  const report =
    reply.type === "bulk" ? (JSON.parse(stringOf(reply)) as OwnersReport | null) : undefined;
  return report?.groups.length ? report : undefined;
}

/** Returns a function that lists the places of the members that store a key, if its slot decides. */
export function holdersIn(
  report: OwnersReport | undefined,
): (key: Uint8Array, isStrict: boolean) => readonly string[] | undefined {
  const [ring, strict] = [new Array<string[]>(SLOTS), new Array<string[]>(SLOTS)];
  for (const { isStrict, slots, members } of report?.groups ?? []) {
    const places = members.map(({ place }) => place);
    for (const [from, to] of slots) (isStrict ? strict : ring).fill(places, from, to + 1);
  }
  return (key, isStrict) => report && (isStrict ? strict : ring)[keySlot(key)];
}
