// Converts the binary vectors of hashes and query parameters to float32.

import { RingletError } from "../../base/errors.ts";
import { float16 } from "../../base/half-floats.ts";
import type { VectorField } from "../definition.ts";

const ELEMENT_BYTES = {
  FLOAT32: 4,
  FLOAT64: 8,
  FLOAT16: 2,
  BFLOAT16: 2,
  INT8: 1,
  UINT8: 1,
} as const;

/**
 * Decodes little-endian elements into a new array. Throws RingletError VECTOR_INVALID if the length
 * is wrong, or if an element is not finite as a float32.
 */
export function decodeVector(field: VectorField, bytes: Uint8Array): Float32Array {
  const expected = field.dimensions * ELEMENT_BYTES[field.elementType];
  if (bytes.length !== expected) {
    throw new RingletError(
      "VECTOR_INVALID",
      `vector blob size (${bytes.length}) does not match index's expected size (${expected}).`,
    );
  }
  // The copy aligns the elements.
  const vector = convert(field.elementType, new Uint8Array(bytes).buffer);
  for (let i = 0; i < vector.length; i++) {
    if (Number.isFinite(vector[i])) continue;
    throw new RingletError("VECTOR_INVALID", `vector element ${i} is not a finite float32 number`);
  }
  return vector;
}

function convert(type: VectorField["elementType"], buffer: ArrayBuffer): Float32Array {
  switch (type) {
    case "FLOAT32":
      return new Float32Array(buffer);
    case "FLOAT64":
      return new Float32Array(new Float64Array(buffer));
    case "FLOAT16":
      return new Float32Array(new Uint16Array(buffer)).map(float16);
    case "BFLOAT16":
      // A bfloat16 is the upper half of a float32.
      return new Float32Array(
        new Uint32Array(new Uint16Array(buffer)).map((bits) => bits << 16).buffer,
      );
    case "INT8":
      return new Float32Array(new Int8Array(buffer));
    case "UINT8":
      return new Float32Array(new Uint8Array(buffer));
  }
}
