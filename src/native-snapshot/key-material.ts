// Reads the entropy channel's key and IV from files. A file holds a PEM block, or text whose
// trailing white space is ignored. The first 16 bytes are used.

import { decodeBase64 } from "../base/base64.ts";
import { latin1 } from "../base/latin1.ts";
import { EntropyError } from "./entropy-error.ts";

/** The size of an AES-128 key, and of its IV. */
export const MATERIAL_BYTES = 16;

const BEGIN = "-----BEGIN";
const END = "-----END";

/**
 * Extracts the key or IV from a file's contents. Throws EntropyError ENTROPY_KEY_TOO_SHORT, or
 * ENTROPY_BAD_PEM if a PEM block is unterminated or not base64.
 */
export function readMaterial(what: "key" | "IV", path: string, file: Uint8Array): Uint8Array {
  const text = latin1(file);
  const begin = text.indexOf(BEGIN);
  const material =
    begin < 0 ? file.subarray(0, trimmedLength(text)) : readBlock(what, path, text.slice(begin));
  if (material.length >= MATERIAL_BYTES) return material.slice(0, MATERIAL_BYTES);
  throw new EntropyError(
    "ENTROPY_KEY_TOO_SHORT",
    `expected at least ${MATERIAL_BYTES} bytes of ${what} material in ${path}, got ${material.length}; give a file that both ends have`,
  );
}

/**
 * Returns true if the key or IV in a text file includes invisible bytes, such as a byte order mark or
 * leading white space. These bytes stay part of the key, because other implementations of the channel
 * use them, and existing snapshots were encrypted with them.
 */
export function hasInvisibleMaterial(file: Uint8Array): boolean {
  const text = latin1(file);
  const head = text.slice(0, MATERIAL_BYTES);
  const isText =
    /^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)?[\0\t\r\n -~]+$/.test(head) && /[ -~]/.test(head);
  return isText && !text.includes(BEGIN) && /^ |[^ -~]/.test(head);
}

function readBlock(what: string, path: string, text: string): Uint8Array {
  const body = text.search(/[\r\n]/);
  const end = text.indexOf(END, 1);
  if (end < 0 || body < 0 || body > end) {
    throw badBlock(what, path, "its PEM block has no END marker");
  }
  const bytes = decodeBase64(text.slice(body, end).replace(/\s+/g, ""));
  if (bytes === undefined) throw badBlock(what, path, "its PEM block is not base64");
  return bytes;
}

function badBlock(what: string, path: string, reason: string): EntropyError {
  return new EntropyError(
    "ENTROPY_BAD_PEM",
    `the ${what} material in ${path} cannot be read: ${reason}`,
  );
}

function trimmedLength(text: string): number {
  return text.replace(/[\r\n\t ]+$/, "").length;
}
