/** What a log consists of. */
import type { Configuration } from "./configuration.ts";
import type { Position } from "./position.ts";

export type Entry = Position &
  (
    | { readonly kind: "command"; readonly command: Uint8Array }
    /** Takes effect as soon as it is in the log, committed or not. */
    | { readonly kind: "configuration"; readonly configuration: Configuration }
    /** The first of each leader: what came before is committed with it. */
    | { readonly kind: "empty" }
  );

/** What a snapshot of the state stands for: everything up to a position. */
export interface Snapshot {
  readonly at: Position;
  /** The one that held there. */
  readonly configuration: Configuration;
}

/** What an entry takes beside its command, in bytes, where limits are counted. */
const ENTRY_OVERHEAD_BYTES = 24;

export function sizeOf(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.kind === "command" ? entry.command.length : 0);
}

export function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += sizeOf(entry);
  return bytes;
}
