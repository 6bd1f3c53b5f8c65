// Finds decimal digits that uniquely identify a double, and are nearly always the shortest such
// digits. Like Redis, it uses Grisu2 (Loitsch, "Printing floating-point numbers quickly and
// accurately with integers", 2010).

/** The result of findDigits(): `digitCount` ASCII digits, the last with weight 10^`digitPower`. */
export const digits: u32 = <u32>memory.data(32, 8);
export let digitCount: u32 = 0;
export let digitPower: i32 = 0;

/** The leading 64 bits of 10^-348, 10^-340 … 10^340, rounded. Filled on first use. */
const powers: u32 = <u32>memory.data(87 * 8, 8);
const POWERS: u32 = 87;
const LEAST_POWER: i32 = -348;
/** A big integer in 32-bit limbs, least significant first. */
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

/** Returns the upper 64 bits of a product, rounded. */
function times(a: u64, b: u64): u64 {
  const low = ((a & 0xffffffff) * (b & 0xffffffff)) >> 32;
  const first = (a >> 32) * (b & 0xffffffff) + low;
  const second = (a & 0xffffffff) * (b >> 32) + (first & 0xffffffff) + 0x80000000;
  return (a >> 32) * (b >> 32) + (first >> 32) + (second >> 32);
}

/** Finds the digits of a finite positive number. */
export function findDigits(value: f64): void {
  if (load<u64>(powers) == 0) fillPowers();
  const bits = reinterpret<u64>(value);
  const biased = <i32>(bits >> 52);
  const mantissa = (bits & 0xfffffffffffff) | (<u64>(biased != 0) << 52);
  // The value and the midpoints to its neighbours, each as 64 bits times 2^exponent. The lower
  // neighbour of a power of two is closer.
  const shift = clz(mantissa);
  const middle = mantissa << shift;
  const half: u64 = 1 << (shift - 1);
  const exponent = max(biased, 1) - 1075 - <i32>shift;
  // Choose a power of ten that moves the binary point to between bits 32 and 60.
  const index = (<i32>Math.ceil(<f64>(-61 - exponent) * 0.30102999566398114 + 347) >> 3) + 1;
  const power = LEAST_POWER + (index << 3);
  const scale = load<u64>(powers + (index << 3));
  const point = <u64>(-1 - exponent - ((power * 217706) >> 16));
  const high = times(middle + half, scale) - 1;
  let width = high - times(middle - (mantissa == 1 << 52 ? half >> 1 : half), scale) - 1;
  let distance = high - times(middle, scale);

  // Generate digits of `high` until the remainder is within `width`.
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
  // Decrement the last digit while that brings the result closer to the value.
  while (rest < distance && width - rest >= unit && (rest + unit < distance || distance - rest > rest + unit - distance)) {
    store<u8>(at - 1, load<u8>(at - 1) - 1);
    rest += unit;
  }
  digitCount = at - digits;
  digitPower = place;
}
