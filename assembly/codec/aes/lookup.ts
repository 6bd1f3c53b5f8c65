// Building blocks of vector-permute AES: splitting bytes into nibbles, computing the two halves p
// and q of an inverse, and applying a map that is stored as two tables. The tables are derived in
// test/reference/aes-tables.ts.

/** Returns the low four bits of every byte. `nibble` holds the NIBBLE mask. */
// @ts-ignore: decorator
@inline
export function low(x: v128, nibble: v128): v128 {
  return v128.and(x, nibble);
}

/** Returns the high four bits of every byte. */
// @ts-ignore: decorator
@inline
export function high(x: v128, nibble: v128): v128 {
  return v128.and(i16x8.shr_u(x, 4), nibble);
}

/** Returns the p half of the inverse of x. See test/reference/aes-tables.ts. */
// @ts-ignore: decorator
@inline
export function pOf(x: v128, nibble: v128, inverse: v128, aOver: v128): v128 {
  const i = high(x, nibble);
  const k = low(x, nibble);
  const sum = v128.xor(i8x16.swizzle(inverse, i), i8x16.swizzle(aOver, k));
  return v128.xor(i8x16.swizzle(inverse, sum), v128.xor(i, k));
}

/** Returns the q half of the inverse of x. */
// @ts-ignore: decorator
@inline
export function qOf(x: v128, nibble: v128, inverse: v128, aOver: v128): v128 {
  const i = high(x, nibble);
  const k = low(x, nibble);
  const sum = v128.xor(i8x16.swizzle(inverse, v128.xor(i, k)), i8x16.swizzle(aOver, k));
  return v128.xor(i8x16.swizzle(inverse, sum), i);
}

/** Applies the map whose two tables are stored consecutively at `table`. */
// @ts-ignore: decorator
@inline
export function times(table: u32, p: v128, q: v128): v128 {
  return v128.xor(i8x16.swizzle(v128.load(table), p), i8x16.swizzle(v128.load(table, 16), q));
}
