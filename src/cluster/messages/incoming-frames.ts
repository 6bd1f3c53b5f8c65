/**
 * Passes on the Pub/Sub frames of another member's process at most once and in order, whichever
 * route they take. A frame that arrives after one with a higher number is discarded.
 */
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { startsWithReset } from "./records.ts";
import type { PacketOf } from "./relay-packets.ts";

export class IncomingFrames {
  readonly runId: string;
  /** True until the sender has reported all its subscriber counts again. */
  lacksCounts = true;
  /** When the last piece arrived, in ms of Runtime.monotonic(). Undefined if none is expected. */
  relayedAt: number | undefined;
  /** The number of the next frame to pass on. */
  #next: number;
  /** The number of the next frame on the direct link. Undefined until the sender has stated it. */
  #nextOnLink: number | undefined;
  /** The pieces of the frame `#next` that have arrived. */
  #pieces = new GrowingBytes();

  /** The frames before `firstUnsent` are skipped, because an earlier process may have had them. */
  constructor(runId: string, firstUnsent: number) {
    this.runId = runId;
    this.#next = firstUnsent;
  }

  resume(number: number): void {
    this.#nextOnLink = number;
    this.#skipTo(number);
  }

  linkClosed(): void {
    this.#nextOnLink = undefined;
  }

  /** Counts a frame from the direct link. Returns false if it must be discarded. */
  admit(body: Uint8Array): boolean {
    if (this.#nextOnLink === undefined) return true;
    if (this.#nextOnLink++ < this.#next) return false;
    this.#complete(body);
    return true;
  }

  /** Calls `take` if the piece completes a frame, and returns the acknowledgement. */
  addPiece(piece: PacketOf<"piece">, take: (body: Uint8Array) => void): PacketOf<"ack"> {
    const { serial, oldest, number, offset, length, bytes } = piece;
    this.#skipTo(oldest);
    const isNext = number === this.#next;
    const hasGap = number > this.#next || (isNext && offset > this.#pieces.length);
    if (isNext && offset === this.#pieces.length && bytes?.length) {
      this.#pieces.add(bytes);
      if (this.#pieces.length >= length) {
        const body = this.#pieces.taken;
        this.#complete(body);
        take(body);
      }
    }
    return {
      type: "ack",
      serial,
      next: this.#next,
      hasGap: Number(hasGap),
      lacksCounts: Number(this.lacksCounts),
    };
  }

  #complete(body: Uint8Array): void {
    if (startsWithReset(body)) this.lacksCounts = false;
    this.#next++;
    this.#discardPieces();
  }

  #skipTo(number: number): void {
    if (number <= this.#next) return;
    this.#next = number;
    this.lacksCounts = true;
    this.#discardPieces();
  }

  #discardPieces(): void {
    if (this.#pieces.length !== 0) this.#pieces = new GrowingBytes();
  }
}
