// The value of a suggestion's element: the score as a little-endian f64, followed by the payload.

const SCORE_BYTES = 8;

export interface Suggestion {
  readonly score: number;
  /** Empty if there is none. */
  readonly payload: Uint8Array;
}

export function encodeSuggestion({ score, payload }: Suggestion): Uint8Array {
  const value = new Uint8Array(SCORE_BYTES + payload.length);
  new DataView(value.buffer).setFloat64(0, score, true);
  value.set(payload, SCORE_BYTES);
  return value;
}

export function decodeSuggestion(value: Uint8Array): Suggestion {
  const score = new DataView(value.buffer, value.byteOffset).getFloat64(0, true);
  return { score, payload: value.subarray(SCORE_BYTES) };
}

export const isSuggestion = (value: Uint8Array): boolean =>
  value.length >= SCORE_BYTES && Number.isFinite(decodeSuggestion(value).score);
