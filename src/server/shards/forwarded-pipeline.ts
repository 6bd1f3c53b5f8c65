/**
 * Runs pipelined commands on keys in their shards, and returns the replies in order. The commands of
 * one shard form a lane, which is one call. A shard answers a leading part of its lane, and has not
 * run the rest. That rest is routed again when the client is ready for its replies.
 */

import { concat } from "../../codec/concat.ts";
import { ReplyCounter } from "../../codec/reply-counter.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { LaterReply, LateWrite, RestOfReply } from "../../engine/kernel-driver.ts";
import { withLoading } from "../../engine/plain-errors.ts";
import { markRefusal } from "../../engine/refusals.ts";
import type { Shard } from "../../strict/shards/shard-map.ts";
import type { Answer, Caller } from "./calls.ts";
import { outcomeLost, replyLost, shardUnavailable } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { type Attempts, FIRST_ATTEMPT, type Router } from "./router.ts";

/** Commands in RESP, each of which has the keys of one slot. */
export interface Requests {
  readonly bytes: Uint8Array;
  /** For each command: the offset after it, its slot, and whether it writes. */
  readonly ends: readonly number[];
  readonly slots: readonly number[];
  readonly writes: readonly boolean[];
}

interface Lane {
  readonly shard: Shard;
  /** The indexes of the commands, in ascending order. */
  readonly commands: readonly number[];
  readonly exchange: Exchange;
  readonly attempts: Attempts;
  readonly counter: ReplyCounter;
  /** The last answer, of which the bytes from `at` on have not been passed on yet. */
  answer: Answer | undefined;
  at: number;
}

/** The size at which replies are passed to the client. */
const PART_BYTES = 192 * 1024;
/** A shard sends parts unasked if it cannot hold a reply any longer. They go on above this size. */
const PRESSING_BYTES = 1024 * 1024;

export class ForwardedPipeline implements RestOfReply {
  readonly #router: Router;
  readonly #caller: Caller;
  readonly #requests: Requests;
  readonly #abort: () => void;
  /** For each command: its lane, or the error that replaces its reply. */
  readonly #sources: (Lane | Uint8Array)[] = [];
  readonly #lanes: Lane[] = [];
  /** The index of the command whose reply is next. */
  #next = 0;
  #isAbandoned = false;

