// Scores depend on statistics of the whole index. Partitions add theirs up before they score, so
// that a score does not depend on where a document is stored.

import type { ByteString } from "../definition.ts";
import type { Query, QueryNode } from "../query/tree.ts";
import type { TextStatistics } from "./view.ts";

/** Returns true if the scores of a query depend on statistics. */
export const needsStatistics = (query: Query): boolean => hasScoredTerm(query.root);

export function mergeStatistics(parts: readonly TextStatistics[]): TextStatistics {
  const frequencies = new Map<ByteString, number>();
  let documents = 0;
  let totalLength = 0;
  for (const part of parts) {
    documents += part.documents;
    totalLength += part.totalLength;
    for (const [term, count] of part.frequencies) {
      frequencies.set(term, (frequencies.get(term) ?? 0) + count);
    }
  }
  return { documents, totalLength, frequencies: [...frequencies] };
}

function hasScoredTerm(node: QueryNode): boolean {
  if (node.kind === "and" || node.kind === "or") return node.children.some(hasScoredTerm);
  if (node.kind === "optional") return hasScoredTerm(node.child);
  return node.kind === "text" || node.kind === "tag";
}
