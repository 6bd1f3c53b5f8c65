// Conversions for base64 and base64url, which URLs and tickets use (RFC 4648, sections 4 and 5).

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/** Decodes padded base64. Returns undefined if the input is invalid. */
export function decodeBase64(text: string): Uint8Array<ArrayBuffer> | undefined {
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  const digits = text.replace(/=+$/, "");
  const bytes = new Uint8Array((digits.length * 3) >>> 2);
  let [bits, held, at] = [0, 0, 0];
  for (const digit of digits) {
    bits = ((bits << 6) | DIGITS.indexOf(digit)) & 0xffff;
    held += 6;
    if (held < 8) continue;
    held -= 8;
    bytes[at++] = bits >>> held;
  }
  return bytes;
}

/** Decodes base64url, which has no padding. Returns undefined if the input is invalid. */
export function decodeBase64Url(text: string): Uint8Array<ArrayBuffer> | undefined {
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1) return undefined;
  const padding = "=".repeat((4 - (text.length % 4)) % 4);
  return decodeBase64(text.replaceAll("-", "+").replaceAll("_", "/") + padding);
}

/** Number of bytes converted per call of String.fromCharCode(). */
const STEP_BYTES = 0x2000;

export function encodeBase64(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    parts.push(String.fromCharCode(...bytes.subarray(at, at + STEP_BYTES)));
  }
  return btoa(parts.join(""));
}

const PADDING = 0x3d;

/** Like encodeBase64(), but returns ASCII bytes, which is much faster for long input. */
export function base64Digits(bytes: Uint8Array): Uint8Array {
  const digits = new Uint8Array(4 * Math.ceil(bytes.length / 3));
  const codes = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0));
  for (let at = 0, to = 0; at < bytes.length; at += 3) {
    const bits = (bytes[at]! << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
    digits[to++] = codes[bits >>> 18]!;
    digits[to++] = codes[(bits >>> 12) & 63]!;
    digits[to++] = codes[(bits >>> 6) & 63]!;
    digits[to++] = codes[bits & 63]!;
  }
  return digits.fill(PADDING, digits.length - ((3 - (bytes.length % 3)) % 3));
}
