/** Avoids parsing the long line of a memcached get again for each chunk of it that arrives. */
import { MEMCACHED } from "../base/layouts/codec.ts";

/** Only get and gets can have a longer line. */
const MAX_OTHER_LINE_BYTES = 64 * 1024;
const LF = 10;

/** Returns true if the incomplete request in `bytes` is a long line that has not ended. */
export const isInLongLine = (bytes: Uint8Array): boolean =>
  bytes.length > MAX_OTHER_LINE_BYTES && !bytes.includes(LF);

/** Returns true if `chunk` neither ends such a line, nor makes it too long at `totalBytes`. */
export const continuesLine = (chunk: Uint8Array, totalBytes: number): boolean =>
  totalBytes <= MEMCACHED.maxGetLineBytes && !chunk.includes(LF);
