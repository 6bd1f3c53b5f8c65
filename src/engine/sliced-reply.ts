/** The reply to a command that goes over very much: made and sent part by part, while other clients come in between. */
import { RespWriter } from "../codec/resp-writer.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { LongWork, Steps } from "../store/slices/steps.ts";
import type { LaterReply, LateWrite, RestOfReply } from "./kernel-driver.ts";

/** Bytes of a part from which on it is sent. */
const PART_BYTES = 192 * 1024;

export interface SlicedReplyParts {
  readonly slicer: Slicer;
  readonly work: LongWork;
  /** Where the reply was to go: its protocol and limit hold for all parts. */
  readonly reply: Pick<RespWriter, "protocol" | "limitBytes">;
  /** The text of the error that takes the reply's place where the work throws. */
  readonly textOf: (error: unknown) => string;
}

export class SlicedReply implements RestOfReply {
  readonly #parts: SlicedReplyParts;
  readonly #writer = new RespWriter();
  readonly #steps: Steps;
  readonly #isEnough = () => this.#writer.length >= PART_BYTES;
  /** A part has been sent. */
  #isBegun = false;

  constructor(parts: SlicedReplyParts) {
    this.#parts = parts;
    this.#writer.protocol = parts.reply.protocol;
    this.#writer.limitBytes = parts.reply.limitBytes;
    this.#steps = parts.work.steps(this.#writer);
  }

  get heldBytes(): number {
    return this.#parts.work.heldBytes ?? 0;
  }

  get isPressed(): boolean {
    return this.#parts.work.isPressed === true;
  }

  /** Does the first slice at once: writes the reply where that was all, and else returns a promise of it. Throws as the work does. */
  begin(reply: RespWriter): LaterReply | undefined {
    if (this.#parts.slicer.run(this.#steps, this.#isEnough) !== true) return this.next();
    reply.raw(this.#writer.view());
    return undefined;
  }

  async next(): LaterReply {
    const { slicer, textOf } = this.#parts;
    const writer = this.#writer;
    try {
      let isOver = false;
      while (!isOver && writer.length === 0) {
        isOver = await slicer.next(this.#steps, this.#isEnough);
      }
      return this.#part(isOver ? undefined : this);
    } catch (error) {
      // Behind a part there is no place for an error.
      if (this.#isBegun) throw error;
      writer.errorInstead(0, textOf(error));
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
