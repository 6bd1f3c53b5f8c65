// A set of vector IDs, stored as a bitmap.

export class IdSet {
  #words = new Uint32Array(0);
  #size = 0;
  /** All words before this index are zero. */
  #firstWord = 0;

  get size(): number {
    return this.#size;
  }

  has(id: number): boolean {
    return ((this.#words[id >>> 5] ?? 0) & (1 << id)) !== 0;
  }

  /** Adds an ID that is not in the set. */
  add(id: number): void {
    const index = id >>> 5;
    if (index >= this.#words.length) {
      const words = new Uint32Array(2 * index + 1);
      words.set(this.#words);
      this.#words = words;
    }
    this.#words[index]! |= 1 << id;
    this.#firstWord = Math.min(this.#firstWord, index);
    this.#size++;
  }

  /** Returns true if the ID was in the set. */
  delete(id: number): boolean {
    if (!this.has(id)) return false;
    this.#words[id >>> 5]! &= ~(1 << id);
    this.#size--;
    return true;
  }

  /** Removes and returns the smallest ID. The set must not be empty. */
  takeFirst(): number {
    const words = this.#words;
    while (words[this.#firstWord] === 0) this.#firstWord++;
    const word = words[this.#firstWord]!;
    words[this.#firstWord] = word & (word - 1);
    this.#size--;
    return this.#firstWord * 32 + 31 - Math.clz32(word & -word);
  }

  /** Removes and returns up to `count` of the smallest IDs. */
  take(count: number): Uint32Array {
    const ids = new Uint32Array(Math.min(count, this.#size));
    for (let i = 0; i < ids.length; i++) ids[i] = this.takeFirst();
    return ids;
  }

  /** Returns a copy of the set, without the IDs that are not in the bitmap `allowed`. */
  copy(allowed?: Uint32Array): IdSet {
    const copy = new IdSet();
    if (this.#size === 0) return copy;
    const words = this.#words.slice(0, allowed?.length);
    copy.#words = words;
    if (allowed === undefined) copy.#size = this.#size;
    else for (let i = 0; i < words.length; i++) copy.#size += countBits((words[i]! &= allowed[i]!));
    return copy;
  }
}

function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
