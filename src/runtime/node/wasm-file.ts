/** The package's WebAssembly modules on Node.js: on disk in `dist/`, or in `build/` when run from the sources. */
import { readFileSync } from "node:fs";
import { instantiateSync } from "@assemblyscript/loader";

/** The exports of a new instance of a module, as they are: the loader's own wrap each call. */
export function exportsOf<Exports>(module: WebAssembly.Module | Uint8Array<ArrayBuffer>): Exports {
  return instantiateSync(module).instance.exports as Exports;
}

/** The same by name, for tests and tools. The library calls readModule() itself. */
export function loadModule<Exports>(name: ModuleName, module?: WebAssembly.Module): Exports {
  return exportsOf(module ?? readModule(name));
}

export type ModuleName = "codec" | "kernel" | "lua" | "relay" | "scripts" | "types";

/**
 * Reads a module. Pass the name as a string literal: in the library that applications import, the
 * build replaces each call with the module's bytes (tools/bundle.mjs).
 */
export function readModule(name: ModuleName): Uint8Array<ArrayBuffer> {
  try {
    return readFileSync(new URL(`../../${name}.wasm`, import.meta.url));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return readFileSync(new URL(`../../../build/${name}.wasm`, import.meta.url));
  }
}
