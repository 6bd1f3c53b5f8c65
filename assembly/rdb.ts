// Entry point of rdb.wasm, which reads and writes the keys of RDB files and computes their
// checksums. Each instance serves one reader or writer. The host side is in
// src/backup/rdb/key-reader.ts, src/backup/rdb/rdb-writer.ts and src/rdb/value-batch.ts.

export { addToChecksum } from "./rdb/checksum";
export { commandCount, outputLength } from "./rdb/commands";
export { namesLength, readKeyCount, sealExported, sealSum, useDigests } from "./rdb/digests";
export { appendDumped, encodeDumps, encodedIndex, encodeElements, encodeKeys } from "./rdb/encode";
export {
  boundary,
  collectionCount,
  configure,
  consumed,
  expiredCount,
  forgetKey,
  itemBytes,
  itemCount,
  keyCount,
  keyLength,
  keyLongest,
  keyType,
  mostBytes,
  NEEDS_HOST,
  NEEDS_INPUT,
  NOTABLE_KEY,
  readKeys,
  shiftedCount,
} from "./rdb/keys";
export {
  INPUT_BYTES,
  input,
  key,
  MAX_KEY_BYTES,
  names,
  output,
  readKeyList,
  reserve,
  slots,
} from "./rdb/regions";
