/** Splits long input into slices, so that scratch memory stays small for input of any length. */

/** Maximum slice length in bytes. It is a multiple of the AES block size. */
export const SLICE_BYTES = 64 * 1024;

/**
 * Calls `use` for each slice of `bytes` in order. For empty input, calls it once with an empty
 * slice.
 */
export function eachSlice(
  bytes: Uint8Array,
  use: (slice: Uint8Array, offset: number, last: boolean) => void,
): void {
  if (bytes.length <= SLICE_BYTES) {
    use(bytes, 0, true);
    return;
  }
  for (let offset = 0; offset < bytes.length; offset += SLICE_BYTES) {
    const slice = bytes.subarray(offset, offset + SLICE_BYTES);
    use(slice, offset, offset + slice.length === bytes.length);
  }
}
