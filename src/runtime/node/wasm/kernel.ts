/** Loads the WebAssembly kernels on Node.js. */
import type { KernelExports } from "../../../store/kernel/kernel.ts";
import { loadTypes } from "./types-kernel.ts";
import { kernelFrom, readModule } from "./wasm-file.ts";

export { loadTypes };

/** Returns a new instance of the ring's kernel. Each store needs its own. */
export const loadKernel = (): KernelExports => kernelFrom(readModule("kernel"));

/** Returns a new instance of the ring kernel if `isRing`, and otherwise of the standalone one. */
export const loadKernelOf = (isRing: boolean): KernelExports =>
  isRing ? loadKernel() : loadTypes();
