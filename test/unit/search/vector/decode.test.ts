// Binary vectors of each element type are converted to float32.

import { describe, expect, it } from "vitest";
import type { VectorField } from "../../../../src/search/definition.ts";
import { decodeVector } from "../../../../src/search/vector/decode.ts";
import { vectorField } from "./checked-vectors.ts";

/** Decodes two elements that start at an odd address. */
function decode(elementType: VectorField["elementType"], hex: string): number[] {
  const bytes = Buffer.from(`00${hex}`, "hex").subarray(1);
  return [...decodeVector(vectorField({ elementType }), bytes)];
}

describe("decodeVector", () => {
  it.each([
    ["FLOAT32", "0000c03f000000c0", [1.5, -2]],
    ["FLOAT64", "000000000000f83f00000000000000c0", [1.5, -2]],
    ["FLOAT16", "003e00c0", [1.5, -2]],
    ["FLOAT16", "0100ff7b", [2 ** -24, 65504]],
    ["BFLOAT16", "c03f00c0", [1.5, -2]],
    ["INT8", "7f80", [127, -128]],
    ["UINT8", "7f80", [127, 128]],
  ] as const)("decodes the %s vector %s", (type, hex, elements) => {
    expect(decode(type, hex)).toEqual(elements);
  });

  it.each([
    ["FLOAT32", "0000c03f", "size (4) does not match index's expected size (8)"],
    ["FLOAT32", "0000c03f0000c07f", "element 1 is not a finite"],
    ["FLOAT64", "000000000000e07f0000000000000000", "element 0 is not a finite"],
    ["FLOAT16", "007c0000", "element 0 is not a finite"],
  ] as const)("refuses the %s vector %s", (type, hex, message) => {
    expect(() => decode(type, hex)).toThrow(message);
  });
});