  /** Sends the commands. `abort` is called if a reply that has been begun cannot be completed. */
  constructor(router: Router, caller: Caller, requests: Requests, abort: () => void) {
    this.#router = router;
    this.#caller = caller;
    this.#requests = requests;
    this.#abort = abort;
    this.#send(
      requests.ends.map((_, index) => index),
      FIRST_ATTEMPT,
    );
  }

  get heldBytes(): number {
    const heldBy = ({ exchange, answer, at }: Lane) =>
      exchange.heldBytes + (answer?.bytes.length ?? 0) - at;
    return this.#lanes.reduce((sum, lane) => sum + heldBy(lane), 0);
  }

  get isPressed(): boolean {
    return this.#lanes.some(
      ({ exchange }) => !exchange.isOver && exchange.heldBytes > PRESSING_BYTES,
    );
  }

  async next(): LaterReply {
    const { length } = this.#requests.ends;
    const pieces: Uint8Array[] = [];
    /** The answers whose last bytes are among the pieces. */
    const finished: Uint8Array[] = [];
    for (let bytes = 0; this.#next < length && bytes < PART_BYTES && !this.#isAbandoned;) {
      const source = this.#sources[this.#next]!;
      if (source instanceof Uint8Array) {
        markRefusal(this.#caller.origin, source);
        pieces.push(withLoading(this.#caller.origin, source));
        this.#next++;
      } else if (source.answer === undefined) source.answer = await source.exchange.next();
      else if (source.at < source.answer.bytes.length) {
        pieces.push(this.#take(source, source.answer.bytes));
        bytes += pieces.at(-1)!.length;
        if (source.at === source.answer.bytes.length) finished.push(source.answer.bytes);
      } else if (source.answer.kind === "part") {
        source.exchange.askForMore();
        source.answer = undefined;
        source.at = 0;
      } else await this.#recover(source, source.answer);
    }
    const write: LateWrite = (reply) => {
      for (const piece of pieces) reply.raw(piece);
      for (const answer of finished) this.#router.buffers?.finish(answer);
    };
    return this.#next === length || this.#isAbandoned
      ? write
      : Object.assign(write, { rest: this });
  }

  abandon(): void {
    this.#isAbandoned = true;
    for (const { exchange } of this.#lanes) exchange.cancel();
  }

  /** Returns the received replies of the lane's commands that are next in the pipeline. */
  #take(lane: Lane, bytes: Uint8Array): Uint8Array {
    const { counter, at } = lane;
    const before = counter.count;
    let run = 1;
    while (this.#sources[this.#next + run] === lane) run++;
    const chunk = bytes.length - at > PART_BYTES ? bytes.subarray(0, at + PART_BYTES) : bytes;
    // The end of a reply that has begun in an earlier part may look like a refusal.
    const first = counter.isWithinReply ? counter.advance(chunk, at, before + 1) : at;
    lane.at = counter.advance(chunk, first, before + run);
    const { origin } = this.#caller;
    this.#next += counter.count - before;
    const taken = lane.at - at === bytes.length ? bytes : bytes.subarray(at, lane.at);
    if (origin?.mayBeRefused) markRefusal(origin, taken, first - at);
    // A shard without a majority refuses all commands of the lane, so the first reply decides.
    return isError(taken.subarray(first - at)) ? withLoading(origin, taken, first - at) : taken;
  }

  /** Deals with the commands of a lane that has ended without their replies. */
  async #recover(lane: Lane, { kind }: Answer): Promise<void> {
    const { counter, shard, exchange } = lane;
    this.#lanes.splice(this.#lanes.indexOf(lane), 1);
    if (counter.isWithinReply) {
      this.abandon();
      this.#abort();
      return;
    }
    let left = lane.commands.slice(counter.count);
    if (kind === "lost") left = this.#failUnsure(left, exchange.member);
    if (left.length === 0) return;
    const attempts = counter.count === 0 ? await this.#router.pause(lane.attempts) : FIRST_ATTEMPT;
    if (attempts === undefined) {
      const error = shardUnavailable(shard.number);
      for (const index of left) this.#sources[index] = error;
    } else if (!this.#isAbandoned) this.#send(left, attempts);
  }

  /**
   * Fails the writes that a lost member may have run, and the reads that could see a later one of
   * those writes. Returns the other commands.
   */
  #failUnsure(commands: readonly number[], member: string): number[] {
    const { slots, writes } = this.#requests;
    const written = new Set<number>();
    const [unknown, lost] = [outcomeLost(member), replyLost(member)];
    const repeatable = commands.toReversed().filter((index) => {
      if (writes[index]) written.add(slots[index]!);
      if (!written.has(slots[index]!)) return true;
      this.#sources[index] = writes[index] ? unknown : lost;
      return false;
    });
    return repeatable.reverse();
  }

  #send(commands: readonly number[], attempts: Attempts): void {
    const { slots, writes } = this.#requests;
    const byShard = new Map<Shard, number[]>();
    let group: number[] = [];
    let last = -1;
    for (const index of commands) {
      if (slots[index] !== last) {
        last = slots[index]!;
        const shard = this.#router.map.shardOf(last);
        group = byShard.get(shard) ?? [];
        byShard.set(shard, group);
      }
      group.push(index);
    }
    for (const [shard, own] of byShard) {
      const call = {
        kind: "requests",
        caller: this.#caller,
        slot: slots[own[0]!]!,
        writes: own.some((index) => writes[index]),
        body: this.#bytesOf(own),
      } as const;
      const lane: Lane = {
        shard,
        commands: own,
        exchange: this.#router.open(shard, call, attempts),
        attempts,
        counter: new ReplyCounter(),
        answer: undefined,
        at: 0,
      };
      this.#lanes.push(lane);
      for (const index of own) this.#sources[index] = lane;
    }
  }

  #bytesOf(commands: readonly number[]): Uint8Array {
    const { bytes, ends } = this.#requests;
    if (commands.length === ends.length) return bytes;
    return concat(commands.map((at) => bytes.subarray(at === 0 ? 0 : ends[at - 1], ends[at])));
  }
}
