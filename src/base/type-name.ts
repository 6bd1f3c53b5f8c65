// Describes the type of a value for error messages.

/** Returns a phrase such as "undefined", "an array" or "a Date". Never throws. */
export function typeName(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === "string") return "a string";
  if (typeof value !== "object") return withArticle(typeof value);
  try {
    if (Array.isArray(value)) return "an array";
    const name: unknown = Object.getPrototypeOf(value)?.constructor?.name;
    if (typeof name === "string" && /^\w{1,64}$/.test(name) && name !== "Object") {
      return withArticle(name);
    }
  } catch {
    // The value is a Proxy that throws when inspected.
  }
  return "an object";
}

/** Names that start with "u" take "a", as in "a Uint8Array". */
const withArticle = (name: string): string => `${/^[aeio]/i.test(name) ? "an" : "a"} ${name}`;
