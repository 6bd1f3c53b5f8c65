// Scalar quantization. Each vector is stored twice: as the original, and as a code of a quarter of
// the size. Searches read codes, and compute exact distances only for the best candidates.
//
//   original:  | squared length: f64 | unused: 8 bytes         | elements: f32 ... |
//   code:      | squared length: f64 | scale: f32 | error: f32 | elements: i8 ...  |
//
// A code stands for the vector `scale * elements`, and its length is the length of that vector.
// `error` is the Euclidean distance between that vector and the encoded one. Each code has its own
// scale, so quantization needs no training. The code of a query has i16 elements.

import { codeOf, HEADER_BYTES, input, Metric, metric, originalBytes, originalOf, queryCode, width } from "./layout";
import { addSquares, dotProduct, largestMagnitude, lowPair, sumOfFloats } from "./products";

/**
 * For COSINE, vectors are scaled to this squared length before they are encoded. Their squared
 * Euclidean distance is then 1 - cos, so the codes of L2 and COSINE are compared in the same way.
 */
const COSINE_SQUARED_LENGTH: f64 = 0.5;
/** Adding this number to an f64 rounds it, and leaves the integer in the low bits of the sum. */
const ROUNDING_BIAS: f64 = 6755399441055744; // 1.5 * 2^52

/** The original of the current query. */
export let queryOriginal: usize = 0;

/** Stores the vector in `input` under an ID. */
export function storeInput(id: u32): void {
  store<f64>(input, dotProduct(input, input));
  memory.copy(originalOf(id), input, originalBytes());
  encode<i8>(input, codeOf(id), i8.MAX_VALUE);
}

/** Makes the vector in `input` the current query. */
export function encodeQuery(): void {
  store<f64>(input, dotProduct(input, input));
  setQuery(input);
}

export function setQuery(original: usize): void {
  queryOriginal = original;
  // The dot product with a stored code must fit in an i32.
  const largest = i32.MAX_VALUE / (<i32>width * i8.MAX_VALUE);
  encode<i16>(original, queryCode, min<i32>(largest, i16.MAX_VALUE));
}

@inline
export function squaredLength(codeOrOriginal: usize): f64 {
  return load<f64>(codeOrOriginal);
}

@inline
export function scaleOf(code: usize): f64 {
  return load<f32>(code, 8);
}

@inline
export function errorOf(code: usize): f64 {
  return load<f32>(code, 12);
}

/** Writes a code whose elements are between `-largest` and `largest`. */
function encode<Element>(original: usize, code: usize, largest: i32): void {
  const isScaled = metric == Metric.Cosine && squaredLength(original) > 0;
  const factor: f64 = isScaled ? sqrt(COSINE_SQUARED_LENGTH / squaredLength(original)) : 1;
  const scale = <f64>max(<f32>((factor * largestMagnitude(original)) / largest), f32.MIN_NORMAL_VALUE);

  const multiplier = f64x2.splat(factor / scale);
  const bias = f64x2.splat(ROUNDING_BIAS);
  let squares = f64x2.splat(0);
  let errors = squares;
  for (let at: usize = 0, end = width; at < end; at += 2) {
    const exact = f64x2.mul(lowPair(original + 4 * at), multiplier);
    const biased = f64x2.add(exact, bias);
    const rounded = f64x2.sub(biased, bias);
    squares = addSquares(squares, rounded);
    errors = addSquares(errors, f64x2.sub(exact, rounded));
    const target = code + at * sizeof<Element>();
    store<Element>(target, i32x4.extract_lane(biased, 0), HEADER_BYTES);
    store<Element>(target, i32x4.extract_lane(biased, 2), HEADER_BYTES + sizeof<Element>());
  }
  store<f64>(code, sumOfFloats(squares) * scale * scale);
  store<f32>(code, <f32>scale, 8);
  store<f32>(code, <f32>(sqrt(sumOfFloats(errors)) * scale), 12);
}
