// Sends the host commands of one client to their replicas, in rounds. A round has one host run for
// each replica set, and the next round starts when the previous one has been answered. With the
// pipeline order "all", a round ends where the replica set changes, so the commands take effect in
// the order in which the client sent them. With "key", only the order within a replica set is kept.

import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import { isSafe } from "../../../cluster/quorum/levels.ts";
import type { EntrySender, RoutedEntry } from "./entries.ts";

interface Waiting {
  readonly routed: RoutedEntry;
  /** The number of its command. A command that is split by replica set has several entries. */
  readonly command: number;
  /** True if the entry needs a batch of its own, so that its size or its failure affects no other. */
  isAlone: boolean;
  isAnswered: boolean;
  /** Set once a replica has refused the command, so that further attempts get no new timeout. */
  deadline: number | undefined;
  resolve(reply: Uint8Array): void;
  reject(error: unknown): void;
}

/** The entries of a round that have the same replicas. */
interface Run {
  readonly entries: Waiting[];
  writes: boolean;
  /** False once an entry for these replicas has been left to a later round. */
  isOpen: boolean;
}

/** A longer entry gets a batch of its own. The kernel has the same limit for its commands. */
const MAX_SHARED_BYTES = 64 * 1024;

/**
 * After this many bytes of replies, a queue uses the order "all". With "key", the replies of one
 * replica set would pile up while the client reads those of another.
 */
const MAX_BYTES_BY_KEY = 4 * 1024 * 1024;

export class EntryQueue {
  readonly #sender: EntrySender;
  readonly #isByKey: boolean;
  #after: Promise<void> | undefined;
  #waiting: Waiting[] = [];
  #command = 0;
  #replyBytes = 0;
  #end: { readonly promise: Promise<void>; resolve(): void } | undefined;

  /** `after` resolves when the client's earlier commands have been answered. */
  constructor(sender: EntrySender, isByKey = false, after?: Promise<void>) {
    this.#sender = sender;
    this.#isByKey = isByKey;
    this.#after = after;
  }

  /** True if the last command waits for all others, so that no further command may be added. */
  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** The number of the first command that has not been answered by its replicas. */
  get firstWaiting(): number {
    return this.#waiting[0]?.command ?? Number.POSITIVE_INFINITY;
  }

  /** Adds an entry to the current command, and resolves to its reply. Rejects with RingletError. */
  add(routed: RoutedEntry, command = this.#command, deadline?: number): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const isAlone = routed.bytes > MAX_SHARED_BYTES || deadline !== undefined;
      this.#waiting.push({
        routed,
        command,
        isAlone,
        isAnswered: false,
        deadline,
        resolve,
        reject,
      });
    });
  }

  nextCommand(): void {
    this.#command++;
  }

  /**
   * Ends the queue with a command that cannot be an entry. Returns a promise that resolves when the
   * earlier commands have been answered, or undefined if they have been.
   */
  end(): Promise<void> | undefined {
    let resolve!: () => void;
    const promise = new Promise<void>((done) => {
      resolve = done;
    });
    this.#end ??= { promise, resolve };
    return this.#waiting.length === 0 ? this.#after : this.#end.promise;
  }

  /** Sends rounds until every entry has been answered. */
  async sendAll(): Promise<void> {
    while (this.#waiting.length > 0) await this.sendRound();
  }

  /** Sends the next round, and resolves when it has been answered. Never rejects. */
  async sendRound(): Promise<void> {
    if (this.#after !== undefined) await this.#after;
    this.#after = undefined;
    this.#splitAgain();
    const sent = [];
    for (const [set, run] of this.#nextRound()) sent.push(this.#send(set, run));
    await (sent.length === 1 ? sent[0] : Promise.all(sent));
    this.#waiting = this.#waiting.filter(({ isAnswered }) => !isAnswered);
    if (this.#waiting.length === 0) this.#end?.resolve();
  }

  /** Replaces each entry whose keys have different replicas now with one entry for each set. */
  #splitAgain(): void {
    const before = this.#waiting;
    this.#waiting = [];
    for (const waiting of before) {
      const reply = waiting.routed.splittable?.split((part) =>
        this.add(part, waiting.command, waiting.deadline),
      );
      if (reply === undefined) this.#waiting.push(waiting);
      else reply.then(waiting.resolve, waiting.reject);
    }
  }

  #nextRound(): Map<ReplicaSet, Run> {
    const round = new Map<ReplicaSet, Run>();
    const first = this.#waiting[0]?.command;
    const isByKey = this.#isByKey && this.#replyBytes <= MAX_BYTES_BY_KEY;
    for (const waiting of this.#waiting) {
      const { routed, command, isAlone } = waiting;
      const set = this.#sender.groupOf(routed);
      const run = round.get(set);
      const isUnordered = isByKey || command === first;
      if (!isUnordered && (run === undefined || round.size > 1)) break;
      if (run === undefined) {
        round.set(set, { entries: [waiting], writes: routed.writes, isOpen: !isAlone });
        continue;
      }
      run.isOpen &&= !isAlone && mayShareRun(run.entries[0]!.routed, routed);
      if (run.isOpen) {
        run.entries.push(waiting);
        run.writes ||= routed.writes;
      } else if (!isUnordered) break;
    }
    return round;
  }

  async #send(set: ReplicaSet, { entries, writes }: Run): Promise<void> {
    const { routed, isAlone, deadline } = entries[0]!;
    const { level, reader } = routed;
    try {
      const { replies, isNextAlone, keptDeadline } = await this.#sender.addEntries(
        { set, level, writes, reader },
        entries.map((waiting) => waiting.routed),
        isAlone,
        deadline,
      );
      for (const [i, reply] of replies.entries()) {
        this.#replyBytes += reply.length;
        entries[i]!.isAnswered = true;
        entries[i]!.resolve(reply);
      }
      if (isNextAlone) entries[replies.length]!.isAlone = true;
      entries[0]!.deadline ??= keptDeadline;
    } catch (error) {
      const pause = routed.splittable?.pauseAfter(error);
      if (pause !== undefined) {
        entries[0]!.isAlone = true;
        entries[0]!.deadline ??= routed.splittable!.deadline;
        return pause;
      }
      for (const waiting of entries) {
        waiting.isAnswered = true;
        waiting.reject(error);
      }
    }
  }
}

/** A read at a safe level may have to be repeated, so it never shares a run with a write. */
const mayShareRun = (one: RoutedEntry, other: RoutedEntry): boolean =>
  one.level === other.level &&
  one.reader === other.reader &&
  (one.writes === other.writes || !isSafe(one.level));
