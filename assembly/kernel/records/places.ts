// Free lists of dead records on a standalone node, by size. The next record of the same size reuses
// the space. Values that grow a little with each write free a record each time, and the next
// growing value reuses it, so little memory is dead.
//
// A freed record must stay readable until the command ends. It therefore waits in the first row
// until settlePlaces().
//
//   row   u32 number of records   then their addresses, the newest last

import { recordSize } from "./record";

/**
 * The space of larger records is not reused. This is the largest size of a small collection with
 * its key.
 */
const MOST_BYTES: u32 = 1144;
const ROW_BYTES: u32 = 128;
const MOST_PLACES: u32 = ROW_BYTES / 4 - 1;
/** There is one row for each multiple of 8 bytes. */
const ROWS_BYTES: u32 = (MOST_BYTES / 8 + 1) * ROW_BYTES;
const rows: u32 = <u32>memory.data(144 * 128, 8);

export function placesInit(): void {
  memory.fill(rows, 0, ROWS_BYTES);
}

/** Takes the space of a dead record of `size` bytes. Returns 0 if there is none. */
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

/** Adds a record that is being freed to the waiting row. */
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

/** Makes the waiting records available. Runs between commands, when nothing reads them any more. */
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

/** Removes the records of a segment from all rows. */
export function forgetPlaces(segment: u32, bytes: u32): void {
  for (let row = rows; row < rows + ROWS_BYTES; row += ROW_BYTES) {
    const end = row + (load<u32>(row) << 2);
    store<u32>(row, 0);
    for (let at = row + 4; at <= end; at += 4) if (load<u32>(at) - segment >= bytes) put(row, load<u32>(at));
  }
}
