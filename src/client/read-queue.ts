/** A queue that feeds an async iterator. It ends normally or with an error. */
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

  /** The number of unread items. */
  get size(): number {
    return this.#items.length;
  }

  push(item: Item): void {
    const reader = this.#readers.shift();
    if (reader === undefined) this.#items.push(item);
    else reader.resolve({ value: item });
  }

  /** Removes and returns all unread items. */
  takeAll(): readonly Item[] {
    const items = this.#items;
    this.#items = [];
    return items;
  }

  /** Ends the queue. One reader receives `failure` after all queued items have been read. */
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
