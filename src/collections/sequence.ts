// The copy-on-write B-tree in which the state machines store their items.

/**
 * An ordered sequence, stored as a B-tree in which each node counts the items below it. Lookup,
 * insertion and removal at any index take O(log n), as does searching a sorted sequence. `freeze()`
 * takes O(1): each node has an owner, and a write copies the nodes of earlier owners.
 */
export class Sequence<T> {
  #root: Node<T>;
  /** Nodes with this owner are modified in place. Any other node may be shared with a snapshot. */
  #owner: Owner = {};

  constructor() {
    this.#root = { owner: this.#owner, size: 0, items: [] };
  }

  get size(): number {
    return this.#root.size;
  }

  /** Returns the item at `index`, or undefined if the index is out of range. */
  at(index: number): T | undefined {
    return itemAt(this.#root, index);
  }

  /**
   * Returns the index of the first item for which `isBefore` is false. `isBefore` must be true for
   * all earlier items and false for all later items.
   */
  search(isBefore: (item: T) => boolean): number {
    return search(this.#root, isBefore);
  }

  /** Returns a snapshot that later writes do not affect. */
  freeze(): FrozenSequence<T> {
    this.#owner = {};
    return new FrozenSequence(this.#root);
  }

  /** Inserts an item at `index`, which ranges from 0 to `size`. */
  insert(index: number, item: T): void {
    assertIndex(index, this.size);
    const root = this.#own(this.#root);
    const split = this.#insert(root, index, item);
    this.#root = split === undefined ? root : branchOf(this.#owner, [root, split]);
  }

  replace(index: number, item: T): void {
    assertIndex(index, this.size - 1);
    this.#root = this.#own(this.#root);
    this.#replace(this.#root, index, item);
  }

  remove(index: number): T {
    assertIndex(index, this.size - 1);
    const root = this.#own(this.#root);
    const removed = this.#remove(root, index);
    this.#root = root.children?.length === 1 ? root.children[0]! : root;
    return removed;
  }

  clear(): void {
    this.#root = { owner: this.#owner, size: 0, items: [] };
  }

  #own(node: Node<T>): Node<T> {
    const owner = this.#owner;
    if (node.owner === owner) return node;
    return node.children === undefined
      ? { owner, size: node.size, items: node.items.slice() }
      : { owner, size: node.size, children: node.children.slice(), firsts: node.firsts.slice() };
  }

  #replace(node: Node<T>, index: number, item: T): void {
    if (node.children === undefined) {
      node.items[index] = item;
      return;
    }
    const place = childAt(node.children, index);
    const child = (node.children[place.index] = this.#own(node.children[place.index]!));
    this.#replace(child, index - place.before, item);
    node.firsts[place.index] = firstOf(child);
  }

  /** Inserts below an owned node. If the node overflows, returns its new right sibling. */
  #insert(node: Node<T>, index: number, item: T): Node<T> | undefined {
    node.size++;
    if (node.children === undefined) {
      node.items.splice(index, 0, item);
      return this.#split(node);
    }
    const place = childAt(node.children, index);
    const child = (node.children[place.index] = this.#own(node.children[place.index]!));
    const split = this.#insert(child, index - place.before, item);
    node.firsts[place.index] = firstOf(child);
    if (split === undefined) return undefined;
    node.children.splice(place.index + 1, 0, split);
    node.firsts.splice(place.index + 1, 0, firstOf(split));
    return this.#split(node);
  }

  #split(node: Node<T>): Node<T> | undefined {
    const width = widthOf(node);
    if (width <= MAX_WIDTH) return undefined;
    const half = width >>> 1;
    const split = this.#cut(node, half);
    node.size -= split.size;
    return split;
  }

  /** Moves the items or children from `place` onwards into a new node. */
  #cut(node: Node<T>, place: number): Node<T> {
    if (node.children === undefined) {
      const items = node.items.splice(place);
      return { owner: this.#owner, size: items.length, items };
    }
    node.firsts.length = place;
    return branchOf(this.#owner, node.children.splice(place));
  }

  #remove(node: Node<T>, index: number): T {
    node.size--;
    if (node.children === undefined) return node.items.splice(index, 1)[0]!;
    const { children } = node;
    const place = childAt(children, index);
    const child = (children[place.index] = this.#own(children[place.index]!));
    const removed = this.#remove(child, index - place.before);
    if (widthOf(child) < MIN_WIDTH && children.length > 1) {
      this.#join(node, Math.max(0, place.index - 1));
    } else {
      node.firsts[place.index] = firstOf(child);
    }
    return removed;
  }

  /** Merges two siblings, and splits the result evenly if it is too wide. */
  #join({ children, firsts }: Branch<T>, at: number): void {
    const left = this.#own(children[at]!);
    const right = children[at + 1]!;
    if (left.children === undefined) {
      left.items.push(...right.items!);
    } else {
      left.children.push(...right.children!);
      left.firsts.push(...right.firsts!);
    }
    left.size += right.size;
    const split = this.#split(left);
    const joined = split === undefined ? [left] : [left, split];
    children.splice(at, 2, ...joined);
    firsts.splice(at, 2, ...joined.map(firstOf));
  }
}

/** An immutable snapshot of a Sequence. */
export class FrozenSequence<T> implements Iterable<T> {
  readonly #root: Node<T>;

