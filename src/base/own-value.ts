// Looks up words from users or peers in plain objects.

/** Returns the value at a key, ignoring inherited properties such as `constructor`. */
export function ownValue<Value>(
  table: Readonly<Record<string, Value>>,
  key: string,
): Value | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}
