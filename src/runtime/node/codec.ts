/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/codec` entry point for Node.js. It uses node:crypto for AES on large inputs. */

import { type Codec, createCodec } from "../../codec/codec.ts";
import type { ModuleSource } from "../../codec/instance.ts";
import { nodeAes } from "./cluster/aes.ts";
import { withAddressSpace } from "./wasm/address-space.ts";
import { readModule } from "./wasm/wasm-file.ts";

export * from "../../codec/exports.ts";
export { type AsyncCipher, createAsyncCipher } from "../web/async-cipher.ts";

/**
 * Creates a new, independent codec instance synchronously.
 *
 * @param moduleOrBytes `codec.wasm`, compiled or as bytes. Defaults to the bundled module.
 */
export function loadCodec(moduleOrBytes?: ModuleSource): Codec {
  return withAddressSpace(() =>
    createCodec(moduleOrBytes ?? readModule("codec"), { aes: nodeAes }),
  );
}
