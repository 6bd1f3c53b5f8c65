// The order of rows.

import { compareValues, type Row } from "./value.ts";

/**
 * The sort keys, most significant first. The last keys are the document's key or the group's
 * properties, so the order is total and does not depend on the partition that a row came from.
 */
export type Order = readonly { readonly slot: number; readonly descending: boolean }[];

/** Compares two rows. Null is last in both directions. */
export function compareRows(order: Order, a: Readonly<Row>, b: Readonly<Row>): number {
  for (const { slot, descending } of order) {
    const first = a[slot] ?? null;
    const second = b[slot] ?? null;
    const result = compareValues(first, second);
    if (result !== 0) return descending && first !== null && second !== null ? -result : result;
  }
  return 0;
}

/** Returns the order by `keys`, with ties in the previous order. No slot is compared twice. */
export function refineOrder(keys: Order, previous: Order): Order {
  const seen = new Set<number>();
  return [...keys, ...previous].filter(({ slot }) => !seen.has(slot) && seen.add(slot));
}
