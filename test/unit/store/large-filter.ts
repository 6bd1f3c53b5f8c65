// Commands on a Bloom filter that is large enough to be copied in steps.

export const itemsOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

export const ITEMS = itemsOf("item", 400);

/** Returns a command that creates a filter with about 1,200 blocks. */
export const fillFilter = (key: string, items = ITEMS, capacity = 1e6): string[] => [
  ...["BF.INSERT", key, "CAPACITY", String(capacity), "ITEMS"],
  ...items,
];

/** The capacity and the items of a filter that is too large to be held, and is read in place. */
export const UNHELD = [itemsOf("item", 1200), 1e8] as const;
