// Decodes floating-point numbers of 16 bits. An infinity is returned as NaN.

/** Decodes an IEEE 754 binary16. */
export const float16 = (bits: number): number => decode(bits, 10, 2 ** -24);

/** Decodes a bfloat16, which is the upper half of a float32. */
export const bfloat16 = (bits: number): number => decode(bits, 7, 2 ** -133);

/** `unit` is the smallest positive number of the format. */
function decode(bits: number, fractionBits: number, unit: number): number {
  const one = 1 << fractionBits;
  const exponent = (bits & 0x7fff) >> fractionBits;
  const fraction = bits & (one - 1);
  if (exponent === 0x7fff >> fractionBits) return Number.NaN;
  const units = exponent === 0 ? fraction : (one + fraction) * 2 ** (exponent - 1);
  return (bits & 0x8000 ? -units : units) * unit;
}
