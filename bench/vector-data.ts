// The data of the vector benchmarks: the pictures of Fashion-MNIST, from Debian's package.

import { existsSync, readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { MissingProgramError } from "./processes.ts";

export const DIMENSIONS = 784;

export interface VectorData {
  readonly vectors: readonly Float32Array[];
  /** The class of each vector, from 0 to 9. */
  readonly classes: Uint8Array;
  /** Pictures of the test set, which are not among the vectors. */
  readonly queries: readonly Float32Array[];
}

const FOLDER = "/usr/share/datasets/fashion-mnist";
const IMAGES_HEADER_BYTES = 16;
const LABELS_HEADER_BYTES = 8;

export function readVectorData(quick: boolean): VectorData {
  if (!existsSync(FOLDER)) {
    throw new MissingProgramError(`${FOLDER} is missing. Run: apt install dataset-fashion-mnist`);
  }
  return {
    vectors: readPictures("train-images-idx3", quick ? 10_000 : 50_000),
    classes: readFile("train-labels-idx1").subarray(LABELS_HEADER_BYTES),
    queries: readPictures("t10k-images-idx3", quick ? 300 : 500),
  };
}

function readFile(name: string): Uint8Array {
  return gunzipSync(readFileSync(`${FOLDER}/${name}-ubyte.gz`));
}

function readPictures(name: string, count: number): Float32Array[] {
  const pixels = readFile(name).subarray(IMAGES_HEADER_BYTES);
  return Array.from({ length: count }, (_, i) =>
    rotate(new Float32Array(pixels.subarray(i * DIMENSIONS, (i + 1) * DIMENSIONS))),
  );
}

const HALF = DIMENSIONS / 2;
const ROTATION_ROUNDS = 10;
const COSINES = Float64Array.from({ length: HALF }, (_, i) => Math.cos(i * i));
const SINES = Float64Array.from({ length: HALF }, (_, i) => Math.sin(i * i));

/**
 * Applies a fixed rotation, which preserves distances. Pixels have only eight bits, so they would
 * favor an index that quantizes. Each round rotates pairs of elements and interleaves them.
 */
function rotate(vector: Float32Array): Float32Array {
  let from = vector;
  let to: Float32Array = new Float32Array(DIMENSIONS);
  for (let round = 0; round < ROTATION_ROUNDS; round++) {
    for (let i = 0; i < HALF; i++) {
      to[2 * i] = COSINES[i]! * from[i]! - SINES[i]! * from[HALF + i]!;
      to[2 * i + 1] = SINES[i]! * from[i]! + COSINES[i]! * from[HALF + i]!;
    }
    [from, to] = [to, from];
  }
  return from;
}
