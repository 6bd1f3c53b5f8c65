// Exact distances, estimates and lower bounds.
//
// A *distance* is what a query reports: the squared Euclidean distance for L2, 1 - cos for COSINE,
// and 1 - a·b for IP. The graph is built from *separations*, which differ from distances only for
// IP. An inner product does not measure closeness: a vector need not be its own nearest neighbor.
// The separation for IP is |a - b|² / (|a|² |b|²), the squared distance after inversion in the unit
// sphere. The inversion brings together the long vectors, which are the likely results.

import { errorOf, queryOriginal, scaleOf, squaredLength } from "./codes";
import { batch, codeOf, estimates, HEADER_BYTES, Metric, metric, originalOf, queryCode, width } from "./layout";
import { codeProduct, dotProduct, queryProducts, squaredDistance } from "./products";

/**
 * Codes are trusted only if they are this many times further apart than their rounding errors.
 * Otherwise the originals are compared, so the graph also works for data that eight bits cannot
 * resolve, such as coordinates within one city.
 */
const TRUSTED_ERROR_MULTIPLE: f64 = 6;
/** The share of the vectors' lengths by which bounds are widened to cover floating-point errors. */
const BOUND_SLACK: f64 = 1e-6;
/** A smaller cosine distance is the rounding error of parallel vectors. */
const MIN_COSINE_DISTANCE: f64 = 1e-14;

/** Returns the exact distance between the query and a vector. */
export function distanceTo(id: u32): f32 {
  const original = originalOf(id);
  if (metric == Metric.InnerProduct) return <f32>(1 - dotProduct(queryOriginal, original));
  return <f32>exactGap(queryOriginal, original);
}

/** Sets `estimates` to lower bounds of the distances between the query and the IDs in `batch`. */
export function lowerBounds(count: u32): void {
  multiplyBatch(count);
  const queryLength = sqrt(squaredLength(queryCode));
  const queryError = errorOf(queryCode) + BOUND_SLACK * queryLength;
  for (let i: u32 = 0; i < count; i++) {
    const code = codeOf(batchId(i));
    const product = batchProduct(i, code);
    const length = sqrt(squaredLength(code));
    const error = errorOf(code) + BOUND_SLACK * length;
    if (metric == Metric.InnerProduct) {
      // By the Cauchy-Schwarz inequality.
      setEstimate(i, 1 - (product + queryLength * error + queryError * (length + error)));
    } else {
      // By the triangle inequality.
      const gap = sqrt(abs(squaredGap(queryCode, code, product))) - queryError - error;
      setEstimate(i, gap > 0 ? gap * gap : 0);
    }
  }
}

/** Sets `estimates` to the distances or separations between the query and the IDs in `batch`. */
export function estimateBatch(count: u32, asSeparations: bool): void {
  prefetchBatch(count);
  multiplyBatch(count);
  for (let i: u32 = 0; i < count; i++) {
    const id = batchId(i);
    const code = codeOf(id);
    const product = batchProduct(i, code);
    const gap = squaredGap(queryCode, code, product);
    if (asSeparations || metric != Metric.InnerProduct) {
      setEstimate(i, refine(gap, queryCode, code, queryOriginal, id));
    } else {
      setEstimate(i, isTrusted(gap, queryCode, code) ? 1 - product : <f64>distanceTo(id));
    }
  }
}

/** Estimates the separation of two stored vectors. It is exactly 0 for duplicates. */
export function separation(id: u32, other: u32): f32 {
  const a = codeOf(id);
  const b = codeOf(other);
  const product = scaleOf(a) * scaleOf(b) * codeProduct(a, b);
  return <f32>refine(squaredGap(a, b, product), a, b, originalOf(id), other);
}

@inline
export function batchId(index: u32): u32 {
  return load<u32>(batch + 4 * index);
}

@inline
export function setBatchId(index: u32, id: u32): void {
  store<u32>(batch + 4 * index, id);
}

@inline
export function estimateAt(index: u32): f32 {
  return load<f32>(estimates + 4 * index);
}

@inline
function setEstimate(index: u32, value: f64): void {
  store<f32>(estimates + 4 * index, <f32>value);
}

/** Turns the squared gap between the codes `a` and `b` into the separation of their vectors. */
@inline
function refine(gap: f64, a: usize, b: usize, originalOfA: usize, idOfB: u32): f64 {
  const refined = isTrusted(gap, a, b) ? gap : exactGap(originalOfA, originalOf(idOfB));
  return metric == Metric.InnerProduct ? refined / (squaredLength(a) * squaredLength(b)) : refined;
}

/** Computes from two originals the value that `squaredGap` approximates. */
function exactGap(a: usize, b: usize): f64 {
  if (metric != Metric.Cosine) return squaredDistance(a, b);
  const lengths = sqrt(squaredLength(a) * squaredLength(b));
  // A zero vector has no direction, and counts as orthogonal to all vectors.
  if (lengths == 0) return 1;
  const distance = 1 - dotProduct(a, b) / lengths;
  return distance < MIN_COSINE_DISTANCE ? 0 : distance;
}

/** Returns the squared Euclidean distance of two codes, given their dot product. */
@inline
function squaredGap(a: usize, b: usize, product: f64): f64 {
  return squaredLength(a) + squaredLength(b) - 2 * product;
}

@inline
function isTrusted(gap: f64, a: usize, b: usize): bool {
  const squaredErrors = errorOf(a) * errorOf(a) + errorOf(b) * errorOf(b);
  const slack = BOUND_SLACK * BOUND_SLACK * squaredLength(a);
  return gap > TRUSTED_ERROR_MULTIPLE * TRUSTED_ERROR_MULTIPLE * squaredErrors + slack;
}

/** Writes the integer dot products of the query and the IDs in `batch` to `estimates`. */
function multiplyBatch(count: u32): void {
  v128.store(batch + 4 * count, i32x4.splat(batchId(0)));
  for (let i: u32 = 0; i < count; i += 4) {
    const products = queryProducts(
      codeOf(batchId(i)),
      codeOf(batchId(i + 1)),
      codeOf(batchId(i + 2)),
      codeOf(batchId(i + 3)),
    );
    v128.store(estimates + 4 * i, products);
  }
}

@inline
function batchProduct(index: u32, code: usize): f64 {
  return scaleOf(queryCode) * scaleOf(code) * load<i32>(estimates + 4 * index);
}

/**
 * Reads one byte from each cache line of the batch's codes, so that the processor fetches the lines
 * in parallel. WebAssembly has no prefetch instruction.
 */
function prefetchBatch(count: u32): void {
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const code = codeOf(batchId(i));
    const last = code + HEADER_BYTES + width - 1;
    for (let at = code; at < last; at += 64) sum += load<u8>(at);
    sum += load<u8>(last);
  }
  // The store keeps the compiler from removing the loads.
  store<u32>(estimates, sum);
}
