/**
 * The MessagePack codec. Each value has exactly one encoding. These rules settle what the
 * specification leaves open, or what msgpackr would do differently:
 *
 * - Map keys are sorted by their UTF-16 code units. Lengths and integers use the shortest form.
 * - Integers from -2^31 to 2^32 - 1 are stored as integers, and all other numbers as float64. -0 is
 *   stored as 0. A bigint is an int64, or a uint64 if it is too large for int64.
 * - Bytes are stored as `bin`.
 * - A Date uses the timestamp extension: 32 bits for whole seconds from 0 to 2^32 - 1, 64 bits for
 *   other times in that range, and 96 bits otherwise. No other extension is used.
 */
import { Packr } from "msgpackr/pack";
import { type CanonicalForm, canonical, refuse } from "./canonical.ts";
import type { Codec } from "./codec.ts";

/**
 * Returns a codec that stores values as MessagePack. It supports null, booleans, numbers, 64-bit
 * bigints, strings, Uint8Array, Date, and arrays and plain objects of these types.
 */
export function msgpack<T = unknown>(): Codec<T> {
  const packr = new Packr({ useRecords: false, mapsAsObjects: true, copyBuffers: true });
  return {
    id: "msgpack/1",
    // Copy the result, because msgpackr reuses its buffer.
    encode: (value) => new Uint8Array(packr.pack(canonical(value, FORM))),
    // Pass a new view, because msgpackr adds a property to its input.
    decode: (encoded) => packr.unpack(encoded.subarray()),
  };
}

const FORM: CanonicalForm = {
  other(value) {
    if (typeof value === "number") return value;
    if (typeof value === "bigint" && value >= -(2n ** 63n) && value < 2n ** 64n) return value;
    if (typeof value === "bigint") throw new TypeError("it is an integer of more than 64 bits");
    // A Buffer is also a Uint8Array. It is decoded as a plain Uint8Array on every runtime.
    if (value instanceof Uint8Array) return new Uint8Array(value);
    if (value instanceof Date && !Number.isNaN(value.getTime())) return new Date(value);
    return refuse(value);
  },
  // A Map preserves the given order. An object would reorder keys such as "10".
  object: (entries) => new Map(entries),
};
