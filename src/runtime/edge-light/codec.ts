/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/codec` entry point for Vercel's edge runtime, which cannot compile WebAssembly at
 * run time. Its bundlers provide a compiled module only for an import that ends in `?module`.
 */

import { type Codec, createCodec } from "../../codec/codec.ts";
import type { ModuleSource } from "../../codec/instance.ts";
import module from "../../codec.wasm?module";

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
