/** Who uses a machine of a group through this node without being a member: gets all that is done on it, and has commands done. */
import { type LogIndex, type Position, START } from "../../raft/position.ts";
import { type Batch, MAX_BATCH_BYTES } from "../batch.ts";
import { GroupError } from "../error.ts";
import type { Group } from "../group.ts";
import type { MachineIdentity } from "../machine.ts";
import { GroupMachines } from "../open-machine.ts";
import type { GroupSettings } from "../own-settings.ts";
import type { Applied } from "../state.ts";
import { type FeedSink, MachineFeed } from "./machine-feed.ts";
import type { RecentCommands } from "./recent-commands.ts";

/** Where a guest goes on that has followed the machine before. */
export interface Followed {
  /** Group.origin of then. */
  readonly origin: string;
  readonly at: Position;
}

/** What a guest comes for. */
export interface Visit {
  readonly wanted: MachineIdentity;
  /** Whether the machine is made where there is none; else the guest waits for somebody who makes it. */
  readonly mayMake: boolean;
  /** What it has already. */
  readonly from: Followed | undefined;
  readonly sink: FeedSink;
}

export interface ObserverParts extends Visit {
  readonly group: Group;
  readonly settings: GroupSettings;
  /** By the sessions of their commands. */
  readonly waiting: Map<bigint, Observer>;
  /** From now on all that is done on the machine is remembered, and goOn() called. */
  visit(machine: number): RecentCommands;
  left(): void;
}

/** Questions for the newest that a guest may have open. */
const MAX_READS = 100;

export class Observer {
  readonly #parts: ObserverParts;
  readonly #left = new AbortController();
  /** Called when the machine is there that it waits for. */
  #found: (() => void) | undefined;
  #recent: RecentCommands | undefined;
  #feed: MachineFeed | undefined;
  /** What it wants to be done and has not been answered. */
  #batch: Batch | undefined;
  #reads = 0;

  constructor(parts: ObserverParts) {
    this.#parts = parts;
  }

  /** Resolves when it gets what is done on the machine, or has been told why not. */
  async begin(): Promise<void> {
    const { group, settings, wanted, mayMake, from, sink } = this.#parts;
    try {
      const { signal } = this.#left;
      if (!mayMake) await this.#isThere();
      const machine = await new GroupMachines(group).numberOf(wanted, { signal });
      const origin = group.origin!;
      if (from !== undefined && from.origin !== origin) throw begunAnew();
      if (signal.aborted) return;
      this.#recent = this.#parts.visit(machine);
      this.#feed = new MachineFeed(group, this.#recent, from?.at ?? START, sink);
      const maxCommandBytes = settings.get("groupMaxCommandBytes");
      const timeoutMs = settings.get("groupTimeoutMs");
      sink.send({ type: "opened", origin, maxCommandBytes, timeoutMs });
      this.#feed.goOn();
    } catch (error) {
      if (this.#left.signal.aborted) return;
      if (!(error instanceof GroupError)) throw error;
      this.end(error);
    }
  }

  /** Sends what there is, as far as the connection takes it. */
  goOn(): void {
    this.#feed?.goOn();
  }

  /** To be called now and then. */
  tick(): void {
    this.#feed?.tick();
    const { group, wanted } = this.#parts;
    if (this.#found !== undefined && group.state.opened(wanted.name) !== undefined) this.#found();
  }

  /** Nothing more is sent. */
  leave(): void {
    this.#left.abort();
    this.#feed = undefined;
    this.#setBatch(undefined);
    this.#parts.left();
  }

  /** Tells why nothing more comes. */
  end({ code, message, outcome }: GroupError): void {
    this.leave();
    this.#parts.sink.send({ type: "ended", code, reason: message, outcome });
  }

  /**
   * Has commands done, each once however often it comes; `session`, `since`, `first`: see Batch. Answers come when they are done. Throws
   * GroupError GROUP_BUSY while those of another session wait, GROUP_TOO_LARGE, GROUP_CLOSED; nothing was done then.
   */
  propose(session: bigint, since: LogIndex, first: number, commands: readonly Uint8Array[]): void {
    const { machine } = this.#opened();
    if (this.#batch !== undefined && this.#batch.session !== session) throw busy();
    const bytes = commands.reduce((sum, { length }) => sum + length, 0);
    const isLong = bytes > this.#parts.settings.get("groupMaxCommandBytes");
    if (commands.length > 1 ? bytes > MAX_BATCH_BYTES : isLong) throw tooLarge();
    // The first one is the first that it waits for: so the group keeps the answers of one batch for it, and no more.
    const batch = commands.map((command) => ({ machine, command }));
    this.#setBatch({ session, since, floor: first, first, commands: batch });
    this.sendAgain();
  }

  /** What waits may be lost with a leader. */
  sendAgain(): void {
    if (this.#batch !== undefined) this.#parts.group.forward(this.#batch);
  }

  /** A batch of its session is through. */
  done({ batch: { session, first, commands }, isForgotten }: Applied, version: LogIndex): void {
    if (this.#feed === undefined || this.#batch?.session !== session) return;
    if (isForgotten) {
      this.#setBatch(undefined);
      this.#parts.sink.send({ type: "forgotten", session });
      return;
    }
    const { state } = this.#parts.group;
    const answers = commands.map((_, at) => state.answerOf(session, first + at));
    // One that comes late is about what nobody waits for any more.
    if (!answers.every((answer) => answer !== undefined)) return;
    const end = this.#batch.first + this.#batch.commands.length;
    if (first + commands.length >= end) this.#setBatch(undefined);
    this.#feed.owe({ type: "answered", session, first, version, answers });
  }

  /** Tells up to where all lies that was answered anywhere before. Throws GroupError GROUP_BUSY, GROUP_CLOSED. */
  read(id: number): void {
    this.#opened();
    if (this.#reads === MAX_READS) throw busy();
    this.#reads++;
    const { group } = this.#parts;
    group
      .catchUp()
      .then(
        () => {
          this.#feed?.owe({ type: "read", id, version: group.version });
          this.#feed?.goOn();
        },
        // It asks again until it gives up.
        () => undefined,
      )
      .finally(() => this.#reads--);
  }

  #setBatch(batch: Batch | undefined): void {
    const { waiting } = this.#parts;
    if (this.#batch !== undefined && waiting.get(this.#batch.session) === this) {
      waiting.delete(this.#batch.session);
    }
    this.#batch = batch;
    if (batch !== undefined) waiting.set(batch.session, this);
  }

  async #isThere(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#found = resolve;
      this.tick();
    });
    this.#found = undefined;
  }

  #opened(): RecentCommands {
    if (this.#feed !== undefined) return this.#recent!;
    throw new GroupError("GROUP_CLOSED", "the machine is not open; nothing was done");
  }
}

const begunAnew = (): GroupError =>
  new GroupError(
    "GROUP_LOST",
    "the group has lost its data and started again, with versions from 1: open the collection again",
  );

const busy = (): GroupError =>
  new GroupError(
    "GROUP_BUSY",
    "too many changes of this connection already wait for the group; nothing was done",
  );

const tooLarge = (): GroupError =>
  new GroupError("GROUP_TOO_LARGE", "the command is longer than a group accepts; nothing was done");
