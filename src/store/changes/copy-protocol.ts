/**
 * The constants of the protocol between replicas and the server. src/replica/README.md describes
 * the protocol. Its limits and error codes are those of sync-protocol.ts.
 */

/** The first item of every push. */
export const COPY_TOPIC = "ringlet:copy";

/** A point in the history of a database. */
export interface CopyPosition {
  /** Identifies the Raft log of strict databases, or the process of a standalone node. */
  readonly history: string;
  /** The Raft term of the entry. It is "0" on a standalone node, and for a compacted entry. */
  readonly term: string;
  /** Within a history and a term, a higher index includes all writes of a lower index. */
  readonly index: number;
}

export const formatPosition = ({ history, term, index }: CopyPosition): string =>
  `${history}.${term}.${index}`;

/** Returns undefined if the text is not a position. */
export function parsePosition(text: string): CopyPosition | undefined {
  const [, history, term, index] = /^(\w{1,64})\.(\w{1,32})\.(\d{1,15})$/.exec(text) ?? [];
  return index === undefined ? undefined : { history: history!, term: term!, index: Number(index) };
}
