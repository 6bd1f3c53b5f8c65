// Reads and writes the headers of dnode frames (framing version 1) in the usual form, which is the
// form that nodes write: no leading bytes, no encryption, a one-byte data field, and the actual
// length of the payload. Frames in any other form are left to the host (see codec/dnode.ts).
//
//   "   $2014$ " id " 3 0 1 " same_dc " *1 d *" length CR LF payload          REQ; RES has type 5
//
// The parser may read up to DNODE_SLACK bytes past the end of its input, so callers must reserve
// that many extra bytes.

/** Maximum size of a header, in bytes. */
export const DNODE_HEADER_BYTES: u32 = 64;
/** Number of readable bytes that must follow the input. Their contents do not matter. */
export const DNODE_SLACK: u32 = 64;

/** The magic string "   $2014$ ", split into its first eight and last two bytes. */
const MAGIC: u64 = 0x3431303224202020;
const MAGIC_END: u32 = 0x2024;
export const MAGIC_BYTES: u32 = 10;
/** The fields " 3 0 1 1" (request) and " 5 0 1 1" (response). Both are followed by " *1 d *". */
export const FIELDS_OF_REQUEST: u64 = 0x3120312030203320;
export const FIELDS_OF_ANSWER: u64 = 0x3120312030203520;
const DATA_FIELD: u64 = 0x2a206420312a20;
const SEVEN_BYTES: u64 = 0xffffffffffffff;
const FIELDS_BYTES: u32 = 15;
/** Mask for same_dc, the last byte of the fields, which is "0" or "1". */
const SAME_DC: u64 = 1 << 56;

/** Maximum number of digits that this parser accepts in an ID and in a length. */
export const MAX_ID_DIGITS: u32 = 19;
const MAX_LENGTH_DIGITS: u32 = 9;

/**
 * Results of the last readDnode() call: the address after the ID's digits, the ID, the address of
 * the payload, and the length of the payload.
 */
export let readIdEnd: u32 = 0;
export let readId: u64 = 0;
export let readPayload: u32 = 0;
export let readLength: u32 = 0;

/**
 * Parses the header at `at`, whose fields must equal `fields` except for same_dc. Returns false if
 * the header has any other form.
 */
export function readDnode(at: u32, fields: u64): bool {
  if (load<u64>(at) != MAGIC || <u32>load<u16>(at, 8) != MAGIC_END) return false;
  let pos = at + MAGIC_BYTES;
  const first = pos;
  let id: u64 = 0;
  let digit = <u32>load<u8>(pos) - 48;
  while (digit < 10) {
    id = id * 10 + <u64>digit;
    digit = <u32>load<u8>(++pos) - 48;
    if (pos - first > MAX_ID_DIGITS) return false;
  }
  // A response copies the ID's digits from the request, and must not have leading zeros.
  if (pos == first || (pos - first > 1 && <u32>load<u8>(first) == 48)) return false;
  if ((load<u64>(pos) | SAME_DC) != fields || (load<u64>(pos, 8) & SEVEN_BYTES) != DATA_FIELD) return false;
  readIdEnd = pos;
  readId = id;
  pos += FIELDS_BYTES;
  const lengthAt = pos;
  let length: u32 = 0;
  digit = <u32>load<u8>(pos) - 48;
  while (digit < 10) {
    length = length * 10 + digit;
    digit = <u32>load<u8>(++pos) - 48;
    if (pos - lengthAt > MAX_LENGTH_DIGITS) return false;
  }
  if (pos == lengthAt || <u32>load<u16>(pos) != 0x0a0d) return false;
  readPayload = pos + 2;
  readLength = length;
  return true;
}

/**
 * Writes a frame header, copying the ID from the `digits` digits at address `id`. Returns the
 * address after the header.
 */
// @ts-ignore: decorator
@inline
export function writeDnode(out: u32, id: u32, digits: u32, fields: u64, length: u32): u32 {
  return writeLength(writeFields(out, id, digits, fields), length);
}

/** Writes the part of a header that precedes the payload length. */
// @ts-ignore: decorator
@inline
export function writeFields(out: u32, id: u32, digits: u32, fields: u64): u32 {
  store<u64>(out, MAGIC);
  store<u16>(out, <u16>MAGIC_END, 8);
  // This store may write past the ID, which is safe because the buffer has space for it.
  store<u64>(out, load<u64>(id), MAGIC_BYTES);
  if (digits > 8) memory.copy(out + MAGIC_BYTES, id, digits);
  const at = out + MAGIC_BYTES + digits;
  store<u64>(at, fields);
  store<u64>(at, DATA_FIELD, 8);
  return at + FIELDS_BYTES;
}

/** Writes the payload length and the CR LF that follows it. */
// @ts-ignore: decorator
@inline
export function writeLength(at: u32, length: u32): u32 {
  let end = at + lengthDigits(length);
  store<u16>(end, 0x0a0d);
  const behind = end + 2;
  do {
    store<u8>(--end, <u8>(48 + (length % 10)));
    length /= 10;
  } while (length != 0);
  return behind;
}

/** Returns the number of decimal digits in `length`. */
// @ts-ignore: decorator
@inline
export function lengthDigits(length: u32): u32 {
  if (length < 10) return 1;
  if (length < 100) return 2;
  if (length < 1000) return 3;
  let digits: u32 = 4;
  for (let rest = length / 10_000; rest != 0; rest /= 10) digits++;
  return digits;
}
