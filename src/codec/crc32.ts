/** CRC-32 and a variant that ignores ASCII case. Wraps assembly/codec/crc32.ts. */
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { eachSlice } from "./slices.ts";

export interface Crc32Face {
  /**
   * Returns the unsigned CRC-32 of `bytes` (ISO 3309, reflected polynomial 0xEDB88320, as in zlib).
   * To checksum input in pieces, pass the checksum of the preceding bytes as `previous`.
   */
  crc32(bytes: Uint8Array, previous?: number): number;
  /**
   * Returns the CRC-32 of `bytes` after applying C's `tolower()` to each byte, so inputs that
   * differ only in ASCII case have the same checksum. Dynomite uses this to compare the replies of
   * a quorum.
   */
  crc32Lowercase(bytes: Uint8Array, previous?: number): number;
}

export interface Crc32Exports extends CodecMemoryExports {
  crc32(pointer: number, length: number, previous: number): number;
  crc32Lowercase(pointer: number, length: number, previous: number): number;
}

export function crc32Face(instance: CodecInstance<Crc32Exports>): Crc32Face {
  const { crc32, crc32Lowercase } = instance.exports;
  function run(call: typeof crc32, bytes: Uint8Array, previous: number): number {
    let crc = previous;
    eachSlice(bytes, (slice) => {
      crc = call(instance.place(slice), slice.length, crc);
    });
    return crc >>> 0;
  }
  return {
    crc32: (bytes, previous = 0) => run(crc32, bytes, previous),
    crc32Lowercase: (bytes, previous = 0) => run(crc32Lowercase, bytes, previous),
  };
}
