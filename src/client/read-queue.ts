/** Items on their way to a loop that takes them one by one, until there are no more, or an error says why. */
import type { RingletError } from "../base/errors.ts";

interface Reader<Item> {
  readonly resolve: (result: IteratorResult<Item>) => void;
  readonly reject: (error: RingletError) => void;
}

export class ReadQueue<Item> {
  #items: Item[] = [];
  readonly #readers: Reader<Item>[] = [];
  #failure: RingletError | undefined;
  #isEnded = false;

  /** Items that nobody has taken. */
  get size(): number {
    return this.#items.length;
  }

  push(item: Item): void {
    const reader = this.#readers.shift();
    if (reader === undefined) this.#items.push(item);
    else reader.resolve({ value: item });
  }

  /** All that nobody has taken; from now on there are none. */
  takeAll(): readonly Item[] {
    const items = this.#items;
    this.#items = [];
    return items;
  }

  /** Nothing more comes. `failure`: why, which one reader hears behind what has come. */
  end(failure?: RingletError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#failure = failure;
    for (const { resolve, reject } of this.#readers.splice(0)) this.#end(resolve, reject);
  }

  next(): Promise<IteratorResult<Item>> {
    return new Promise((resolve, reject) => {
      if (this.#items.length !== 0) resolve({ value: this.#items.shift()! });
      else if (this.#isEnded) this.#end(resolve, reject);
      else this.#readers.push({ resolve, reject });
    });
  }

  #end(resolve: Reader<Item>["resolve"], reject: Reader<Item>["reject"]): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure === undefined) resolve({ value: undefined, done: true });
    else reject(failure);
  }
}
