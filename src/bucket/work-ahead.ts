/**
 * Runs `work` on several items at once, and yields the results in the order of the items. `share`
 * returns the fraction of the window that an item occupies until its result has been taken. An error
 * is thrown only when its turn comes, so a consumer that stops earlier never sees it.
 */
export async function* workAhead<Item, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  work: (item: Item) => Promise<Result>,
  share: (item: Item) => number,
): AsyncGenerator<Result> {
  const running: { readonly result: Promise<Result>; readonly share: number }[] = [];
  const isFull = () => running.reduce((sum, each) => sum + each.share, 0) >= 1;
  for await (const outcome of settled(items)) {
    const isItem = "item" in outcome;
    const result = isItem ? work(outcome.item) : Promise.reject(outcome.error);
    result.catch(() => {});
    running.push({ result, share: isItem ? share(outcome.item) : 1 });
    while (isFull()) yield await running.shift()!.result;
  }
  while (running.length > 0) yield await running.shift()!.result;
}

async function* settled<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
): AsyncGenerator<{ item: Item } | { error: unknown }> {
  try {
    for await (const item of items) yield { item };
  } catch (error) {
    yield { error };
  }
}
