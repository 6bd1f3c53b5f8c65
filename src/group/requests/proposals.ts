/**
 * Tracks this node's proposals from the call to the answer. It numbers the commands and batches
 * them for the leader. Every member applies the log, so this node finds each answer in its own
 * state, and members never send answers to each other.
 */
import type { LogIndex } from "../../raft/position.ts";
import { GroupError } from "../error.ts";
import type { Done } from "../state/hosted.ts";
import type { Applied, GroupState } from "../state/state.ts";
import { type Version, versionBefore, versionsOfLast } from "../state/version.ts";
import type { Batch, BatchedCommand } from "./batch.ts";

export interface Answered {
  /** The version of each command. `answers` has the answers in the same order. */
  readonly places: readonly Version[];
  readonly answers: readonly Uint8Array[];
}

/** The part of the group's state in which answers are looked up. */
type Answers = Pick<GroupState, "answerOf" | "machineOf">;

export interface ProposalLimits {
  /** The maximum total size of the commands in one entry. A single command may be larger. */
  readonly maxBatchBytes: number;
  /** The maximum size of a command, in bytes. */
  readonly maxCommandBytes: number;
  /** The maximum total size of the pending commands, in bytes. */
  readonly maxWaitingBytes: number;
}

interface Waiting extends BatchedCommand {
  readonly resolve: (done: Done) => void;
  readonly reject: (error: Error) => void;
  /** The monotonic time at which the command times out, in ms. */
  readonly deadline: number;
  wasSent: boolean;
}

export class Proposals {
  readonly #limits: ProposalLimits;
  readonly #newSession: () => bigint;
  #session: bigint;
  /** The last applied index when the first pending command was sent. Undefined if none was sent. */
  #since: LogIndex | undefined;
  /** The pending commands, ordered by sequence number. */
  readonly #waiting = new Map<number, Waiting>();
  #waitingBytes = 0;
  #nextNumber = 1;
  /** The sequence number of the next command to send. */
  #toSend = 1;

  constructor(limits: ProposalLimits, newSession: () => bigint) {
    this.#limits = limits;
    this.#newSession = newSession;
    this.#session = newSession();
  }

  get count(): number {
    return this.#waiting.size;
  }

