// Recognizes a size list (fit-check.ts), without loading the code that reads records.

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { beginningOf, type StreamBytes } from "./snapshot.ts";

/** The header of a size list. It parses as an inline command without arguments. */
export const SIZE_LIST_HEAD: Uint8Array = fromLatin1("RINGLET\x02sizes\r\n");

export async function isSizeList(stream: StreamBytes): Promise<boolean> {
  return latin1(await beginningOf(stream, SIZE_LIST_HEAD.length)) === latin1(SIZE_LIST_HEAD);
}

/** The first word of the entry that ends a size list. */
export const MEASURES = "MEASURES";
