// Stamps are written to JSON as decimal strings, because JSON numbers cannot hold 64 bits exactly.

/** Parses a stamp from a decimal string. Returns undefined if the input is invalid. */
export function readStamp(text: unknown): bigint | undefined {
  return typeof text === "string" && /^\d{1,20}$/.test(text)
    ? BigInt.asUintN(64, BigInt(text))
    : undefined;
}
