/** Decodes UTF-8 with Buffer, which is faster than TextDecoder for short strings. */
import type { DecodeText } from "../../../codec/resp-build.ts";

/** Returns a decoder that needs no view of the range. Deno and Bun only imitate its method. */
export function textDecoder(): DecodeText | undefined {
  const { utf8Slice } = Buffer.prototype;
  if (utf8Slice === undefined || "deno" in process.versions || "bun" in process.versions) return;
  return (bytes, start, end) => utf8Slice.call(bytes, start, end);
}
