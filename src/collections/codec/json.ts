/** The JSON codec, for values that other software must be able to read. */
import { type CanonicalForm, canonical, refuse } from "./canonical.ts";
import type { Codec } from "./codec.ts";

/**
 * Returns a codec that stores values as JSON, with sorted keys and no whitespace. It supports null,
 * booleans, finite numbers, strings, and arrays and plain objects of these types.
 */
export function json<T = unknown>(): Codec<T> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder("utf-8", { fatal: true });
  return {
    id: "json/1",
    encode: (value) => encoder.encode(JSON.stringify(canonical(value, FORM))),
    decode: (encoded) => JSON.parse(decoder.decode(encoded)),
  };
}

const FORM: CanonicalForm = {
  other(value) {
    if (typeof value === "number" && Number.isFinite(value)) return value;
    if (typeof value === "number") throw new TypeError(`JSON cannot represent ${value}`);
    return refuse(value);
  },
  object: (entries) => Object.fromEntries(entries),
};
