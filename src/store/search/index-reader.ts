// Only the search engine knows which keys an index covers when a query runs. So the engine checks
// the client's ticket, which every mode passes along with the query.

/** The keys that a ticket allows a client to read. */
export interface ReadableKeys {
  /** Returns true if the client may read every key with this prefix. */
  hasAllFrom(prefix: string): boolean;
}

/** What the engine reads from Call.client. */
export interface IndexReader {
  /** Undefined if the client has no ticket. */
  readonly readableKeys?: ReadableKeys | undefined;
}
