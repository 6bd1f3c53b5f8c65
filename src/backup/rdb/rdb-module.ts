// An instance of rdb.wasm (see assembly/rdb/). Each reader or writer of a file has its own.

import { newRdbInstance } from "../../rdb/rdb-instance.ts";

type Exported = { readonly value: number };

/** Addresses of regions, constants, and the results of the last readKeys(). */
type Values =
  | "input"
  | "INPUT_BYTES"
  | "output"
  | "key"
  | "slots"
  | "names"
  | "namesLength"
  | "readKeyList"
  | "readKeyCount"
  | "NEEDS_HOST"
  | "NEEDS_INPUT"
  | "NOTABLE_KEY"
  | "boundary"
  | "consumed"
  | "outputLength"
  | "commandCount"
  | "keyCount"
  | "expiredCount"
  | "shiftedCount"
  | "collectionCount"
  | "itemCount"
  | "itemBytes"
  | "mostBytes"
  | "keyLength"
  | "keyType"
  | "keyLongest";

/** The exports of rdb.wasm. Booleans are returned as 0 or 1. */
export interface RdbExports extends Readonly<Record<Values, Exported>> {
  readonly memory: WebAssembly.Memory;
  /** The value is signed. */
  readonly sealSum: { readonly value: bigint };
  reserve(): number;
  /** The result is signed. */
  addToChecksum(sum: bigint, at: number, length: number): bigint;
  configure(nowMs: number, writes: boolean, filters: boolean, byMs: number, belowMs: number): void;
  forgetKey(): void;
  useDigests(database: number): void;
  readKeys(from: number, to: number, knownTypes: number, knownLongest: number): number;
}

/** Returns a new instance with its regions. Throws RingletError OUT_OF_MEMORY. */
export const instantiateRdb = newRdbInstance<RdbExports>;
