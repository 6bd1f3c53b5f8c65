/**
 * Lets a node finish closing after its kernel has trapped, when every call into the kernel throws.
 */

/** Runs one step of closing. A trap ends only that step; the node's trap guard reports it. */
export function despiteTrap(step: () => void): void {
  try {
    step();
  } catch (error) {
    if (!(error instanceof WebAssembly.RuntimeError)) throw error;
  }
}
