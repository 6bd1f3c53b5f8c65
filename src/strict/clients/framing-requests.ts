/**
 * Recognizes MULTI, EXEC and SELECT in a client's input, as arrays or as inline commands. These
 * requests do not enter the log. Unusual spellings are left to the dispatcher.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";

/** The forms of a command without arguments, in lower case. The first is the array. */
type Forms = readonly [Uint8Array, ...Uint8Array[]];

const formsOf = (name: string): Forms => [
  encodeRequest([fromLatin1(name)]),
  fromLatin1(`${name}\r\n`),
  fromLatin1(`${name}\n`),
];

export const MULTI = formsOf("multi");
export const EXEC = formsOf("exec");

const SELECT_ARRAY = fromLatin1("*2\r\n$6\r\nselect\r\n");
const SELECT_INLINE = fromLatin1("select ");
const INDEX_BULK = /^\$(?:1\r\n(\d)|2\r\n([1-9]\d)|3\r\n([1-9]\d\d))\r\n/;
const INDEX_INLINE = /^(0|[1-9]\d{0,2})\r?\n/;
const MAX_INDEX_BYTES = "$3\r\n255\r\n".length;
const [LETTER_A, CASE_BIT] = [97, 32];

/** Returns the offset after MULTI or EXEC, or -1 if that request is not at offset `at`. */
export function endOfRequest(forms: Forms, bytes: Uint8Array, at: number): number {
  for (const form of forms) if (isAt(form, bytes, at)) return at + form.length;
  return -1;
}

/** Returns the database and the end of the SELECT at offset `at`, if there is a complete one. */
export function selectAt(
  bytes: Uint8Array,
  at: number,
): { readonly database: number; readonly end: number } | undefined {
  const isArray = isAt(SELECT_ARRAY, bytes, at);
  if (!isArray && !isAt(SELECT_INLINE, bytes, at)) return undefined;
  const start = at + (isArray ? SELECT_ARRAY : SELECT_INLINE).length;
  const text = latin1(bytes.subarray(start, start + MAX_INDEX_BYTES));
  const found = (isArray ? INDEX_BULK : INDEX_INLINE).exec(text);
  if (found === null) return undefined;
  return { database: Number(found[1] ?? found[2] ?? found[3]), end: start + found[0].length };
}

export const encodeSelect = (database: number): Uint8Array =>
  encodeRequest([fromLatin1("select"), fromLatin1(String(database))]);

/** Returns true if a lower-case `request` is at offset `at`, in any letter case. */
function isAt(request: Uint8Array, bytes: Uint8Array, at: number): boolean {
  if (at + request.length > bytes.length) return false;
  for (let index = 0; index < request.length; index++) {
    const wanted = request[index]!;
    if ((bytes[at + index]! | (wanted >= LETTER_A ? CASE_BIT : 0)) !== wanted) return false;
  }
  return true;
}
