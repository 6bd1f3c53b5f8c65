/** A stream whose bytes leave only when the disk has what they speak of. */
import { ForwardingStream } from "../../transport/forwarding-stream.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { WaitingTask } from "./waiting.ts";

/** What says when that is. */
export interface Settling {
  readonly isSettled: boolean;
  /** Writes what has changed; false: it could not. */
  flush(): boolean;
  /**
   * Calls `task` once, when all that has changed until now is settled, with the number that this
   * returned or a later one; never before this returns. What was asked for before has a lower or
   * the same number. `isKept`: false where the disk did not take it.
   */
  whenSettled(task: WaitingTask): number;
}

export class HeldStream extends ForwardingStream {
  readonly #settling: Settling;
  readonly #isAtOnce: boolean;
  #handler: StreamHandler | undefined;
  #held: { readonly round: number; readonly bytes: Uint8Array }[] = [];
  #heldBytes = 0;
  /** What to do behind the bytes that are held. */
  #ending: (() => void) | undefined;
  readonly #letGo = (round: number, isKept: boolean) => {
    // Whether what was to be said is true nobody knows.
    if (isKept) this.#release(round);
    else this.inner.destroy();
  };

  /**
   * `writes`: when what has changed is written, where something waits for it: with all that the
   * turn brings, or, for what leaves at the end of a turn anyway, at once.
   */
  constructor(stream: ByteStream, settling: Settling, writes: "with the turn" | "at once") {
    super(stream);
    this.#isAtOnce = writes === "at once";
    this.#settling = settling;
  }

  override get bufferedBytes(): number {
    return this.inner.bufferedBytes + this.#heldBytes;
  }

  override start(handler: StreamHandler): void {
    this.#handler = handler;
    this.inner.start(handler);
  }

  override write(bytes: Uint8Array): void {
    if (this.#isAtOnce) this.#settling.flush();
    if (this.#heldBytes === 0 && this.#settling.isSettled) {
      this.inner.write(bytes);
      return;
    }
    if (bytes.length === 0) return;
    const round = this.#settling.whenSettled(this.#letGo);
    this.#held.push({ round, bytes: bytes.slice() });
    this.#heldBytes += bytes.length;
  }

  #release(round: number): void {
    const held = this.#held;
    const later = held.findIndex((part) => part.round > round);
    this.#held = later === -1 ? [] : held.splice(later);
    for (const { bytes } of held) {
      this.#heldBytes -= bytes.length;
      this.inner.write(bytes);
    }
    if (this.#heldBytes !== 0) return;
    this.#ending?.();
    // Who has waited for the bytes to leave hears of it from the stream only where it could not
    // take them at once.
    if (held.length !== 0 && this.inner.bufferedBytes === 0) this.#handler?.drained();
  }

  override end(graceMs?: number): void {
    if (this.#heldBytes === 0) this.inner.end(graceMs);
    else this.#ending = () => this.inner.end(graceMs);
  }
}
