/**
 * The commands that this node wants to be done, from their call to their answer. It numbers them, tells what is to be sent to the leader,
 * and finds out from the log, which every member has, what became of them; so nobody answers a command over the network.
 */
import type { LogIndex } from "../raft/position.ts";
import type { Batch, BatchedCommand } from "./batch.ts";
import { GroupError } from "./error.ts";
import type { Done } from "./hosted.ts";
import type { Applied, GroupState } from "./state.ts";
import { type Version, versionBefore, versionsOfLast } from "./version.ts";

export interface Answered {
  /** Of each command, and its answer. */
  readonly places: readonly Version[];
  readonly answers: readonly Uint8Array[];
}

/** Where it is found what commands were answered. */
type Answers = Pick<GroupState, "answerOf" | "machineOf">;

export interface ProposalLimits {
  /** Bytes of commands in one entry, unless one command is longer. */
  readonly maxBatchBytes: number;
  /** Longest command, in bytes. */
  readonly maxCommandBytes: number;
  /** Bytes of commands that wait, at most. */
  readonly maxWaitingBytes: number;
}

interface Waiting extends BatchedCommand {
  readonly resolve: (done: Done) => void;
  readonly reject: (error: Error) => void;
  /** When it is given up, in ms of Runtime.monotonic(). */
  readonly deadline: number;
  wasSent: boolean;
}

export class Proposals {
  readonly #limits: ProposalLimits;
  readonly #newSession: () => bigint;
  #session: bigint;
  /** What was applied when the first one was sent of those that wait; undefined: none was. */
  #since: LogIndex | undefined;
  /** By their numbers, in their order. */
  readonly #waiting = new Map<number, Waiting>();
  #waitingBytes = 0;
  #nextNumber = 1;
  /** The next one that is to be sent. */
  #toSend = 1;

  constructor(limits: ProposalLimits, newSession: () => bigint) {
    this.#limits = limits;
    this.#newSession = newSession;
    this.#session = newSession();
  }

  get count(): number {
    return this.#waiting.size;
  }

  /** `deadline`: when it is given up, in ms of Runtime.monotonic(). */
  add(command: BatchedCommand, deadline: number): Promise<Done> {
    const { length } = command.command;
    const { maxCommandBytes, maxWaitingBytes } = this.#limits;
    if (length > maxCommandBytes) {
      const message = `the command has ${length} bytes, but a group accepts at most ${maxCommandBytes} (groupMaxCommandBytes); it was not done`;
      const size = { bytes: length, maxBytes: maxCommandBytes };
      return Promise.reject(new GroupError("GROUP_TOO_LARGE", message, "none", { size }));
    }
    if (this.#waitingBytes + length > maxWaitingBytes && this.#waiting.size > 0) {
      const message = `${this.#waiting.size} commands of this node already wait for the group; this one was not done. Try again when some of them are`;
      return Promise.reject(new GroupError("GROUP_BUSY", message));
    }
    // Nothing is at stake: a session that the group has forgotten meanwhile begins again.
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

  /** The next batch for the leader; undefined: all was sent. `applied`: the last index that is applied here. */
  next(applied: LogIndex): Batch | undefined {
    const commands: BatchedCommand[] = [];
    let bytes = 0;
    // What was given up meanwhile is not among those that wait.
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

  /** What was sent may be lost: all that wait are sent again. */
  sendAgain(): void {
    this.#toSend = this.#floor;
  }

  /** A batch of the log was applied here; `state` is as it left it. Whether it was one of this node. */
  applied(
    { batch, steps, hasGap, isForgotten }: Omit<Applied, "done">,
    state: Answers,
    version: LogIndex,
  ): boolean {
    if (batch.session !== this.#session) return false;
    if (isForgotten) this.#beginAnew();
    const places = versionsOfLast(version, batch.commands.length, steps);
    for (const [at, place] of places.entries()) {
      const number = batch.first + at;
      const answer = state.answerOf(this.#session, number);
      if (answer !== undefined) this.#take(number)?.resolve({ version: place, answer });
    }
    if (hasGap) this.sendAgain();
    return true;
  }

  /** A whole state was taken over: the answers of what was done in it are there. */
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

  /** Commands were answered, from number `first` on, as a member says who has the state. */
  answered(session: bigint, first: number, { places, answers }: Answered): void {
    if (session !== this.#session) return;
    for (const [at, answer] of answers.entries()) {
      this.#take(first + at)?.resolve({ version: places[at]!, answer });
    }
  }

  /** The group does not know the session any more. */
  forgotten(session: bigint): void {
    if (session === this.#session) this.#beginAnew();
  }

  /** A batch is taken by nobody. */
  refused({ first, commands }: Batch, error: Error): void {
    for (const at of commands.keys()) this.#take(first + at)?.reject(error);
  }

  /** Gives up what has waited too long. */
  expire(now: number): void {
    for (const [number, waiting] of this.#waiting) {
      if (waiting.deadline <= now) this.#take(number)?.reject(expired(waiting));
    }
  }

  /** Nothing is sent any more. */
  close(): void {
    for (const number of [...this.#waiting.keys()]) {
      const waiting = this.#take(number)!;
      waiting.reject(
        waiting.wasSent
          ? new GroupError(
              "GROUP_CLOSED",
              "the node has left the group; whether the command was done is unknown",
              "unknown",
            )
          : new GroupError("GROUP_CLOSED", "the node has left the group; the command was not done"),
      );
    }
  }

  /** The first one that waits. */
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

  /** The group has forgotten the session: of what was sent in it nobody knows whether it was done. */
  #beginAnew(): void {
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
        "the group did not answer in time: the command may have been done, or may still be done, but never twice",
        "unknown",
      )
    : new GroupError(
        "GROUP_OFFLINE",
        "the group had no leader in time: a majority of its voters cannot be reached; the command was not done",
      );
