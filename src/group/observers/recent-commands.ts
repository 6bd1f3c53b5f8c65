/** What was done on a machine lately, for those who follow it through this node: one that was away goes on where it was. */
import type { LogIndex, Position, Term } from "../../raft/position.ts";
import { History, type HistoryLimits } from "../history.ts";
import type { Commit } from "../version.ts";

export interface RecentCommand {
  readonly term: Term;
  readonly command: Uint8Array;
}

/** For each machine that is followed. */
const LIMITS: HistoryLimits = { maxChanges: 10_000, maxBytes: 4 * 1024 * 1024 };

export class RecentCommands {
  /** Of the machine, in its group. */
  readonly machine: number;
  #history: History<RecentCommand>;

  /** Remembers what is done behind `after`. */
  constructor(machine: number, after: LogIndex) {
    this.machine = machine;
    this.#history = newHistory(after);
  }

  get bytes(): number {
    return this.#history.bytes;
  }

  add({ index, term }: Position, commands: readonly Uint8Array[]): void {
    // Of bytes of their own: a command is a part of a larger entry, which would stay as long.
    const recent = () => commands.map((command) => ({ term, command: command.slice() }));
    this.#history.add(index, commands.length, recent);
  }

  /** Undefined where not all behind `version` is remembered any more. */
  since(version: LogIndex): readonly Commit<RecentCommand>[] | undefined {
    return this.#history.since(version);
  }

  /** Forgets all; what is done up to there may not be known here. */
  beginAfter(version: LogIndex): void {
    this.#history = newHistory(version);
  }
}

const newHistory = (after: LogIndex): History<RecentCommand> =>
  new History(after, LIMITS, ({ command }) => command.length);
