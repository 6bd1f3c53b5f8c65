// Converts the fields and values of a stream entry to and from the kernel's encoding
// (assembly/kernel/types/streams.ts): their count, and then each item preceded by its length. A
// count or length is one byte, or 0xfd followed by a little-endian u32.

const LONG = 0xfd;

export function readItems(value: Uint8Array): Uint8Array[] {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  let at = 0;
  const length = (): number => {
    const first = value[at++]!;
    if (first < LONG) return first;
    at += 4;
    return view.getUint32(at - 4, true);
  };
  return Array.from({ length: length() }, () => {
    const bytes = length();
    at += bytes;
    return value.subarray(at - bytes, at);
  });
}

export function writeItems(items: readonly Uint8Array[]): Uint8Array {
  const headOf = (length: number) => (length < LONG ? 1 : 5);
  const size = items.reduce(
    (sum, { length }) => sum + headOf(length) + length,
    headOf(items.length),
  );
  const value = new Uint8Array(size);
  const view = new DataView(value.buffer);
  let at = 0;
  const put = (length: number) => {
    value[at++] = Math.min(length, LONG);
    if (length < LONG) return;
    view.setUint32(at, length, true);
    at += 4;
  };
  put(items.length);
  for (const item of items) {
    put(item.length);
    value.set(item, at);
    at += item.length;
  }
  return value;
}
