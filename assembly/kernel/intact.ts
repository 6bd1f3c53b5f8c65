// Detects a trap in a command that scripts.wasm has called directly. The host cannot otherwise
// distinguish such a trap from a trap in Lua.

let isRunningNested: bool = false;

// @ts-ignore: decorator
@inline
export function setRunningNested(isRunning: bool): void {
  isRunningNested = isRunning;
}

/** Traps if such a command has started and never finished. */
export function assertIntact(): void {
  if (isRunningNested) unreachable();
}
