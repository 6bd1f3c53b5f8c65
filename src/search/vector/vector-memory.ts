// Provides the memory for the vector fields of one table.

import type { VectorField } from "../definition.ts";
import { FieldVectors } from "./field-vectors.ts";
import type { VectorIndex } from "./vector-index.ts";
import { VectorStore } from "./vector-store.ts";

/**
 * Each field gets its own instance of search.wasm with its first vector. Linear memory cannot
 * shrink, so this is how a dropped index returns its memory to the operating system.
 */
export class VectorMemory {
  readonly #loadModule: () => WebAssembly.Module;
  #module: WebAssembly.Module | undefined;

  constructor(loadModule: () => WebAssembly.Module) {
    this.#loadModule = loadModule;
  }

  create(field: VectorField): VectorIndex {
    return new FieldVectors(field, () => {
      this.#module ??= this.#loadModule();
      return new VectorStore(this.#module, field);
    });
  }
}
