// Accumulates a long HTTP reply in chunks, with a limit on the memory that it uses.

import { concat, joined } from "../../codec/concat.ts";

/** A fragment of an encoded reply. */
export type Piece = string | Uint8Array | WrittenReply;

/** Text and short byte arrays are merged into parts of about this length. */
const PART_LENGTH = 64 * 1024;

/** A long reply that is encoded piece by piece as it arrives. */
export class WrittenReply {
  readonly type = "written";
  readonly #mostBytes: number;
  #parts: Uint8Array[] = [];
  #text = "";
  /** Byte arrays that are still too short to form a part. */
  #short: Uint8Array[] = [];
  #shortBytes = 0;
  #length = 0;

  /** A reply longer than `mostBytes` is counted but not stored. */
  constructor(mostBytes: number) {
    this.#mostBytes = mostBytes;
  }

  /** The total length in bytes, including bytes that were not stored. */
  get length(): number {
    this.#endPart();
    return this.#length;
  }

  /** Appends a piece, whose bytes must not change afterwards. */
  add(piece: Piece): void {
    if (typeof piece === "string") {
      if (this.#shortBytes !== 0) this.#endPart();
      this.#text += piece;
      if (this.#text.length >= PART_LENGTH) this.#endPart();
    } else if (piece instanceof WrittenReply) {
      this.#endPart();
      const { length } = piece;
      this.#keep(piece.takeParts(), length);
    } else {
      if (this.#text !== "") this.#endPart();
      this.#short.push(piece);
      this.#shortBytes += piece.length;
      if (this.#shortBytes >= PART_LENGTH) this.#endPart();
    }
  }

  /** Removes and returns the stored parts. */
  takeParts(): readonly Uint8Array[] {
    this.#endPart();
    const parts = this.#parts;
    this.#parts = [];
    return parts;
  }

  #endPart(): void {
    if (this.#text !== "") {
      const part = TEXT.encode(this.#text);
      this.#text = "";
      this.#keep([part], part.length);
    }
    if (this.#shortBytes !== 0) {
      this.#keep([joined(this.#short)], this.#shortBytes);
      this.#short = [];
      this.#shortBytes = 0;
    }
  }

  #keep(parts: readonly Uint8Array[], length: number): void {
    this.#length += length;
    if (this.#length > this.#mostBytes) this.#parts = [];
    else for (const part of parts) this.#parts.push(part);
  }
}

export type WebBody = string | WrittenReply;

/** Joins pieces into one body, which is a string if all pieces are strings. */
export function joinPieces(pieces: readonly Piece[]): WebBody {
  if (pieces.every((piece) => typeof piece === "string")) return pieces.join("");
  const whole = new WrittenReply(Number.POSITIVE_INFINITY);
  for (const piece of pieces) whole.add(piece);
  return whole;
}

/** Returns a body as one string or array. This consumes the body, as streamOf() does. */
export const wholeBody = (body: WebBody): string | Uint8Array<ArrayBuffer> =>
  typeof body === "string" ? body : concat(body.takeParts());

/** Returns the parts of a body as a stream, which a Response does not copy. */
export const streamOf = (body: WrittenReply): ReadableStream<Uint8Array> =>
  new ReadableStream({
    start(controller) {
      for (const part of body.takeParts()) controller.enqueue(part);
      controller.close();
    },
  });

const TEXT = new TextEncoder();
