/** List: a replicated sequence of values that are addressed by index. */

import { areEqualBytes } from "../base/compare-bytes.ts";
import type { WaitOptions } from "../group/state/hosted.ts";
import type { Version } from "../group/state/version.ts";
import { EXPECT, optionsOf } from "./call-options.ts";
import {
  type Changed,
  type ChangesOptions,
  Collection,
  type Opened,
  type SubscribeOptions,
} from "./collection.ts";
import { CollectionError, collectionError } from "./collection-error.ts";
import {
  type CollectionOptions,
  codecOf,
  type Definition,
  define,
  type InputOf,
  type OutputOf,
  type ValueOptions,
  type WithSchema,
} from "./definition.ts";
import type { ChangeOrReset } from "./following.ts";
import {
  decodeListAnswer,
  encodeListCommand,
  type ListAnswer,
  type ListCommand,
  type Place,
} from "./list/command.ts";
import { type ListMachine, type ListSplice, listMachines } from "./list/machine.ts";
import { Reset } from "./reset.ts";
import type { FrozenSequence } from "./sequence.ts";
import type { StandardSchema } from "./standard-schema.ts";
import { andThen, type MaybePromise, ValueFormat } from "./value-format.ts";

/**
 * Defines a List whose value type is inferred from `schema`. Throws BAD_COLLECTION if `name`,
 * `type` or `maxEntryBytes` is invalid.
 */
export function defineList<S extends StandardSchema>(
  options: CollectionOptions & WithSchema<S>,
): Definition<ListWriter<OutputOf<S>, InputOf<S>>, ListReader<OutputOf<S>>>;
/**
 * Defines a List: a replicated sequence of values. Throws BAD_COLLECTION if `name`, `type` or
 * `maxEntryBytes` is invalid.
 */
export function defineList<T = unknown>(
  options: CollectionOptions & ValueOptions<T, T>,
): Definition<ListWriter<T>, ListReader<T>>;
export function defineList<T, In>(
  options: CollectionOptions & ValueOptions<In, T>,
): Definition<ListWriter<T, In>, ListReader<T>> {
  const codec = codecOf(options);
  const format = new ValueFormat<In, T>({ ...options, codec }) as ValueFormat<unknown, T>;
  return define(options, {
    front: "list",
    machine: listMachines(),
    codecs: [codec.id],
    make: (opened) => new ListWriter<T, In>(opened, format),
  });
}

/** A change of a list, as yielded by changes(). */
export type ListChange<T> =
  /** At `index`, `removed` values were removed and the values in `inserted` were inserted. */
  | {
      readonly type: "splice";
      readonly index: number;
      readonly removed: number;
      readonly inserted: readonly T[];
      readonly version: Version;
    }
  /** Replaces changes that are no longer in the history. `state` is the whole list. */
  | Reset<ReadonlyListView<T>>;

/** A read-only view of a list, as passed to `when.is()` and provided by a `reset`. */
export interface ReadonlyListView<T> extends Iterable<T> {
  readonly length: number;
  at(index: number): T | undefined;
}

/** A read-only handle on a list. */
export class ListReader<T> extends Collection<ListMachine, ReadonlyListView<T>> {
  protected readonly format: ValueFormat<unknown, T>;

  /** Use defineList() instead of calling this constructor. */
  constructor(opened: Opened<ListMachine>, format: ValueFormat<unknown, T>) {
    super(opened);
    this.format = format;
  }

  /** The number of values in this node's local copy. */
  get length(): number {
    return this.machine.size;
  }

  /**
   * Returns the value at `index` in this node's local copy, or undefined if the index is out of
   * range. A negative index counts from the end.
   */
  at(index: number): T | undefined {
    const value = this.machine.at(index < 0 ? this.length + index : index);
    return value === undefined ? undefined : this.format.read(value);
  }

  /** Returns the index of the first value that equals `value`, or -1 if there is none. */
  indexOf(value: T): number {
    const wanted = this.format.encode(value, value);
    let index = 0;
    for (const held of this.machine.values()) {
      if (areEqualBytes(held, wanted)) return index;
      index++;
    }
    return -1;
  }

