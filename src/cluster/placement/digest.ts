/**
 * Computes a short digest of lists of strings, for comparing configurations. It is not
 * cryptographically secure.
 */

const ENCODER = new TextEncoder();

/** Returns sixteen hexadecimal digits. */
export function digestOf(rows: readonly (readonly string[])[]): string {
  let low = 0x811c9dc5;
  let high = 0x9747b28c;
  for (const byte of ENCODER.encode(JSON.stringify(rows))) {
    low = Math.imul(low ^ byte, 0x01000193);
    high = Math.imul(((high << 5) | (high >>> 27)) ^ byte, 0x85ebca6b);
  }
  return [high, low].map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
}
