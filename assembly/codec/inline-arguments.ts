// Splits an inline Redis command into its arguments, which are bare words or quoted strings.


/** Returns true if the byte is whitespace between arguments. */
// @ts-ignore: decorator
@inline
function isSpace(byte: u32): bool {
  return byte == 32 || byte - 9 < 5;
}

/**
 * Returns true if the byte ends an unquoted argument. Vertical tab and form feed are skipped
 * between arguments, but do not end one.
 */
// @ts-ignore: decorator
@inline
function endsWord(byte: u32): bool {
  return isSpace(byte) && byte != 11 && byte != 12;
}

function hexValue(byte: u32): i32 {
  if (byte - 48 < 10) return byte - 48;
  const letter = byte | 32;
  return letter - 97 < 6 ? letter - 87 : -1;
}

/**
 * Splits a line at whitespace, handling double quotes, single quotes and escapes as redis-cli
 * writes them. Returns the number of arguments, or -1 if the quotes are unbalanced. If `index` is
 * 0, only counts the arguments and writes nothing.
 */
export function splitLine(pos: u32, stop: u32, index: u32): i32 {
  let argc: u32 = 0;
  while (true) {
    while (pos < stop && isSpace(load<u8>(pos))) pos++;
    if (pos >= stop) break;
    const first = pos;
    let write = pos;
    let quote: u32 = 0;
    while (true) {
      if (pos >= stop) {
        if (quote != 0) return -1;
        break;
      }
      let byte = <u32>load<u8>(pos);
      if (quote == 0) {
        if (endsWord(byte)) break;
        pos++;
        if (byte == 34 || byte == 39) {
          quote = byte;
          continue;
        }
      } else if (byte == quote) {
        pos++;
        if (pos < stop && !isSpace(load<u8>(pos))) return -1;
        break;
      } else if (byte == 92 && pos + 1 < stop) {
        const next = <u32>load<u8>(pos + 1);
        if (quote == 39) {
          if (next == 39) {
            byte = 39;
            pos++;
          }
          pos++;
        } else if (next == 120 && pos + 3 < stop && hexValue(load<u8>(pos + 2)) >= 0 && hexValue(load<u8>(pos + 3)) >= 0) {
          byte = (hexValue(load<u8>(pos + 2)) << 4) | hexValue(load<u8>(pos + 3));
          pos += 4;
        } else {
          byte = unescape(next);
          pos += 2;
        }
      } else {
        pos++;
      }
      if (index != 0) store<u8>(write, byte);
      write++;
    }
    if (index != 0) {
      store<u32>(index + (argc << 3), first);
      store<u32>(index + (argc << 3), write - first, 4);
    }
    argc++;
  }
  return argc;
}

function unescape(byte: u32): u32 {
  switch (byte) {
    case 110:
      return 10;
    case 114:
      return 13;
    case 116:
      return 9;
    case 98:
      return 8;
    case 97:
      return 7;
    default:
      return byte;
  }
}
