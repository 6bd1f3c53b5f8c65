// Creates instances of rdb.wasm (see assembly/rdb/), and describes the exports that writers use.

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";

type Values = "input" | "output" | "key" | "MAX_KEY_BYTES" | "encodedIndex" | "readKeyList";

/** See assembly/rdb/encode.ts. The values are addresses of regions, and constants. */
export interface EncoderExports extends Readonly<Record<Values, { readonly value: number }>> {
  readonly memory: WebAssembly.Memory;
  /** The result is signed. */
  addToChecksum(sum: bigint, at: number, length: number): bigint;
  encodeKeys(count: number, database: number): number;
  encodeDumps(count: number, version: number, hasDigests: boolean): number;
  encodeElements(count: number, form: number): number;
  appendDumped(outputLength: number, keyLength: number, length: number): number;
  sealExported(database: number, keyLength: number, digestAt: number): void;
}

/** Returns a new instance with its regions. Throws RingletError OUT_OF_MEMORY. */
export function newRdbInstance<Exports>(module: WebAssembly.Module): Exports {
  let cause: unknown;
  try {
    let bytes: Uint8Array | undefined;
    const readScore = (at: number, length: number): number => {
      // The memory does not grow after reserve().
      bytes ??= new Uint8Array((exports.memory as WebAssembly.Memory).buffer);
      return Number(latin1(bytes, at, length));
    };
    const { exports } = new WebAssembly.Instance(module, { host: { readScore } });
    if ((exports.reserve as () => number)() !== 0) return exports as Exports;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    cause = error;
  }
  throw new RingletError(
    "OUT_OF_MEMORY",
    "the process cannot reserve memory for the WebAssembly module that handles RDB files. Free some memory, or remove the limit on virtual memory (ulimit -v)",
    { cause },
  );
}
