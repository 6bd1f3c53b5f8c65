// Writes a long RDB string in steps. Each piece is compressed separately, because concatenated LZF
// data is LZF data too.

import { LZF } from "../base/layouts/rdb.ts";
import type { Steps } from "../store/slices/steps.ts";
import type { LzfPacker } from "./lzf.ts";
import type { RdbOutput } from "./rdb-output.ts";

interface Piece {
  readonly bytes: Uint8Array;
  readonly isPacked: boolean;
  /** The length before compression. */
  readonly length: number;
}

export class PiecedString {
  readonly #packer: LzfPacker;
  readonly #pieces: Piece[] = [];
  /** The last piece that addZeros() has compressed. */
  #zeros: Piece | undefined;
  #length = 0;
  #packedBytes = 0;
  #isPacked = false;

  constructor(packer: LzfPacker) {
    this.#packer = packer;
  }

  /** The size of the encoded string, without its lengths. */
  get size(): number {
    return this.#isPacked ? this.#packedBytes : this.#length;
  }

  /** Appends bytes, which must not be modified later. */
  add(bytes: Uint8Array): void {
    this.#push(this.#pieceOf(bytes));
  }

  addZeros(length: number): void {
    if (this.#zeros?.length !== length) this.#zeros = this.#pieceOf(new Uint8Array(length));
    this.#push(this.#zeros);
  }

  /** Writes the string, and frees its pieces. */
  *write(output: RdbOutput): Steps {
    if (this.#isPacked) output.packedLengths(this.#packedBytes, this.#length);
    else output.length(this.#length);
    for (this.#pieces.reverse(); this.#pieces.length > 0; yield) {
      const { bytes, isPacked } = this.#pieces.pop()!;
      if (isPacked === this.#isPacked) output.raw(bytes);
      else writeLiterals(output, bytes);
    }
  }

  #pieceOf(bytes: Uint8Array): Piece {
    const packed = this.#packer.pack(bytes)?.slice();
    return { bytes: packed ?? bytes, isPacked: packed !== undefined, length: bytes.length };
  }

  #push(piece: Piece): void {
    const { bytes, isPacked, length } = piece;
    this.#pieces.push(piece);
    this.#length += length;
    this.#packedBytes += bytes.length + (isPacked ? 0 : Math.ceil(length / LZF.maxLiterals));
    this.#isPacked ||= isPacked;
  }
}

function writeLiterals(output: RdbOutput, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += LZF.maxLiterals) {
    const run = bytes.subarray(at, at + LZF.maxLiterals);
    output.u8(run.length - 1).raw(run);
  }
}
