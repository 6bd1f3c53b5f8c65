// Only the search engine knows which keys an index covers when a query runs. So the engine checks
// the client's permissions, which every mode passes along with the query.

/** The keys that a client may read. */
export interface ReadableKeys {
  /** Returns true if the client may read every key with this prefix. */
  hasAllFrom(prefix: string): boolean;
}

/** What the engine reads from Call.client. */
export interface IndexReader {
  /** Undefined if the client is not restricted. */
  readonly readableKeys?: ReadableKeys | undefined;
}
