/**
 * Loads the package's WebAssembly modules from `dist/`, or from `build/` when running from source.
 */
import { readFileSync } from "node:fs";
import { instantiateSync } from "@assemblyscript/loader";
import type { KernelExports } from "../../../store/kernel/kernel.ts";
import { kernelImports } from "../../../store/kernel/kernel-instance.ts";
import { withAddressSpace } from "./address-space.ts";

type ModuleSource = WebAssembly.Module | Uint8Array<ArrayBuffer>;

/**
 * Instantiates a module and returns its raw exports. The loader's exports would wrap every call.
 */
export function exportsOf<Exports>(module: ModuleSource, imports = {}): Exports {
  return withAddressSpace(() => instantiateSync(module, imports)).instance.exports as Exports;
}

/** Like exportsOf(), for `kernel.wasm` and `types.wasm`. */
export function kernelFrom(module: ModuleSource): KernelExports {
  const { imports, kernelOf } = kernelImports();
  return kernelOf(exportsOf(module, imports));
}

/**
 * Instantiates a module by name, for tests and tools. Library code must call readModule() directly.
 */
export function loadModule<Exports>(name: ModuleName, module?: WebAssembly.Module): Exports {
  const source = module ?? readModule(name);
  return name === "kernel" || name === "types"
    ? (kernelFrom(source) as Exports)
    : exportsOf(source);
}

/**
 * Returns a function that compiles a module at its first call. Nodes share the compiled code, which
 * is immutable. Compiling it for each node makes the resident memory of the process grow.
 */
export function compiledOnce(read: () => Uint8Array<ArrayBuffer>): () => WebAssembly.Module {
  let module: WebAssembly.Module | undefined;
  return () => {
    module ??= new WebAssembly.Module(read());
    return module;
  };
}

export type ModuleName =
  "codec" | "kernel" | "lua" | "rdb" | "relay" | "scripts" | "search" | "stemmers" | "types";

/**
 * Reads a module. Pass the name as a string literal: in the library that applications import, the
 * build replaces each call with the module's bytes (tools/bundle.mjs).
 */
export function readModule(name: ModuleName): Uint8Array<ArrayBuffer> {
  try {
    return readFileSync(new URL(`../../../${name}.wasm`, import.meta.url));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return readFileSync(new URL(`../../../../build/${name}.wasm`, import.meta.url));
  }
}
