// The SIMD loops over the elements of vectors. The arguments are addresses of codes or originals.

import { HEADER_BYTES, queryCode, width } from "./layout";

/** Returns the dot product of two originals. Sums of f64 cannot overflow for any f32 elements. */
export function dotProduct(a: usize, b: usize): f64 {
  let low = f64x2.splat(0);
  let high = low;
  for (const end = a + 4 * width; a < end; a += 16, b += 16) {
    low = f64x2.add(low, f64x2.mul(lowPair(a), lowPair(b)));
    high = f64x2.add(high, f64x2.mul(highPair(a), highPair(b)));
  }
  return sumOfFloats(f64x2.add(low, high));
}

/** Returns the squared Euclidean distance of two originals. */
export function squaredDistance(a: usize, b: usize): f64 {
  let low = f64x2.splat(0);
  let high = low;
  for (const end = a + 4 * width; a < end; a += 16, b += 16) {
    low = addSquares(low, f64x2.sub(lowPair(a), lowPair(b)));
    high = addSquares(high, f64x2.sub(highPair(a), highPair(b)));
  }
  return sumOfFloats(f64x2.add(low, high));
}

/** Returns the dot product of the elements of two stored codes. */
export function codeProduct(a: usize, b: usize): i32 {
  let sum = i32x4.splat(0);
  for (const end = a + width; a < end; a += 16, b += 16) {
    sum = addProducts(sum, a, v128.load8x8_s(b, HEADER_BYTES), v128.load8x8_s(b, HEADER_BYTES + 8));
  }
  return sumOfIntegers(sum);
}

/**
 * Returns the dot products of the query's code with four stored codes. Reading four codes at once
 * overlaps their cache misses, and loads the query only once.
 */
export function queryProducts(a: usize, b: usize, c: usize, d: usize): v128 {
  let sumA = i32x4.splat(0);
  let sumB = sumA;
  let sumC = sumA;
  let sumD = sumA;
  for (let at: usize = 0, query = queryCode, end = width; at < end; at += 16, query += 32) {
    const low = v128.load(query, HEADER_BYTES);
    const high = v128.load(query, HEADER_BYTES + 16);
    sumA = addProducts(sumA, a + at, low, high);
    sumB = addProducts(sumB, b + at, low, high);
    sumC = addProducts(sumC, c + at, low, high);
    sumD = addProducts(sumD, d + at, low, high);
  }
  return i32x4(sumOfIntegers(sumA), sumOfIntegers(sumB), sumOfIntegers(sumC), sumOfIntegers(sumD));
}

/** Returns the largest absolute value among the elements of an original. */
export function largestMagnitude(original: usize): f32 {
  let largest = f32x4.splat(0);
  for (const end = original + 4 * width; original < end; original += 16) {
    largest = f32x4.pmax(largest, f32x4.abs(v128.load(original, HEADER_BYTES)));
  }
  return max(
    max(f32x4.extract_lane(largest, 0), f32x4.extract_lane(largest, 1)),
    max(f32x4.extract_lane(largest, 2), f32x4.extract_lane(largest, 3)),
  );
}

/** Loads the first two elements of an original as f64. */
@inline
export function lowPair(original: usize): v128 {
  return f64x2.promote_low_f32x4(v128.load64_zero(original, HEADER_BYTES));
}

@inline
function highPair(original: usize): v128 {
  return f64x2.promote_low_f32x4(v128.load64_zero(original, HEADER_BYTES + 8));
}

@inline
export function addSquares(sum: v128, pair: v128): v128 {
  return f64x2.add(sum, f64x2.mul(pair, pair));
}

@inline
export function sumOfFloats(pair: v128): f64 {
  return f64x2.extract_lane(pair, 0) + f64x2.extract_lane(pair, 1);
}

/** Multiplies the first 16 elements of a code by the 16-bit integers in `low` and `high`. */
@inline
function addProducts(sum: v128, code: usize, low: v128, high: v128): v128 {
  const first = i32x4.dot_i16x8_s(v128.load8x8_s(code, HEADER_BYTES), low);
  const second = i32x4.dot_i16x8_s(v128.load8x8_s(code, HEADER_BYTES + 8), high);
  return i32x4.add(sum, i32x4.add(first, second));
}

@inline
function sumOfIntegers(lanes: v128): i32 {
  const pairs = i32x4.add(lanes, v128.shuffle<i32>(lanes, lanes, 2, 3, 0, 1));
  return i32x4.extract_lane(pairs, 0) + i32x4.extract_lane(pairs, 1);
}
