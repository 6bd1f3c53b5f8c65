/** Normalizes the value of `--strict`. */

const EVERY_DATABASE = Array.from({ length: 16 }, (_, index) => index).join();

/** Returns "all" for every database, "" for none, and any other value without outer spaces. */
export function canonicalStrict(value: string): string {
  const text = value.trim().toLowerCase();
  if (["no", "false", "off"].includes(text)) return "";
  return ["yes", "true", "on", EVERY_DATABASE].includes(text) ? "all" : text;
}
