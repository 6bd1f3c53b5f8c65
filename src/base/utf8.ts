/** Decodes names and other user data. */

/** By default, a TextDecoder drops a leading byte order mark, which would change a name. */
const DECODER = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true });

/** Preserves a leading byte order mark, and replaces invalid bytes with U+FFFD. */
export const decodeUtf8 = (bytes: Uint8Array): string => DECODER.decode(bytes);
