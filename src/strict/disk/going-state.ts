/** States on their way to a disk. */
import type { PersistedState } from "../../group/group-store.ts";
import type { Snapshot } from "../../raft/entry.ts";
import type { LogIndex } from "../../raft/position.ts";
import type { StatePart } from "../moving-state.ts";

/** A state that may go on while it is written. */
export interface GoingState {
  /** What it stands for comes behind this entry, or is it. */
  readonly from: LogIndex;
  readonly parts: Iterable<StatePart>;
  /** What to wait for before end() may be called, and before asking again; undefined: nothing. */
  delay?(): Promise<void> | undefined;
  /** Its last parts, and what it stands for with them; undefined: it is not wanted any more. */
  end(): { readonly parts: readonly StatePart[]; readonly snapshot: Snapshot } | undefined;
}

/** A state that stands still while it is written. */
export function standing({ snapshot, parts }: PersistedState): GoingState {
  function* all(): Generator<StatePart> {
    for (const bytes of parts) yield { kind: "page", bytes };
  }
  return { from: snapshot.at.index, parts: all(), end: () => ({ parts: [], snapshot }) };
}
