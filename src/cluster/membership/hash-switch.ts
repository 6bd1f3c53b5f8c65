/**
 * Switches a running ring to the hash function "slot". If every rack has one member, every member
 * stores all keys under any hash function. The switch is then a single version of the topology,
 * and members with either version route every key to the same replicas.
 */
import { SLOT_HASH_TAG } from "../placement/cluster-options.ts";
import type { TopologyDocument } from "./document.ts";
import { refused, requireQuiet } from "./edits.ts";
import { rackOf } from "./plans.ts";

/** Returns the document in which the hash function is `hash`. Throws RING_BUSY or RING_REFUSED. */
export function withHash(document: TopologyDocument, hash: string): TopologyDocument {
  if (hash !== "slot") throw refused("a running ring can switch only to the hash function slot");
  if (document.hash === hash) throw refused("the ring already uses the hash function slot");
  requireQuiet(document);
  const obstacle = obstacleIn(document);
  if (obstacle !== undefined) {
    throw refused(
      `the hash function was not changed, because ${obstacle}. Export the data with ringlet snapshot export, and import it into a new cluster with --hash slot`,
    );
  }
  return {
    ...document,
    version: document.version + 1,
    hash,
    formerHash: document.hash,
    // Tokens of other hash functions may be too large. With equal tokens, all racks also divide
    // their ranges alike when they grow.
    members: document.members.map((member) => ({ ...member, tokens: ["0"] })),
  };
}

/** Describes the switch that withHash() has planned. */
export const switchForecast = ({ formerHash }: TopologyDocument): string =>
  `The hash function changes from ${formerHash} to slot. No key moves, and search indexes are rebuilt.
Nothing has changed yet: run ringlet ring commit to switch.`;

/**
 * Returns a paragraph that recommends the switch if the change that `next` starts would make it
 * impossible, and otherwise an empty string.
 */
export function switchAdvice(before: TopologyDocument, next: TopologyDocument): string {
  if (before.hash === "slot" || obstacleIn(before) !== undefined) return "";
  const staying = next.members.filter(({ index }) => !next.change!.goes.includes(index));
  if (obstacleIn({ ...next, members: staying }) === undefined) return "";
  return `Recommended first: ringlet ring plan --hash slot, so that Cluster clients reach a replica of each key. That switch moves no key now, but needs an export and an import once a rack has two members.`;
}

function obstacleIn({ members, hashTag }: TopologyDocument): string | undefined {
  const racks = members.map(rackOf);
  const shared = racks.find((rack, i) => racks.indexOf(rack) !== i);
  if (shared !== undefined) return `rack ${shared} has several members, so keys would have to move`;
  if (hashTag === SLOT_HASH_TAG) return undefined;
  return `slot needs --hash-tag {}, and the ring has ${hashTag || "no hash tag"}`;
}
