// The runtime replaces invalid bytes in arguments with U+FFFD, which is also a valid character.
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";

/** Returns false if one of this process's arguments may have lost bytes that were not UTF-8. */
export function areIntact(words: readonly string[]): boolean {
  if (!words.some((word) => word.includes("\ufffd"))) return true;
  // Windows passes arguments as text.
  if (process.platform === "win32") return true;
  // npx has already replaced the bytes.
  if (process.env.npm_command === "exec") return false;
  try {
    return isUtf8(readFileSync("/proc/self/cmdline"));
  } catch {
    // This system does not show the original bytes.
    return false;
  }
}
