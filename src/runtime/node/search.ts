/** Loads the vector module on Node.js. */
import { readModule } from "./wasm-file.ts";

export const loadSearchModule = (): WebAssembly.Module =>
  new WebAssembly.Module(readModule("search"));
