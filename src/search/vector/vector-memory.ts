// Provides the memory for the vector fields of one table.

import { RingletError } from "../../base/errors.ts";
import type { VectorField } from "../definition.ts";
import { FieldVectors } from "./field-vectors.ts";
import type { VectorIndex } from "./vector-index.ts";
import { VectorStore } from "./vector-store.ts";

/** V8 reserves up to 10 GiB of address space for each instance, and a process has 128 TiB. */
const MAX_INSTANCES = 2048;

/**
 * Each field gets its own instance of search.wasm with its first vector. Linear memory cannot
 * shrink, so this is how a dropped index returns its memory to the operating system.
 */
export class VectorMemory {
  readonly #loadModule: () => WebAssembly.Module;
  #module: WebAssembly.Module | undefined;
  #instances = 0;

  constructor(loadModule: () => WebAssembly.Module) {
    this.#loadModule = loadModule;
  }

  create(field: VectorField): VectorIndex {
    return new FieldVectors(field, {
      create: () => this.#createStore(field),
      release: () => this.#instances--,
    });
  }

  #createStore(field: VectorField): VectorStore {
    if (this.#instances === MAX_INSTANCES) {
      throw new RingletError(
        "OUT_OF_MEMORY",
        `The vector was not indexed, because a node can hold vectors for at most ${MAX_INSTANCES} fields. Drop indexes, or combine them into one index with a TAG field`,
      );
    }
    this.#module ??= this.#loadModule();
    const store = new VectorStore(this.#module, field);
    this.#instances++;
    return store;
  }
}
