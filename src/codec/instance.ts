// Instantiates the codec's WebAssembly modules and manages their scratch memory.

/**
 * An instance of `codec.wasm` or `relay.wasm`. The codec accesses linear memory only through this
 * class.
 *
 * Each call writes its input to scratch memory, lets the module write its output after the input,
 * and copies the output before returning. Nothing survives between calls, so one instance can be
 * shared by a whole thread.
 */
export class CodecInstance<Exports extends CodecMemoryExports = CodecMemoryExports> {
  readonly exports: Exports;
  #bytes: Uint8Array;
  #data: DataView;
  /** The address of scratch memory, and the largest size that has been reserved there. */
  #scratch = 0;
  #reserved = -1;

  constructor(exports: Exports) {
    this.exports = exports;
    this.#bytes = new Uint8Array(exports.memory.buffer);
    this.#data = new DataView(exports.memory.buffer);
  }

  /**
   * A view of the whole linear memory, recreated after the memory grows. Valid until the next call
   * into the module.
   */
  get bytes(): Uint8Array {
    if (this.#bytes.length === 0) this.#refresh();
    return this.#bytes;
  }

  /** A DataView of the same memory, for little-endian reads and writes. */
  get data(): DataView {
    if (this.#bytes.length === 0) this.#refresh();
    return this.#data;
  }

  /**
   * Reserves `length` bytes of scratch memory and returns their address, which is 16-byte aligned
   * and always the same. Throws RangeError if the memory cannot grow enough.
   */
  reserve(length: number): number {
    if (length <= this.#reserved) return this.#scratch;
    const pointer = this.exports.reserve(length) >>> 0;
    if (pointer === 0) throw new RangeError(`codec memory cannot hold ${length} bytes`);
    this.#scratch = pointer;
    this.#reserved = length >>> 0;
    return pointer;
  }

  /** Copies `input` to scratch memory, reserves `extra` bytes after it, and returns its address. */
  place(input: Uint8Array, extra = 0): number {
    const pointer = this.reserve(input.length + extra);
    this.bytes.set(input, pointer);
    return pointer;
  }

  /** Returns a copy of the `length` bytes at `pointer`. */
  copy(pointer: number, length: number): Uint8Array {
    return this.bytes.slice(pointer, pointer + length);
  }

  #refresh(): void {
    this.#bytes = new Uint8Array(this.exports.memory.buffer);
    this.#data = new DataView(this.exports.memory.buffer);
  }
}

/** A WebAssembly module, either compiled or as bytes. */
export type ModuleSource = WebAssembly.Module | ArrayBuffer | ArrayBufferView<ArrayBuffer>;

/** Instantiates a module and returns its exports. The codec's modules have no imports. */
export function instantiate<Exports>(source: ModuleSource, imports = {}): Exports {
  // instanceof would miss a module of another realm, which the edge runtime of Next.js provides.
  const isCompiled = Object.prototype.toString.call(source) === "[object WebAssembly.Module]";
  const module = isCompiled ? source : new WebAssembly.Module(source as BufferSource);
  return new WebAssembly.Instance(module, imports).exports as Exports;
}

/** The memory exports that all of the codec's modules have. */
export interface CodecMemoryExports {
  readonly memory: WebAssembly.Memory;
  reserve(bytes: number): number;
}
