/** Loads the subset of the codec that every node on Node.js needs: RESP and CRC-32. */
import type { DecodeText } from "../../../client/direct-reader.ts";
import type { ClientCodec } from "../../../codec/client-codec.ts";
import { type Crc32Exports, type Crc32Face, crc32Face } from "../../../codec/crc32.ts";
import { CodecInstance } from "../../../codec/instance.ts";
import { type RespReplyExports, respReplyFace } from "../../../codec/resp-reply.ts";
import { type RespRequestExports, respRequestFace } from "../../../codec/resp-request.ts";
import { compiledOnce, exportsOf, readModule } from "./wasm-file.ts";

const codecModule = /* @__PURE__ */ compiledOnce(() => readModule("codec"));

/** Returns a decoder that needs no view of the range. Deno and Bun only imitate its method. */
function textDecoder(): DecodeText | undefined {
  const { utf8Slice } = Buffer.prototype;
  if (utf8Slice === undefined || "deno" in process.versions || "bun" in process.versions) return;
  return (bytes, start, end) => utf8Slice.call(bytes, start, end);
}

export function loadClientCodec(): ClientCodec &
  Crc32Face & { readonly decodeText?: DecodeText | undefined } {
  const exports = exportsOf<Crc32Exports & RespReplyExports & RespRequestExports>(codecModule());
  const instance = new CodecInstance(exports);
  return {
    ...crc32Face(instance),
    ...respRequestFace(instance),
    ...respReplyFace(instance),
    decodeText: textDecoder(),
  };
}
