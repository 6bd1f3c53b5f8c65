// Quotes a key in the messages of imports and exports.

import { quotedText } from "./shown-text.ts";
import { decodeUtf8 } from "./utf8.ts";

/** The maximum number of bytes of a key that an error message quotes. */
const SHOWN = 60;

export function shownKey(key: Uint8Array): string {
  const text = decodeUtf8(key.subarray(0, SHOWN));
  return quotedText(key.length > SHOWN ? `${text}…` : text);
}