  /** Iterates over a snapshot of the list. Later writes do not affect the iteration. */
  values(): IterableIterator<T> {
    return this.#read(this.machine.values());
  }

  [Symbol.iterator](): IterableIterator<T> {
    return this.values();
  }

  /**
   * Yields every change in order, starting after the version `from` (default: now). Yields a
   * `reset` with the whole state in place of changes that are no longer in the history.
   */
  changes(options: ChangesOptions = {}): AsyncGenerator<ListChange<T>, void> {
    return this.#changes(this.follow(options, () => this.machine.values()));
  }

  /** Calls `listener` after the list has changed. Returns a function that unsubscribes. */
  subscribe(listener: (version: Version) => void, options: SubscribeOptions = {}): () => void {
    return this.onChange(() => listener(this.version), options);
  }

  protected override watched(): ReadonlyListView<T> {
    return this;
  }

  #viewOf(values: FrozenSequence<Uint8Array>): ReadonlyListView<T> {
    const { size: length } = values;
    return {
      length,
      at: (index) => {
        const value = values.at(index < 0 ? length + index : index);
        return value === undefined ? undefined : this.format.read(value);
      },
      [Symbol.iterator]: () => this.#read(values),
    };
  }

  *#read(values: Iterable<Uint8Array>): Generator<T, void> {
    for (const value of values) yield this.format.read(value);
  }

  async *#changes(
    followed: AsyncIterable<ChangeOrReset<ListSplice, FrozenSequence<Uint8Array>>>,
  ): AsyncGenerator<ListChange<T>, void> {
    for await (const next of followed) {
      const { version, change } = next;
      if (change === undefined) yield new Reset(version, () => this.#viewOf(next.state));
      else yield { type: "splice", ...change, inserted: [...this.#read(change.inserted)], version };
    }
  }
}

export interface ExpectOptions<T> extends WaitOptions {
  /**
   * Applies the write only if the value at the index equals this value. Use it to guard against
   * changes since the list was read.
   */
  readonly expect?: T | undefined;
}

/**
 * A list that can be modified. A write resolves once it is committed and applied on this node, and
 * rejects with a CollectionError whose `outcome` says whether it may have taken effect.
 *
 * If an index is out of range when the write is applied, nothing changes and the result says so.
 */
export class ListWriter<T, In = T> extends ListReader<T> {
  /** Appends a value and returns the new length. */
  push(value: In, options: WaitOptions = {}): Promise<Changed & { readonly length: number }> {
    return this.#insert("last", [value], value, options);
  }

  /** Atomically appends all values and returns the new length. */
  async pushAll(
    values: Iterable<In>,
    options: WaitOptions = {},
  ): Promise<Changed & { readonly length: number }> {
    const given = [...values];
    if (given.length === 0) return { version: this.version, length: this.length };
    return this.#insert("last", given, given, options);
  }

  /** Prepends a value and returns the new length. */
  unshift(value: In, options: WaitOptions = {}): Promise<Changed & { readonly length: number }> {
    return this.#insert("first", [value], value, options);
  }

  /** Inserts a value before the value at `index`. An index equal to the length appends. */
  async insert(
    index: number,
    value: In,
    options: WaitOptions = {},
  ): Promise<Changed & { readonly inserted: boolean }> {
    const given = [index, value];
    const place = placeOf(index, given);
    const { version, length } = await this.#insert(place, [value], given, options);
    return { version, inserted: length > 0 };
  }

  /**
   * Replaces the value at `index`. `previous` is the value that was found there, even if it did not
   * match `expect`.
   */
  async replace(
    index: number,
    value: In,
    options: ExpectOptions<T> = {},
  ): Promise<Changed & { readonly replaced: boolean; readonly previous: T | undefined }> {
    optionsOf(EXPECT, options);
    const { expect, signal } = options;
    const given = [index, value];
    const at = placeOf(index, given);
    const { version, answer } = await this.#run("replace", given, { signal }, () => {
      const expected = this.#expected(expect, given);
      const written = this.format.write(value, given);
      return andThen(written, (bytes) => ({ type: "replace", at, value: bytes, expected }));
    });
    return this.format.answered({ version, replaced: answer.isDone }, "previous", answer.value);
  }

  /** Removes and returns the last value, or undefined if the list is empty. */
  pop(options: WaitOptions = {}): Promise<Changed & { readonly value: T | undefined }> {
    return this.#take("last", options);
  }

  /** Removes and returns the first value, or undefined if the list is empty. */
  shift(options: WaitOptions = {}): Promise<Changed & { readonly value: T | undefined }> {
    return this.#take("first", options);
  }

  /**
   * Removes the value at `index`. `value` is the value that was found there, even if it did not
   * match `expect`.
   */
  async remove(
    index: number,
    options: ExpectOptions<T> = {},
  ): Promise<Changed & { readonly removed: boolean; readonly value: T | undefined }> {
    const { version, answer } = await this.#remove(placeOf(index, index), index, options);
    return this.format.answered({ version, removed: answer.isDone }, "value", answer.value);
  }

  /** Exchanges the values at two indexes. `swapped` is false if either index is out of range. */
  async swap(
    index: number,
    other: number,
    options: WaitOptions = {},
  ): Promise<Changed & { readonly swapped: boolean }> {
    const given = [index, other];
    const places = { at: placeOf(index, given), with: placeOf(other, given) };
    const { version, answer } = await this.#run("swap", given, options, () => ({
      type: "swap",
      ...places,
    }));
    return { version, swapped: answer.count > 0 };
  }

  /** Shortens the list to at most `length` values and returns the number removed. */
  async truncate(
    length: number,
    options: WaitOptions = {},
  ): Promise<Changed & { readonly removed: number }> {
    const place = placeOf(length, length);
    const { version, answer } = await this.#run("truncate", length, options, () => ({
      type: "truncate",
      length: place,
    }));
    return { version, removed: answer.count };
  }

  /** Removes all values and returns the number removed. */
  clear(options: WaitOptions = {}): Promise<Changed & { readonly removed: number }> {
    return this.truncate(0, options);
  }

  async #insert(
    at: Place,
    values: readonly In[],
    given: unknown,
    options: WaitOptions,
  ): Promise<Changed & { readonly length: number }> {
    const { version, answer } = await this.#run("insert", given, options, () =>
      andThen(this.format.writeAll(values, given), (written) => ({
        type: "insert",
        at,
        values: written,
      })),
    );
    return { version, length: answer.count };
  }

  async #take(
    at: Place,
    options: WaitOptions,
  ): Promise<Changed & { readonly value: T | undefined }> {
    const { version, answer } = await this.#remove(at, undefined, options);
    return this.format.answered({ version }, "value", answer.value);
  }

  #remove(at: Place, given: unknown, options: ExpectOptions<T>) {
    optionsOf(EXPECT, options);
    const { expect, signal } = options;
    return this.#run("remove", given, { signal }, () => ({
      type: "remove",
      at,
      expected: this.#expected(expect, given),
    }));
  }

  #expected(expect: T | undefined, given: unknown): Uint8Array | undefined {
    return expect === undefined ? undefined : this.format.encode(expect, given);
  }

  async #run<C extends ListCommand["type"]>(
    type: C,
    given: unknown,
    options: WaitOptions,
    prepare: () => MaybePromise<ListCommand & { readonly type: C }>,
  ): Promise<Changed & { readonly answer: AnswerTo<C> }> {
    const done = await this.propose(given, options, () => andThen(prepare(), encodeListCommand));
    const answer = decodeListAnswer(type, done.answer);
    if (answer.type === "not-understood")
      throw collectionError("COLLECTION_UNSUPPORTED", { value: given });
    return { version: done.version, answer: answer as AnswerTo<C> };
  }
}

type AnswerTo<C extends ListCommand["type"]> = ListAnswer & {
  readonly type: C extends "replace" | "remove" ? "found" : "count";
};

function placeOf(index: number, given: unknown): number {
  if (Number.isSafeInteger(index) && index >= 0) return index;
  throw new CollectionError(
    "COLLECTION_BAD_INDEX",
    `${String(index)} is not a valid list index: use a non-negative integer. Nothing was changed.`,
    { value: given },
  );
}
