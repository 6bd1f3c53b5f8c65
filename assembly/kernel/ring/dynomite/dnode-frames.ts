// Frames of framing version 1 in the one form that nodes write them in: nothing in front of them,
// plain, one byte of data, and the length that the payload has. What comes in any other form
// (codec/dnode.ts has them all) is left to the host.
//
//   "   $2014$ " id " 3 0 1 " same_dc " *1 d *" length CR LF payload          REQ; RES has type 5
//
// Readers look up to DNODE_SLACK bytes behind the end of what came: whoever gives them input keeps
// so many behind it.

/** Most bytes of a header. */
export const DNODE_HEADER_BYTES: u32 = 64;
/** Bytes behind the input that must be there, whatever they are. */
export const DNODE_SLACK: u32 = 64;

/** "   $2014$ ", the first eight of it and the last two. */
const MAGIC: u64 = 0x3431303224202020;
const MAGIC_END: u32 = 0x2024;
export const MAGIC_BYTES: u32 = 10;
/** " 3 0 1 1" and " 5 0 1 1", which " *1 d *" follows. */
export const FIELDS_OF_REQUEST: u64 = 0x3120312030203320;
export const FIELDS_OF_ANSWER: u64 = 0x3120312030203520;
const DATA_FIELD: u64 = 0x2a206420312a20;
const SEVEN_BYTES: u64 = 0xffffffffffffff;
const FIELDS_BYTES: u32 = 15;
/** The last byte of the fields is same_dc, "0" or "1". */
const SAME_DC: u64 = 1 << 56;

/** Most digits of an id, and of a length, that are read here. */
export const MAX_ID_DIGITS: u32 = 19;
const MAX_LENGTH_DIGITS: u32 = 9;

/**
 * Of the header that readDnode() read last: the end of the id's digits, the id, the address of the
 * payload, and its length.
 */
export let readIdEnd: u32 = 0;
export let readId: u64 = 0;
export let readPayload: u32 = 0;
export let readLength: u32 = 0;

/**
 * Reads the header at `at`, whose fields are `fields` but for same_dc; false where it is in another
 * form.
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
  // Answers have the id as it was written, and zeros in front are not.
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
 * Writes the header of a frame whose id has the `digits` digits at `id`; returns the address behind
 * it.
 */
// @ts-ignore: decorator
@inline
export function writeDnode(out: u32, id: u32, digits: u32, fields: u64, length: u32): u32 {
  return writeLength(writeFields(out, id, digits, fields), length);
}

/** Writes a header up to the length of the payload. */
// @ts-ignore: decorator
@inline
export function writeFields(out: u32, id: u32, digits: u32, fields: u64): u32 {
  store<u64>(out, MAGIC);
  store<u16>(out, <u16>MAGIC_END, 8);
  // Behind the header there is room for what is written too much here.
  store<u64>(out, load<u64>(id), MAGIC_BYTES);
  if (digits > 8) memory.copy(out + MAGIC_BYTES, id, digits);
  const at = out + MAGIC_BYTES + digits;
  store<u64>(at, fields);
  store<u64>(at, DATA_FIELD, 8);
  return at + FIELDS_BYTES;
}

/** Writes the length of the payload, and the end of the line behind it. */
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

/** How many digits a length has. */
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
