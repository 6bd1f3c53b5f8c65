/** Loads the WebAssembly kernels on Node.js. */
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { exportsOf, readModule } from "./wasm-file.ts";

export { loadTypes } from "./types-kernel.ts";

/** Returns a new instance of the ring's kernel. Each store needs its own. */
export const loadKernel = (): KernelExports => exportsOf(readModule("kernel"));
