/**
 * Reads the replies that take less time to parse than to pass through WebAssembly: one scalar, or a
 * series of integers. Anything invalid, incomplete or near a limit is left to the WebAssembly
 * parser, which is the only source of errors.
 */

const LF = 10;
const CR = 13;
const BULK = 36;
const SIMPLE = 43;
const MINUS = 45;
const ZERO = 48;
const ONE = 49;
const INTEGER = 58;
const NULL = 95;

/** Every integer with this many digits is a safe integer. */
const MAX_DIGITS = 15;
const MAX_INTEGER_BYTES = MAX_DIGITS + 4;
const MAX_LINE_BYTES = 64;
const MAX_LENGTH = 1024 * 1024;
/** A series uses 32-bit arithmetic. WebAssembly is as fast for longer integers. */
const SERIES_DIGITS = 9;
const MAX_SERIES_BYTES = 64 * 1024;
/** A shorter series does not pay for being joined with the replies after it. */
const MIN_PARTIAL_SERIES = 16;
const LONG_INPUT_BYTES = 2048;

/** Reads the lines of replies, within limits that are far below those of the WebAssembly parser. */
export class LineReader {
  /** The offset after the last line or reply that was read. */
  end = 0;

  /** Reads a length or a count, which has no leading zeros. Returns -1 for any other line. */
  length(bytes: Uint8Array, start: number): number {
    const length = this.digits(bytes, start);
    return length > MAX_LENGTH || (bytes[start] === ZERO && this.end > start + 3) ? -1 : length | 0;
  }

  /** Reads a line of decimal digits. Returns -1 for any other line. */
  digits(bytes: Uint8Array, start: number): number {
    const last = Math.min(bytes.length, start + MAX_DIGITS);
    let number = 0;
    let at = start;
    for (; at < last; at++) {
      const digit = bytes[at]! - ZERO;
      if (digit < 0 || digit > 9) break;
      number = number * 10 + digit;
    }
    return at !== start && this.endsLine(bytes, at) ? number : -1;
  }

  /** Reads a short ASCII line, and returns the offset of its CR. Returns -1 for any other line. */
  lineEnd(bytes: Uint8Array, start: number): number {
    const last = Math.min(bytes.length, start + MAX_LINE_BYTES);
    let at = start;
    while (at < last && bytes[at]! > CR && bytes[at]! < 0x80) at++;
    return this.endsLine(bytes, at) ? at : -1;
  }

  /** If CRLF is at `at`, moves `end` after it and returns true. */
  endsLine(bytes: Uint8Array, at: number): boolean {
    if (at + 2 > bytes.length || bytes[at] !== CR || bytes[at + 1] !== LF) return false;
    this.end = at + 2;
    return true;
  }
}

/** Reads scalar replies. A subclass creates their values. */
export abstract class ScalarReader<Value> extends LineReader {
  /** A reused buffer for consecutive integer replies. Copying it is faster than growing an array. */
  readonly #numbers: number[] = [];

  protected abstract null(): Value;
  protected abstract integer(value: number): Value;
  /** Converts the first `count` numbers to a new array. */
  protected abstract integers(numbers: readonly number[], count: number): Value[];
  protected abstract simple(bytes: Uint8Array, start: number, end: number): Value;
  protected abstract bulk(bytes: Uint8Array, start: number, end: number): Value;

  /** Returns the first replies at `at`, or undefined if WebAssembly should parse all of them. */
  leading(bytes: Uint8Array, at: number): Value[] | undefined {
    if (at >= bytes.length) return undefined;
    const type = bytes[at];
    const length = bytes.length - at;
    if (type === BULK || length <= (type === INTEGER ? MAX_INTEGER_BYTES : MAX_LINE_BYTES)) {
      const value = this.scalar(bytes, at, bytes.length);
      if (value !== undefined) return [value];
    }
    // In short input, a series that ends early would waste a large share of the time.
    const isSeries = type === INTEGER && (length >= LONG_INPUT_BYTES || endsWithInteger(bytes));
    return isSeries ? this.#series(bytes, at) : undefined;
  }

  /** Returns the scalar at `at`, or undefined if there is none or it ends before `minEnd`. */
  scalar(bytes: Uint8Array, at: number, minEnd: number): Value | undefined {
    if (at + 3 > bytes.length) return undefined;
    const type = bytes[at];
    if (type === BULK) return this.#bulk(bytes, at + 1, minEnd);
    if (type === INTEGER) {
      const isNegative = bytes[at + 1] === MINUS;
      const size = this.digits(bytes, isNegative ? at + 2 : at + 1);
      if (size < 0 || this.end < minEnd) return undefined;
      return this.integer(isNegative ? 0 - size : size);
    }
    if (type === SIMPLE) {
      const end = this.lineEnd(bytes, at + 1);
      return end < 0 || this.end < minEnd ? undefined : this.simple(bytes, at + 1, end);
    }
    const isNull = type === NULL && this.endsLine(bytes, at + 1);
    return isNull && this.end >= minEnd ? this.null() : undefined;
  }

  #bulk(bytes: Uint8Array, at: number, minEnd: number) {
    if (bytes[at] === MINUS) {
      const isNull = bytes[at + 1] === ONE && this.endsLine(bytes, at + 2);
      return isNull && this.end >= minEnd ? this.null() : undefined;
    }
    const length = this.length(bytes, at);
    const start = this.end;
    const end = start + length;
    if (length < 0 || end + 2 < minEnd || !this.endsLine(bytes, end)) return undefined;
    return this.bulk(bytes, start, end);
  }

  /** Reads consecutive integers. The loop calls nothing, so that its state stays in registers. */
  #series(bytes: Uint8Array, start: number): Value[] | undefined {
    const series = this.#numbers;
    // The loop over digits needs no limit, because it stops at `last` or earlier.
    let last = Math.min(bytes.length - 2, start + MAX_SERIES_BYTES) | 0;
    while (last > start && bytes[last]! >= MINUS && bytes[last]! < INTEGER) last--;
    let count = 0;
    let end = start | 0;
    while (end < last && bytes[end] === INTEGER) {
      let at = (end + 1) | 0;
      const isNegative = bytes[at] === MINUS;
      if (isNegative) at++;
      let size = bytes[at]! - ZERO;
      if (size >>> 0 > 9) break;
      let digit = bytes[++at]! - ZERO;
      while (digit >>> 0 <= 9) {
        size = (Math.imul(size, 10) + digit) | 0;
        at = (at + 1) | 0;
        digit = bytes[at]! - ZERO;
      }
      if (digit !== CR - ZERO || bytes[at + 1] !== LF || at - end > SERIES_DIGITS + 1) break;
      series[count++] = isNegative ? 0 - size : size;
      end = (at + 2) | 0;
    }
    if (end < bytes.length && count < MIN_PARTIAL_SERIES) return undefined;
    this.end = end;
    return this.integers(series, count);
  }
}

/** Returns true if the last line looks like an integer of a series. */
function endsWithInteger(bytes: Uint8Array): boolean {
  const first = Math.max(0, bytes.length - SERIES_DIGITS - 3);
  for (let at = bytes.length - 4; at >= first && bytes[at]! >= MINUS; at--) {
    if (bytes[at]! >= INTEGER) return bytes[at] === INTEGER;
  }
  return false;
}
