// Writes a long RDB string in steps. Each piece is compressed separately, because concatenated LZF
// data is LZF data too. The compressed length precedes the data, so the pieces are read twice.

import { LZF } from "../base/layouts/rdb.ts";
import type { Steps } from "../store/slices/steps.ts";
import { LzfPacker } from "./lzf.ts";
import type { RdbOutput } from "./rdb-output.ts";

export const PIECE_BYTES = 64 * 1024;

/** Returns up to PIECE_BYTES bytes of a string. It may return undefined if they are all zero. */
export type ReadPiece = (at: number, length: number) => Uint8Array | undefined;

/** Like RdbOutput.string(), in steps. The bytes must not be modified meanwhile. */
export function* writeString(output: RdbOutput, bytes: Uint8Array): Steps {
  if (bytes.length <= PIECE_BYTES) output.string(bytes);
  else yield* writePieces(output, bytes.length, (at, length) => bytes.subarray(at, at + length));
}

export function* writePieces(output: RdbOutput, length: number, read: ReadPiece): Steps {
  const packer = new LzfPacker();
  const zeros = new Uint8Array(Math.min(length, PIECE_BYTES));
  let packedZeros: Uint8Array | undefined;
  const pieceAt = (at: number, mayPack: boolean) => {
    const size = Math.min(PIECE_BYTES, length - at);
    const stored = read(at, size);
    const bytes = stored ?? zeros.subarray(0, size);
    if (!mayPack) return { bytes };
    if (stored !== undefined || size < PIECE_BYTES) return { bytes, packed: packer.pack(bytes) };
    packedZeros ??= packer.pack(zeros)!.slice();
    return { bytes, packed: packedZeros };
  };
  let packedBytes = 0;
  for (let at = 0; at < length; at += PIECE_BYTES) {
    const { bytes, packed } = pieceAt(at, true);
    packedBytes += packed?.length ?? bytes.length + Math.ceil(bytes.length / LZF.maxLiterals);
    yield;
  }
  const isPacked = packedBytes < length;
  if (isPacked) output.packedLengths(packedBytes, length);
  else output.length(length);
  for (let at = 0; at < length; at += PIECE_BYTES) {
    const { bytes, packed } = pieceAt(at, isPacked);
    if (isPacked && packed === undefined) writeLiterals(output, bytes);
    else output.raw(packed ?? bytes);
    yield;
  }
}

function writeLiterals(output: RdbOutput, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += LZF.maxLiterals) {
    const run = bytes.subarray(at, at + LZF.maxLiterals);
    output.u8(run.length - 1).raw(run);
  }
}
