// The digits of a double that mean it and no other, nearly always the fewest: Grisu2 (Loitsch,
// "Printing floating-point numbers quickly and accurately with integers", 2010), as Redis has them.

/**
 * What findDigits() has found: `digitCount` letters, the last of which stands for 10^`digitPower`.
 */
export const digits: u32 = <u32>memory.data(32, 8);
export let digitCount: u32 = 0;
export let digitPower: i32 = 0;

/** The first 64 bits of 10^-348, 10^-340 … 10^340, rounded; filled when they are first needed. */
const powers: u32 = <u32>memory.data(87 * 8, 8);
const POWERS: u32 = 87;
const LEAST_POWER: i32 = -348;
/** A long number, 32 bits at a time, the lowest first. */
const long: u32 = <u32>memory.data(96 * 4, 8);

function fillPowers(): void {
  // The first 128 bits of 10^-348.
  store<u64>(long, 0x1732c869cd60e453);
  store<u64>(long, 0xfa8fd5a0081c0288, 8);
  let end = long + 16;
  for (let index: u32 = 0; index < POWERS; index++) {
    const zeros = clz(load<u64>(end - 8));
    const rest = <u64>load<u32>(end - 12) << zeros;
    store<u64>(powers + (index << 3), (load<u64>(end - 8) << zeros) + (((rest >> 31) + 1) >> 1));
    let carry: u64 = 0;
    for (let at = long; at < end || carry != 0; at += 4) {
      carry += <u64>load<u32>(at) * 100_000_000;
      store<u32>(at, <u32>carry);
      carry >>= 32;
      end = max(end, at + 4);
    }
  }
}

/** The upper half of a product, rounded. */
function times(a: u64, b: u64): u64 {
  const low = ((a & 0xffffffff) * (b & 0xffffffff)) >> 32;
  const first = (a >> 32) * (b & 0xffffffff) + low;
  const second = (a & 0xffffffff) * (b >> 32) + (first & 0xffffffff) + 0x80000000;
  return (a >> 32) * (b >> 32) + (first >> 32) + (second >> 32);
}

/** Finds the digits of a finite number above 0. */
export function findDigits(value: f64): void {
  if (load<u64>(powers) == 0) fillPowers();
  const bits = reinterpret<u64>(value);
  const biased = <i32>(bits >> 52);
  const mantissa = (bits & 0xfffffffffffff) | (<u64>(biased != 0) << 52);
  // The number, and the middles between it and its neighbours, each as 64 bits times 2^exponent.
  // Below a power of two the neighbour is nearer.
  const shift = clz(mantissa);
  const middle = mantissa << shift;
  const half: u64 = 1 << (shift - 1);
  const exponent = max(biased, 1) - 1075 - <i32>shift;
  // A power of ten that brings the point to between the bits 32 and 60.
  const index = (<i32>Math.ceil(<f64>(-61 - exponent) * 0.30102999566398114 + 347) >> 3) + 1;
  const power = LEAST_POWER + (index << 3);
  const scale = load<u64>(powers + (index << 3));
  const point = <u64>(-1 - exponent - ((power * 217706) >> 16));
  const high = times(middle + half, scale) - 1;
  let width = high - times(middle - (mantissa == 1 << 52 ? half >> 1 : half), scale) - 1;
  let distance = high - times(middle, scale);

  // Digits of `high`, until what is left of it lies within the width.
  let unit: u64 = 1 << point;
  let place = -power;
  for (; unit <= high / 10; unit *= 10) place++;
  let rest = high;
  let at = digits;
  while (true) {
    store<u8>(at++, <u8>(48 + rest / unit));
    rest %= unit;
    if (rest < width + <u64>(place >= -power)) break;
    if (place-- > -power) {
      unit /= 10;
    } else {
      rest *= 10;
      width *= 10;
      distance *= 10;
    }
  }
  // The last one goes down as long as that brings it nearer to the number.
  while (rest < distance && width - rest >= unit && (rest + unit < distance || distance - rest > rest + unit - distance)) {
    store<u8>(at - 1, load<u8>(at - 1) - 1);
    rest += unit;
  }
  digitCount = at - digits;
  digitPower = place;
}
