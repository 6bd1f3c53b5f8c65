/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/codec` entry point for Bun. It uses node:crypto for AES from 64 bytes, where that
 * becomes faster than the kernel.
 */

import { type Codec, createCodec } from "../../codec/codec.ts";
import type { ModuleSource } from "../../codec/instance.ts";
import { nodeAes } from "../node/cluster/aes.ts";
import { readModule } from "../node/wasm/wasm-file.ts";

export * from "../../codec/exports.ts";
export { type AsyncCipher, createAsyncCipher } from "../web/async-cipher.ts";

/**
 * Creates a new, independent codec instance synchronously.
 *
 * @param moduleOrBytes `codec.wasm`, compiled or as bytes. Defaults to the bundled module.
 */
export function loadCodec(moduleOrBytes?: ModuleSource): Codec {
  return createCodec(moduleOrBytes ?? readModule("codec"), { aes: { ...nodeAes, fromBytes: 64 } });
}
