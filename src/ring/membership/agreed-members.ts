/**
 * Who a peer is where members have joined or left: by what both sides know of the topology, the
 * newest of it.
 */
import type { HelloFacts } from "../../link/link.ts";
import type { AgreedMembers } from "../peers/peer-admission.ts";
import { readDocument, type TopologyDocument } from "./document.ts";

/**
 * `own`: undefined where this node knows of no change; `self`: its id and index. Undefined: neither
 * side knows of one.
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
    indexOf: () => indexOf(facts.state.member),
    refusalOf: () => {
      if (own !== undefined && theirs !== undefined && own.origin !== theirs.origin) {
        return "it belongs to another cluster of the same name";
      }
      if (facts.state.member === undefined) {
        return "members have joined or left this cluster, and the node is of a release that keeps to its list of members: upgrade it";
      }
      const refusal = refusalOf(newest, facts.state.member, facts.state.index, "the node");
      // Who was taken out while nobody reached it hears so by the session: a hello proves nothing.
      if (refusal !== undefined || hasGone(newest, self.id)) return refusal;
      return refusalOf(newest, self.id, self.index, "the node that it speaks with");
    },
  };
}

/** Whether a node was a member and is none any more. */
export const hasGone = ({ gone }: TopologyDocument, id: unknown): boolean =>
  gone.some((one) => one.id === id);

/** What somebody does to have a node in the cluster that is no member, or no longer one. */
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
