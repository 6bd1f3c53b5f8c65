/** Loads the subset of the codec that every node on Node.js needs: RESP and CRC-32. */

import type { ClientCodec } from "../../../codec/client-codec.ts";
import { type Crc32Exports, type Crc32Face, crc32Face } from "../../../codec/crc32.ts";
import { CodecInstance } from "../../../codec/instance.ts";
import { type RespReplyExports, respReplyFace } from "../../../codec/resp-reply.ts";
import { type RespRequestExports, respRequestFace } from "../../../codec/resp-request.ts";
import { compiledOnce, exportsOf, readModule } from "./wasm-file.ts";

const codecModule = /* @__PURE__ */ compiledOnce(() => readModule("codec"));

export function loadClientCodec(): ClientCodec & Crc32Face {
  const exports = exportsOf<Crc32Exports & RespReplyExports & RespRequestExports>(codecModule());
  const instance = new CodecInstance(exports);
  return {
    ...crc32Face(instance),
    ...respRequestFace(instance),
    ...respReplyFace(instance),
  };
}
