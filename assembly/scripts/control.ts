// Control words in memory that this module shares with the patched Lua interpreter (see
// tools/lua-patches.mjs).

/** The work that a script may do before the host is notified: see work.ts. */
export const WORK_LEFT: usize = 16;
const IS_ORIGINAL: usize = 20;
const IS_UNREPEATABLE: usize = 24;

/** Selects the behaviour of log version 1. Must be called before Lua creates its first string. */
export function setOriginal(isOriginal: bool): void {
  store<i32>(IS_ORIGINAL, <i32>isOriginal);
}

// @ts-ignore: decorator
@inline
export function isOriginal(): bool {
  return load<i32>(IS_ORIGINAL) != 0;
}

/** Notes that the script has observed something that can differ when it runs again. */
export function noteUnrepeatable(): void {
  store<i32>(IS_UNREPEATABLE, 1);
}

/** Returns whether noteUnrepeatable() was called since the last call of this function. */
export function takeUnrepeatable(): bool {
  const wasNoted = load<i32>(IS_UNREPEATABLE) != 0;
  store<i32>(IS_UNREPEATABLE, 0);
  return wasNoted;
}
