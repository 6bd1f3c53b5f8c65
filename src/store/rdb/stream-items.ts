// Fields and values of an entry, as the kernel keeps them (assembly/kernel/types/streams.ts): how
// many, then each behind its length. A length is a byte, or 0xfd and a u32, the lowest byte first.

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
