// Lets the pipelined host commands of a ring client start without waiting for each other's replies.
// The queue keeps their order (ring/commands/batches/entry-queue.ts), and this class that of their replies.

import type { RespWriter } from "../codec/resp-writer.ts";
import {
  type LaterReply,
  type LateWrite,
  lateBytes,
  type Pipeline,
  type RestOfReply,
} from "../engine/kernel-driver.ts";
import { markRefusal } from "../engine/refusals.ts";
import type { EntryQueue } from "../ring/commands/batches/entry-queue.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ClientState } from "./client-state.ts";
import type { ReplyMeasurement } from "./latency/reply-measurement.ts";

/** The limits of a pipeline. The commands after it start when it has been answered. */
const MAX_COMMANDS = 256;
const MAX_BYTES = 64 * 1024;

/**
 * How many commands in a row may join although the kernel could forward them. A few of them are
 * cheaper on the host than another round trip.
 */
const MAX_KERNEL_COMMANDS = 4;

const WRITTEN: LateWrite = () => {};

export class RingPipeline implements Pipeline {
  readonly #session: ClientState;
  readonly #queue: EntryQueue;
  readonly #mayJoin: (args: Arguments) => boolean;
  readonly #replies: (LaterReply | LateWrite)[] = [];
  readonly #measurements: (ReplyMeasurement | undefined)[] = [];
  #bytes = 0;
  #kernelCommands = 0;
  /** The number of the command whose reply is written next. */
  #next = 0;

  constructor(session: ClientState, queue: EntryQueue, mayJoin: (args: Arguments) => boolean) {
    this.#session = session;
    this.#queue = queue;
    this.#mayJoin = mayJoin;
    session.entryQueue = queue;
  }

  admits(args: Arguments, isForKernel: boolean): boolean {
    this.#bytes += args.totalBytes;
    this.#kernelCommands = isForKernel ? this.#kernelCommands + 1 : 0;
    const isFull =
      this.#replies.length === MAX_COMMANDS ||
      this.#bytes > MAX_BYTES ||
      this.#kernelCommands > MAX_KERNEL_COMMANDS;
    return !isFull && !this.#queue.hasEnded && this.#mayJoin(args);
  }

  add(reply: LaterReply | Uint8Array): void {
    this.#replies.push(reply instanceof Uint8Array ? lateBytes(reply) : reply);
    this.#measurements.push(this.#session.awaited);
    this.#session.awaited = undefined;
    this.#queue.nextCommand();
  }

  close(): LaterReply {
    const session = this.#session;
    session.entryQueue = undefined;
    if (this.#replies.length > 1) return this.#nextPart();
    session.awaited = this.#measurements[0];
    void this.#queue.sendAll();
    return Promise.resolve(this.#replies[0]!);
  }

  /** Returns the next replies. A round is sent only when the client reads those before it. */
  async #nextPart(): LaterReply {
    const queue = this.#queue;
    while (queue.firstWaiting <= this.#next) await queue.sendRound();
    const first = this.#next;
    const writes = await Promise.all(this.#replies.slice(first, queue.firstWaiting));
    // A long reply is written in parts, so it ends this part.
    const long = writes.findIndex(({ rest }) => rest !== undefined);
    return this.#partOf(first, long === -1 ? writes : writes.slice(0, long + 1));
  }

  /** Writes replies from that of the command `first` on. Only the last one may have a remainder. */
  #partOf(first: number, writes: readonly LateWrite[], isRemainder = false): LateWrite {
    const last = first + writes.length - 1;
    const { origin } = this.#session;
    this.#next = last + 1;
    // Otherwise all replies would stay in memory until the last one has been written.
    this.#replies.fill(WRITTEN, first, this.#next);
    const write = (reply: RespWriter): void => {
      for (const [i, one] of writes.entries()) {
        const before = reply.length;
        one(reply);
        if (!isRemainder && origin?.mayBeRefused) markRefusal(origin, reply.view(), before);
        const measurement = this.#measurements[first + i];
        measurement?.replied(reply.length - before);
        if (one.rest === undefined) measurement?.finish();
      }
    };
    const remainder = writes.at(-1)!.rest;
    if (remainder === undefined && this.#next === this.#replies.length) return write;
    const rest: RestOfReply = {
      heldBytes: remainder?.heldBytes ?? 0,
      isPressed: remainder?.isPressed ?? false,
      next: () =>
        remainder?.next().then((part) => this.#partOf(last, [part], true)) ?? this.#nextPart(),
      abandon: () => remainder?.abandon(),
    };
    return Object.assign(write, { rest });
  }
}
