/**
 * Produces and sends the reply of a long-running command in parts, so that other clients are served
 * in between.
 */
import type { RespWriter } from "../codec/resp-writer.ts";
import type { ChangeFeed } from "../store/changes/feed.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { LongWork, Steps } from "../store/slices/steps.ts";
import type { LaterReply, LateWrite, RestOfReply } from "./kernel-driver.ts";

/** A part is sent once it reaches this size. */
const PART_BYTES = 192 * 1024;

export interface SlicedReplyParts {
  readonly slicer: Slicer;
  readonly work: LongWork;
  /** The original reply writer. Its protocol and size limit apply to all parts. */
  readonly reply: Pick<RespWriter, "protocol" | "limitBytes">;
  /** Returns the error reply to send if the work throws. */
  readonly errorTextOf: (error: unknown) => string;
  /** See Slicer.next(). */
  readonly pausedBy?: ChangeFeed | undefined;
}

export class SlicedReply implements RestOfReply {
  readonly #parts: SlicedReplyParts;
  readonly #writer: RespWriter;
  readonly #steps: Steps;
  readonly #isEnough = () => this.#writer.length >= PART_BYTES;
  /** Whether a part has been sent. */
  #isBegun = false;

  constructor(parts: SlicedReplyParts) {
    this.#parts = parts;
    this.#writer = parts.slicer.writers.take(parts.reply.protocol, parts.reply.limitBytes);
    this.#steps = parts.work.steps(this.#writer);
  }

  get heldBytes(): number {
    return this.#parts.work.heldBytes ?? 0;
  }

  get isPressed(): boolean {
    return this.#parts.work.isPressed === true;
  }

  /**
   * Runs the first slice immediately. Writes the reply if that completes the command, and otherwise
   * returns a promise of the reply. Exceptions from the first slice propagate.
   */
  begin(reply: RespWriter): LaterReply | undefined {
    if (this.#parts.slicer.run(this.#steps, this.#isEnough) !== true) return this.next();
    reply.raw(this.#writer.view());
    this.#parts.slicer.writers.give(this.#writer);
    return undefined;
  }

  async next(): LaterReply {
    const { slicer, errorTextOf, pausedBy } = this.#parts;
    const writer = this.#writer;
    try {
      let isOver = false;
      while (!isOver && writer.length === 0) {
        isOver = await slicer.next(this.#steps, this.#isEnough, pausedBy);
      }
      return this.#part(isOver ? undefined : this);
    } catch (error) {
      // An error reply cannot follow a partial reply.
      if (this.#isBegun) throw error;
      writer.errorInstead(0, errorTextOf(error));
      return this.#part(undefined);
    }
  }

  abandon(): void {
    this.#steps.return();
  }

  #part(rest: RestOfReply | undefined): LateWrite {
    this.#isBegun = true;
    const write = (reply: RespWriter) => {
      reply.raw(this.#writer.view());
      this.#writer.truncate(0);
    };
    return Object.assign(write, { rest });
  }
}
