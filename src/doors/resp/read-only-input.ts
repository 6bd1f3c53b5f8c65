/** Recognizes input that does no harm if it runs after its client has given up. */
import { RequestWalker } from "./request-walker.ts";

/** Returns true if the input consists of whole requests that neither change data nor block. */
export function isReadOnlyInput(
  bytes: Uint8Array,
  flagsOf: (name: string) => readonly string[] | undefined,
): boolean {
  const isRead = (name: string) => {
    const flags = flagsOf(name) ?? [];
    return name === "ping" || (flags.includes("readonly") && !flags.includes("blocking"));
  };
  const walker = new RequestWalker(bytes);
  for (let at = 0; at < bytes.length;) {
    at = walker.endOf(at);
    if (at < 0 || !walker.isNamed(isRead)) return false;
  }
  return true;
}
