/**
 * Identifies a peer during the handshake in a cluster whose membership has changed, using the newer
 * of the two sides' topology documents.
 */
import type { HelloFacts } from "../../link/link.ts";
import type { AgreedMembers } from "../peers/peer-admission.ts";
import { readDocument, type TopologyDocument } from "./document.ts";

/**
 * Returns the functions that identify or refuse a peer, or undefined if neither side knows of a
 * membership change. `own` is this node's document, or undefined if it knows of no change. `self`
 * is this node's id and index.
 */
export function agreedMembers(
  own: TopologyDocument | undefined,
  self: { readonly id: string; readonly index: number },
  facts: HelloFacts,
): AgreedMembers | undefined {
  const theirs = readDocument(facts.state.document);
  const newest = (theirs?.version ?? 0) > (own?.version ?? 0) ? theirs : own;
  if (newest === undefined) return undefined;
  const indexOf = (id: unknown) => newest.members.find((member) => member.id === id)?.index;
  return {
    formerHash: newest.formerHash,
    indexOf: () => indexOf(facts.state.member),
    refusalOf: () => {
      if (own !== undefined && theirs !== undefined && own.origin !== theirs.origin) {
        return "it belongs to another cluster of the same name";
      }
      const refusal = refusalOf(newest, facts.state.member, facts.state.index, "the node");
      // If this node was removed while it was unreachable, it must learn that over an open session,
      // because a hello alone proves nothing.
      if (refusal !== undefined || hasGone(newest, self.id, own)) return refusal;
      return refusalOf(newest, self.id, self.index, "the node that it speaks with");
    },
  };
}

/**
 * Returns true if the node with the given id is a former member. `gone` lists only the most recent
 * ones. The others are recognized by `stored`, the document that the node itself has.
 */
export function hasGone(
  document: TopologyDocument,
  id: unknown,
  stored?: TopologyDocument,
): boolean {
  const isIn = (some: readonly { readonly id: string }[]) => some.some((one) => one.id === id);
  const isEarlier = stored?.origin === document.origin && stored.version < document.version;
  return isIn(document.gone) || (isEarlier && isIn(stored.members) && !isIn(document.members));
}

/** Instructions for adding a node that is not, or is no longer, a member. */
export const HOW_TO_JOIN =
  "to have it join, start it with an empty directory for its data and with --join and the address of a member";

function refusalOf(
  document: TopologyDocument,
  id: unknown,
  index: unknown,
  who: string,
): string | undefined {
  const member = document.members.find((one) => one.id === id);
  if (member?.index === index) return undefined;
  if (member !== undefined) {
    return `members have joined or left this cluster, and ${who} has a list with others: start it with --join and the address of a member`;
  }
  const hasLeft = hasGone(document, id) ? "has left the cluster" : "is no member of the cluster";
  return `${who} ${hasLeft}: ${HOW_TO_JOIN}`;
}
