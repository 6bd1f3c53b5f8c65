/**
 * What one connection gets of one machine, for a program that runs the machine itself and is no member: the state, then every command, in
 * the order of the log. It sends only as much as the connection takes: who is too slow for what this node remembers gets the state again.
 */
import type { Position } from "../../raft/position.ts";
import type { Group } from "../group.ts";
import type { Commit } from "../version.ts";
import type { FeedMessage } from "./messages.ts";
import type { RecentCommand, RecentCommands } from "./recent-commands.ts";

/** The connection that it goes over. */
export interface FeedSink {
  /** Whether it takes more now. */
  readonly isReady: boolean;
  send(message: FeedMessage): void;
}

/** What is sent as soon as the other side has all up to its version. */
export type Owed = Extract<FeedMessage, { readonly type: "answered" | "read" }>;

export class MachineFeed {
  readonly #group: Group;
  readonly #recent: RecentCommands;
  readonly #sink: FeedSink;
  /** What the other side has, or will have when all has arrived. */
  #at: Position;
  /** Whether that is known to be a part of what is here. */
  #isSure = false;
  /** What follows, from #next on. */
  #commits: readonly Commit<RecentCommand>[] = [];
  #next = 0;
  /** A state on its way. */
  #state: { readonly parts: Iterator<Uint8Array>; readonly at: Position } | undefined;
  #owed: readonly Owed[] = [];
  #wasOnline = false;
  #tellsProgress = false;

  /** `from`: what the other side has already; START for nothing. */
  constructor(group: Group, recent: RecentCommands, from: Position, sink: FeedSink) {
    this.#group = group;
    this.#recent = recent;
    this.#at = from;
    this.#sink = sink;
  }

  /** Sends what there is, as far as the connection takes it. */
  goOn(): void {
    while (this.#sink.isReady) {
      const message =
        this.#takeOwed() ?? this.#takePart() ?? this.#takeCommands() ?? this.#takeProgress();
      if (message === undefined) return;
      this.#sink.send(message);
    }
    // What waits for a connection is kept once for all, and not here.
    this.#commits = [];
    this.#next = 0;
  }

  /** To be called now and then: tells how far the log is, where nothing was done on the machine. */
  tick(): void {
    this.#tellsProgress = this.#at.index < this.#group.version;
    this.goOn();
  }

  /**
   * Answers are sent, with goOn(), behind all that they are about. One of `answered` is enough: the latest has all that is waited
   * for.
   */
  owe(owed: Owed): void {
    const isReplaced = ({ type }: Owed) => type === "answered" && owed.type === "answered";
    this.#owed = [...this.#owed.filter((one) => !isReplaced(one)), owed];
  }

  #takeOwed(): Owed | undefined {
    const owed = this.#owed.find(({ version }) => version <= this.#at.index);
    if (owed !== undefined) this.#owed = this.#owed.filter((one) => one !== owed);
    return owed;
  }

  #takePart(): FeedMessage | undefined {
    if (this.#state === undefined) return undefined;
    const { parts, at } = this.#state;
    const next = parts.next();
    if (next.done !== true) return { type: "part", bytes: next.value };
    this.#state = undefined;
    this.#at = at;
    return { type: "state", at };
  }

  #takeCommands(): FeedMessage | undefined {
    if (this.#next === this.#commits.length) {
      // This node may be behind the one through which the other side came before.
      if (this.#group.version < this.#at.index) return undefined;
      const commits = this.#isKnown() ? this.#recent.since(this.#at.index) : undefined;
      if (commits === undefined) return this.#beginState();
      this.#commits = commits;
      this.#next = 0;
    }
    const commit = this.#commits[this.#next];
    if (commit === undefined) return undefined;
    this.#next++;
    const { version: index, changes } = commit;
    this.#at = { index, term: changes[0]!.term };
    return { type: "applied", at: this.#at, commands: changes.map(({ command }) => command) };
  }

  /** Whether the other side has nothing that the group does not have, as after an operator gave up its majority. */
  #isKnown(): boolean {
    this.#isSure ||= this.#group.hasApplied(this.#at);
    return this.#isSure;
  }

  #beginState(): FeedMessage | undefined {
    const { state, position } = this.#group;
    const machine = state.machineOf(this.#recent.machine)!;
    this.#state = { parts: machine.state()[Symbol.iterator](), at: position };
    this.#isSure = true;
    return this.#takePart();
  }

  /** All that was done on the machine is on its way. */
  #takeProgress(): FeedMessage | undefined {
    const { position, isOnline } = this.#group;
    const ahead = position.index - this.#at.index;
    const isNewest = isOnline && ahead >= 0;
    const isWanted = ahead > 0 && (this.#tellsProgress || this.#owed.length > 0);
    if (isNewest === this.#wasOnline && !isWanted) return undefined;
    this.#wasOnline = isNewest;
    this.#tellsProgress = false;
    if (ahead > 0) this.#at = position;
    return { type: "reached", at: this.#at, isOnline: isNewest };
  }
}
