/**
 * Deletes the keys of the other shard after a split. The leader scans its table and lists them in
 * log entries, one entry at a time, so that all members delete the same keys at the same index. No
 * such key can be created any more, so one pass is enough.
 */
import type { LogIndex, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { ForeignKeys } from "../../store/foreign-keys.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { SplitStep } from "./split-step.ts";

/** The keys that one entry examines, which takes about a millisecond, and the bytes that it lists. */
const STEP_KEYS = 2000;
const STEP_BYTES = 128 * 1024;
/** The limit on calls of Database.walkAll() for one entry. It matters in a sparse table. */
const STEP_WALKS = 4096;
const CURSOR_RANGE = 2 ** 32;

interface Pass {
  readonly term: Term;
  readonly hidden: ForeignKeys;
  database: number;
  cursor: number;
  /** The index of the last entry of this pass. */
  index: LogIndex;
}

export class Cleanup {
  readonly #machine: StrictMachine;
  readonly #propose: (step: SplitStep) => boolean;
  #pass: Pass | undefined;

  constructor(machine: StrictMachine, propose: (step: SplitStep) => boolean) {
    this.#machine = machine;
    this.#propose = propose;
  }

  /** The scanned fraction of the current database. */
  get progress(): number {
    return (this.#pass?.cursor ?? 0) / CURSOR_RANGE;
  }

  /** Appends the next entry, if there are keys to delete and the previous entry has been applied. */
  step(leader: Raft): void {
    const { store, slots, index, isSettled } = this.#machine;
    const hidden = store?.hidden;
    if (hidden === undefined || !isSettled) return;
    if (this.#pass?.term !== leader.term || this.#pass.hidden !== hidden) {
      this.#pass = { term: leader.term, hidden, database: 0, cursor: 0, index: 0 };
    }
    const pass = this.#pass;
    if (index < pass.index) return;
    const { databases } = store!;
    while (pass.database < databases.length && databases[pass.database]!.size === 0) {
      pass.database++;
      pass.cursor = 0;
    }
    const database = databases[pass.database];
    if (database === undefined) {
      if (this.#propose({ kind: "clean", version: slots!.version }))
        pass.index = leader.log.last.index;
      return;
    }
    const keys: Uint8Array[] = [];
    let { cursor } = pass;
    for (let walks = 0, seen = 0, bytes = 0; walks < STEP_WALKS; walks++) {
      const { entries, next } = database.walkAll(cursor);
      for (const entry of entries) {
        const key = database.keyView(entry);
        if (!hidden.has(key)) continue;
        keys.push(key);
        bytes += key.length;
      }
      cursor = next;
      seen += entries.length;
      if (next === 0 || seen >= STEP_KEYS || bytes >= STEP_BYTES) break;
    }
    if (!this.#propose({ kind: "delete", database: database.index, keys })) return;
    pass.index = leader.log.last.index;
    pass.cursor = cursor;
    if (cursor === 0) pass.database++;
  }
}
