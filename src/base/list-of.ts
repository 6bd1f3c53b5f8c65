// Builds arrays by index.

/** Like Array.from({ length }, …), which V8 runs ten times more slowly for a few items. */
export function listOf<Item>(length: number, itemAt: (index: number) => Item): Item[] {
  const items: Item[] = [];
  for (let index = 0; index < length; index++) items.push(itemAt(index));
  return items;
}