  /** Only Sequence.freeze() calls this constructor. */
  constructor(root: Node<T>) {
    this.#root = root;
  }

  get size(): number {
    return this.#root.size;
  }

  at(index: number): T | undefined {
    return itemAt(this.#root, index);
  }

  search(isBefore: (item: T) => boolean): number {
    return search(this.#root, isBefore);
  }

  [Symbol.iterator](): Generator<T, void> {
    return this.from(0);
  }

  /** Iterates over the items, starting at `index`. */
  *from(index: number): Generator<T, void> {
    yield* itemsFrom(this.#root, index);
  }
}

/**
 * The maximum number of children in a branch or items in a leaf. It bounds the cost of copying a
 * node on the first write after `freeze()`.
 */
const MAX_WIDTH = 32;
/** A narrower node is merged with a sibling. */
const MIN_WIDTH = 8;

type Owner = object;

interface Leaf<T> {
  readonly owner: Owner;
  size: number;
  readonly items: T[];
  readonly children?: undefined;
  readonly firsts?: undefined;
}

interface Branch<T> {
  readonly owner: Owner;
  /** The total number of items in the leaves below this branch. */
  size: number;
  readonly items?: undefined;
  readonly children: Node<T>[];
  /** The first item of each child, so that a search visits only one node per level. */
  readonly firsts: T[];
}

type Node<T> = Leaf<T> | Branch<T>;

function widthOf<T>(node: Node<T>): number {
  return node.children === undefined ? node.items.length : node.children.length;
}

function branchOf<T>(owner: Owner, children: Node<T>[]): Branch<T> {
  const size = children.reduce((sum, child) => sum + child.size, 0);
  return { owner, size, children, firsts: children.map(firstOf) };
}

function firstOf<T>(node: Node<T>): T {
  return node.children === undefined ? node.items[0]! : node.firsts[0]!;
}

/**
 * Returns the child that contains `index` (the last child if `index` is past the end), and the
 * number of items before that child.
 */
function childAt<T>(
  children: readonly Node<T>[],
  index: number,
): { readonly index: number; readonly before: number } {
  let before = 0;
  let at = 0;
  while (at < children.length - 1 && index >= before + children[at]!.size) {
    before += children[at++]!.size;
  }
  return { index: at, before };
}

function itemAt<T>(root: Node<T>, index: number): T | undefined {
  if (!(index >= 0 && index < root.size)) return undefined;
  let node = root;
  let place = index;
  while (node.children !== undefined) {
    const child = childAt(node.children, place);
    place -= child.before;
    node = node.children[child.index]!;
  }
  return node.items[place];
}

function search<T>(root: Node<T>, isBefore: (item: T) => boolean): number {
  let node = root;
  let before = 0;
  while (node.children !== undefined) {
    const { children, firsts } = node;
    // The boundary is inside or at the end of the last child whose first item precedes the target.
    const at = Math.max(0, partition(firsts, isBefore) - 1);
    for (let i = 0; i < at; i++) before += children[i]!.size;
    node = children[at]!;
  }
  return before + partition(node.items, isBefore);
}

/**
 * Returns the index of the first item for which `isBefore` is false, or the length if there is
 * none.
 */
function partition<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function* itemsFrom<T>(node: Node<T>, index: number): Generator<T, void> {
  if (node.children === undefined) {
    for (let i = index; i < node.items.length; i++) yield node.items[i]!;
    return;
  }
  let before = 0;
  for (const child of node.children) {
    if (before + child.size > index) yield* itemsFrom(child, Math.max(0, index - before));
    before += child.size;
  }
}

function assertIndex(index: number, last: number): void {
  if (!Number.isInteger(index) || index < 0 || index > last) {
    throw new RangeError(`index ${index} is out of range: the last valid index is ${last}`);
  }
}
