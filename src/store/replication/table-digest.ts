/**
 * A digest of what a database holds, to compare replicas: equal where keys, values, expiries and
 * stamps are.
 */

import { LOG_VERSION } from "../../base/log-version.ts";
import type { EmbeddedStore } from "../embedded-store.ts";

/**
 * 64 bits over the live entries of a database, whatever their order; 0 for none. Tombstones do not
 * count. The digest of two databases without common keys together is the sum of theirs, modulo
 * 2^64. It looks at every entry at once. It tells replicas apart, it keeps nobody out.
 */
export function tableDigest(store: EmbeddedStore, database: number): bigint {
  // Members of log version 1 leave out the elements, and all members must give the same answer.
  const covers = store.logVersion === LOG_VERSION.initial ? STAMPS : STAMPS | ELEMENTS;
  return BigInt.asUintN(64, store.kernel.digest(database, covers));
}

const STAMPS = 1;
const ELEMENTS = 2;
