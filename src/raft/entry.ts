/** Entries of the Raft log, and snapshot metadata. */
import type { Configuration } from "./configuration.ts";
import type { Position } from "./position.ts";

export type Entry = Position &
  (
    | { readonly kind: "command"; readonly command: Uint8Array }
    /**
     * A membership change. It takes effect as soon as it is appended, even before it is committed.
     */
    | { readonly kind: "configuration"; readonly configuration: Configuration }
    /** The first entry of each leader. Committing it commits the entries of earlier terms. */
    | { readonly kind: "empty" }
  );

/** The metadata of a snapshot, which covers all entries up to and including `at`. */
export interface Snapshot {
  readonly at: Position;
  /** The configuration in effect at that position. */
  readonly configuration: Configuration;
}

/** The bytes that an entry counts against size limits, in addition to its command. */
const ENTRY_OVERHEAD_BYTES = 24;

export function sizeOf(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.kind === "command" ? entry.command.length : 0);
}

export function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += sizeOf(entry);
  return bytes;
}
