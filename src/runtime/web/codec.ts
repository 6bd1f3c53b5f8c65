/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/codec` entry point for browsers, and wherever no other export condition matches. The
 * WebAssembly module is inlined.
 */

import { type Codec, createCodec } from "../../codec/codec.ts";
import type { ModuleSource } from "../../codec/instance.ts";
import { codecText } from "./codec-text.ts";
import { bytesOf } from "./module-text.ts";

export * from "../../codec/exports.ts";
export { type AsyncCipher, createAsyncCipher } from "./async-cipher.ts";

/**
 * Creates a new, independent codec instance synchronously.
 *
 * @param moduleOrBytes `codec.wasm`, compiled or as bytes. Defaults to the bundled module.
 */
export function loadCodec(moduleOrBytes?: ModuleSource): Codec {
  return createCodec(moduleOrBytes ?? bytesOf(codecText));
}
