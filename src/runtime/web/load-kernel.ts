/** Loads the kernel of standalone nodes and offline pages in a browser. */
import { RingletError } from "../../base/errors.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { kernelImports } from "../../store/kernel/kernel-instance.ts";
import { bytesOf } from "./module-text.ts";
import { typesText } from "./types-text.ts";

/** Returns a new instance of types.wasm. Rejects with RingletError WASM_BLOCKED. */
export async function loadKernel(): Promise<KernelExports> {
  try {
    const { imports, kernelOf } = kernelImports();
    const { instance } = await WebAssembly.instantiate(bytesOf(typesText), imports);
    return kernelOf(instance.exports);
  } catch (cause) {
    throw new RingletError(
      "WASM_BLOCKED",
      `the browser did not run Ringlet's WebAssembly module (${cause}). If the site has a Content Security Policy, add 'wasm-unsafe-eval' to script-src`,
      { cause },
    );
  }
}
