/**
 * Converts values to a canonical form for the codecs. It accepts only values that survive a round
 * trip, so every member decodes exactly the value that was written.
 */
import { assertWellFormed, kindOf } from "./codec.ts";

/** The format-specific steps of the conversion. */
export interface CanonicalForm {
  /**
   * Converts any value other than a string, boolean, null, array or plain object. Throws a
   * TypeError if the format cannot represent the value.
   */
  other(value: unknown): unknown;
  /** Converts an object. The entries are sorted by the UTF-16 code units of their keys. */
  object(entries: readonly (readonly [string, unknown])[]): unknown;
}

/**
 * Returns the canonical form of `value`: keys are sorted, and undefined properties are omitted.
 *
 * Throws a TypeError with the path of any part that would not survive a round trip: functions,
 * symbols, undefined outside of properties, holes in arrays, class instances, Map, Set and circular
 * references.
 */
export function canonical(value: unknown, form: CanonicalForm): unknown {
  return walk(value, form, "", []);
}

function walk(value: unknown, form: CanonicalForm, path: string, around: object[]): unknown {
  if (value === null || typeof value === "boolean") return value;
  if (typeof value === "string") {
    return at(path, () => {
      assertWellFormed(value);
      return value;
    });
  }
  const isArray = Array.isArray(value);
  if (!isArray && !isPlainObject(value)) return at(path, () => form.other(value));
  if (around.includes(value)) throw new TypeError(`${placeOf(path)} contains itself`);
  around.push(value);
  const result = isArray
    ? Array.from(value, (item, index) => walk(item, form, `${path}[${index}]`, around))
    : form.object(entriesOf(value, form, path, around));
  around.pop();
  return result;
}

function entriesOf(
  value: Readonly<Record<string, unknown>>,
  form: CanonicalForm,
  path: string,
  around: object[],
): (readonly [string, unknown])[] {
  if (Object.getOwnPropertySymbols(value).length > 0) {
    throw new TypeError(`${placeOf(path)} has a symbol as a key`);
  }
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  return keys.sort().map((key) => {
    const place = `${path}.${key}`;
    at(place, () => assertWellFormed(key));
    // Decoders rename this key, because assigning it would set the object's prototype.
    if (key === "__proto__")
      throw new TypeError(`${placeOf(place)} is not allowed as a property name`);
    return [key, walk(value[key], form, place, around)] as const;
  });
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  // This test also accepts plain objects from another realm.
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Calls `encode`, and prefixes the message of any TypeError with `path`. */
function at<R>(path: string, encode: () => R): R {
  try {
    return encode();
  } catch (error) {
    if (path === "" || !(error instanceof TypeError)) throw error;
    throw new TypeError(`at ${placeOf(path)}: ${error.message}`);
  }
}

function placeOf(path: string): string {
  return path === "" ? "it" : path;
}

export function refuse(value: unknown): never {
  const remedy =
    value instanceof Map || value instanceof Set ? "; use an array or a plain object" : "";
  throw new TypeError(
    `it is ${kindOf(value)}, which would not survive encoding and decoding${remedy}`,
  );
}
