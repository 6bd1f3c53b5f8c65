// Places of records that have gone, by their size: the next record of that size takes one. What
// grows a little with each write leaves one behind each time, and the next to grow takes it, so
// that little is dead.
//
// Until the command ends, what is gone can still be read. So its place waits in the first row,
// until settlePlaces().
//
//   row   u32 places   then each of them, the newest last

import { recordSize } from "./record";

/** Larger records leave no place: a small collection may be as large, with its key. */
const MOST_BYTES: u32 = 1144;
const ROW_BYTES: u32 = 128;
const MOST_PLACES: u32 = ROW_BYTES / 4 - 1;
/** A row for each multiple of 8. */
const ROWS_BYTES: u32 = (MOST_BYTES / 8 + 1) * ROW_BYTES;
const rows: u32 = <u32>memory.data(144 * 128, 8);

export function placesInit(): void {
  memory.fill(rows, 0, ROWS_BYTES);
}

/** The place of a record of `size` bytes that has gone, 0 for none. */
// @ts-ignore: decorator
@inline
export function takePlace(size: u32): u32 {
  if (size > MOST_BYTES) return 0;
  const row = rows + size * (ROW_BYTES / 8);
  const count = load<u32>(row);
  if (count == 0) return 0;
  store<u32>(row, count - 1);
  return load<u32>(row + (count << 2));
}

/** Notes the place of a record that goes. */
// @ts-ignore: decorator
@inline
export function leavePlace(record: u32, size: u32): void {
  if (size <= MOST_BYTES) put(rows, record);
}

function put(row: u32, record: u32): void {
  const count = load<u32>(row) + 1;
  if (count > MOST_PLACES) return;
  store<u32>(row, count);
  store<u32>(row + (count << 2), record);
}

/** Between two commands: nobody reads any more what has gone. */
// @ts-ignore: decorator
@inline
export function settlePlaces(): void {
  if (load<u32>(rows) != 0) settle();
}

function settle(): void {
  for (let left = load<u32>(rows); left != 0; left--) {
    const record = load<u32>(rows + (left << 2));
    put(rows + recordSize(record) * (ROW_BYTES / 8), record);
  }
  store<u32>(rows, 0);
}

/** Forgets the places in a segment. */
export function forgetPlaces(segment: u32, bytes: u32): void {
  for (let row = rows; row < rows + ROWS_BYTES; row += ROW_BYTES) {
    const end = row + (load<u32>(row) << 2);
    store<u32>(row, 0);
    for (let at = row + 4; at <= end; at += 4) if (load<u32>(at) - segment >= bytes) put(row, load<u32>(at));
  }
}
