// Compares the CRC-32 implementation with zlib's.

import { crc32 as zlibCrc32 } from "node:zlib";
import { expect, test } from "vitest";
import { crc32, crc32With } from "../../../src/base/crc32.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadClientCodec } from "../../../src/runtime/node/wasm/client-codec.ts";
import { RandomSource } from "../store/random-source.ts";

test("crc32 matches zlib for any input length, also when computed incrementally", () => {
  const random = new RandomSource(1);
  expect(crc32(new TextEncoder().encode("123456789"))).toBe(0xcbf43926);
  for (let length = 0; length < 70; length++) {
    const bytes = Uint8Array.from({ length }, () => random.below(256));
    const cut = random.below(length + 1);
    expect(crc32(bytes)).toBe(zlibCrc32(bytes));
    expect(crc32(bytes.subarray(cut), crc32(bytes.subarray(0, cut)))).toBe(zlibCrc32(bytes));
  }
});

test.each([
  ["zlib", nodeRuntime.crc32!],
  ["WebAssembly", loadClientCodec().crc32],
])("only long input goes to %s, and the checksum is the same", (_, native) => {
  const lengths: number[] = [];
  const checksum = crc32With((bytes, previous) => {
    lengths.push(bytes.length);
    return native(bytes, previous);
  });
  const random = new RandomSource(2);
  const bytes = Uint8Array.from({ length: 70_000 }, () => random.below(256));
  expect(checksum(bytes.subarray(9), checksum(bytes.subarray(0, 9)))).toBe(crc32(bytes));
  expect(lengths).toEqual([bytes.length - 9]);
});