  /** Adds a command, which times out at the monotonic time `deadline`, in ms. */
  add(command: BatchedCommand, deadline: number): Promise<Done> {
    const { length } = command.command;
    const { maxCommandBytes, maxWaitingBytes } = this.#limits;
    if (length > maxCommandBytes) {
      const message = `the command has ${length} bytes, but a group accepts at most ${maxCommandBytes} (groupMaxCommand); it was not applied`;
      const size = { bytes: length, maxBytes: maxCommandBytes };
      return Promise.reject(new GroupError("GROUP_TOO_LARGE", message, "none", { size }));
    }
    if (this.#waitingBytes + length > maxWaitingBytes && this.#waiting.size > 0) {
      const message = `${this.#waiting.size} commands from this node are already pending; this command was not applied. Try again when some of them have completed`;
      return Promise.reject(new GroupError("GROUP_BUSY", message));
    }
    // No command is pending, so it is safe to restart a session that the group has evicted in the
    // meantime.
    if (this.#waiting.size === 0) this.#since = undefined;
    return new Promise((resolve, reject) => {
      this.#waitingBytes += length;
      this.#waiting.set(this.#nextNumber++, {
        ...command,
        resolve,
        reject,
        deadline,
        wasSent: false,
      });
    });
  }

  /**
   * Returns the next batch for the leader, or undefined if everything was sent. `applied` is this
   * node's last applied index.
   */
  next(applied: LogIndex): Batch | undefined {
    const commands: BatchedCommand[] = [];
    let bytes = 0;
    // Skip commands that have timed out in the meantime.
    while (this.#toSend < this.#nextNumber && !this.#waiting.has(this.#toSend)) this.#toSend++;
    const first = this.#toSend;
    for (; this.#toSend < this.#nextNumber; this.#toSend++) {
      const waiting = this.#waiting.get(this.#toSend);
      if (waiting === undefined) break;
      bytes += waiting.command.length;
      if (bytes > this.#limits.maxBatchBytes && commands.length > 0) break;
      waiting.wasSent = true;
      commands.push(waiting);
    }
    if (commands.length === 0) return undefined;
    this.#since ??= applied;
    return {
      session: this.#session,
      since: this.#since,
      floor: this.#floor,
      first,
      commands,
    };
  }

  /** Marks all pending commands for resending, because they may have been lost. */
  sendAgain(): void {
    this.#toSend = this.#floor;
  }

  /**
   * Resolves the commands of a batch that this node has applied. `state` is the state after the
   * batch. Returns true if the batch came from this node.
   */
  applied(
    { batch, steps, hasGap, isForgotten }: Omit<Applied, "done">,
    state: Answers,
    version: LogIndex,
  ): boolean {
    if (batch.session !== this.#session) return false;
    if (isForgotten) this.#startNewSession();
    const places = versionsOfLast(version, batch.commands.length, steps);
    for (const [at, place] of places.entries()) {
      const number = batch.first + at;
      const answer = state.answerOf(this.#session, number);
      if (answer !== undefined) this.#take(number)?.resolve({ version: place, answer });
    }
    if (hasGap) this.sendAgain();
    return true;
  }

  /** Resolves the commands whose answers are in a newly installed snapshot. */
  restored(state: Answers, version: LogIndex): void {
    const answers = [...this.#waiting.keys()].flatMap((number) => {
      const answer = state.answerOf(this.#session, number);
      return answer === undefined ? [] : [{ number, answer }];
    });
    for (const [at, { number, answer }] of answers.entries()) {
      const { machine, resolve } = this.#take(number)!;
      const changedAt = state.machineOf(machine)?.changedAt || version;
      resolve({ version: versionBefore(changedAt, at, answers.length), answer });
    }
  }

  /**
   * Resolves commands, starting at the sequence number `first`, with answers that a member sent to
   * this observer.
   */
  answered(session: bigint, first: number, { places, answers }: Answered): void {
    if (session !== this.#session) return;
    for (const [at, answer] of answers.entries()) {
      this.#take(first + at)?.resolve({ version: places[at]!, answer });
    }
  }

  /** Handles the eviction of a session by the group. */
  forgotten(session: bigint): void {
    if (session === this.#session) this.#startNewSession();
  }

  /** Rejects the commands of a batch that was refused. */
  refused({ first, commands }: Batch, error: Error): void {
    for (const at of commands.keys()) this.#take(first + at)?.reject(error);
  }

  /** Rejects the commands that have timed out. */
  expire(now: number): void {
    for (const [number, waiting] of this.#waiting) {
      if (waiting.deadline <= now) this.#take(number)?.reject(expired(waiting));
    }
  }

  /** Rejects all pending commands. */
  close(): void {
    for (const number of [...this.#waiting.keys()]) {
      const waiting = this.#take(number)!;
      waiting.reject(
        waiting.wasSent
          ? new GroupError(
              "GROUP_CLOSED",
              "the node has left the group; it is unknown whether the command was applied",
              "unknown",
            )
          : new GroupError(
              "GROUP_CLOSED",
              "the node has left the group; the command was not applied",
            ),
      );
    }
  }

  /** The sequence number of the first pending command. */
  get #floor(): number {
    const first = this.#waiting.keys().next();
    return first.done === true ? this.#nextNumber : first.value;
  }

  #take(number: number): Waiting | undefined {
    const waiting = this.#waiting.get(number);
    if (waiting === undefined) return undefined;
    this.#waiting.delete(number);
    this.#waitingBytes -= waiting.command.length;
    return waiting;
  }

  /**
   * Starts a new session after the group has evicted the current one. Commands that were already
   * sent are rejected, because their outcome is unknown.
   */
  #startNewSession(): void {
    const rest: Waiting[] = [];
    for (const number of [...this.#waiting.keys()]) {
      const waiting = this.#take(number)!;
      if (waiting.wasSent) waiting.reject(expired(waiting));
      else rest.push(waiting);
    }
    this.#session = this.#newSession();
    this.#since = undefined;
    this.#nextNumber = 1;
    this.#toSend = 1;
    for (const waiting of rest) {
      this.#waiting.set(this.#nextNumber++, waiting);
      this.#waitingBytes += waiting.command.length;
    }
  }
}

const expired = ({ wasSent }: Waiting): GroupError =>
  wasSent
    ? new GroupError(
        "GROUP_OUTCOME_UNKNOWN",
        "the group did not reply in time: the command may have been applied or may be applied later, but never twice",
        "unknown",
      )
    : new GroupError(
        "GROUP_OFFLINE",
        "timed out waiting for a leader: a majority of the group's voters cannot be reached; the command was not applied",
      );
