// Conversions for base64 and base64url, which URLs and tickets use (RFC 4648, sections 4 and 5).

import { fromLatin1, latin1 } from "./latin1.ts";

/** Decodes padded base64. Returns undefined if the input is invalid. */
export function decodeBase64(text: string): Uint8Array<ArrayBuffer> | undefined {
  // atob() would accept whitespace and missing padding.
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  return fromLatin1(atob(text));
}

/** Decodes base64url, which has no padding. Returns undefined if the input is invalid. */
export function decodeBase64Url(text: string): Uint8Array<ArrayBuffer> | undefined {
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1) return undefined;
  return fromLatin1(atob(text.replaceAll("-", "+").replaceAll("_", "/")));
}

export const encodeBase64 = (bytes: Uint8Array): string => btoa(latin1(bytes));
