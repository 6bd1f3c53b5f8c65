/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/codec` entry point for workerd. The module is imported statically, because workerd
 * cannot compile WebAssembly at run time.
 */

import { type Codec, createCodec } from "../../codec/codec.ts";
import type { ModuleSource } from "../../codec/instance.ts";
import module from "../../codec.wasm";

export * from "../../codec/exports.ts";
export { type AsyncCipher, createAsyncCipher } from "../web/async-cipher.ts";

/**
 * Creates a new, independent codec instance synchronously.
 *
 * @param compiled `codec.wasm` as a compiled module, not bytes. Defaults to the bundled module.
 */
export function loadCodec(compiled?: ModuleSource): Codec {
  return createCodec(compiled ?? module);
}
