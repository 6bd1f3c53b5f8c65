/** Cell: a collection that holds a single value and replicates it to every node. */
import type { WaitOptions } from "../group/state/hosted.ts";
import type { Version } from "../group/state/version.ts";
import type { Changed, ChangesOptions, ReadOptions, SubscribeOptions } from "./collection.ts";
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
import { type KeyedChange, type KeyedEntry, keyedMachines } from "./keyed/machine.ts";
import {
  type Replaced,
  type Swapped,
  type Updated,
  ValueCollection,
} from "./keyed/value-collection.ts";
import { Reset } from "./reset.ts";
import type { StandardSchema } from "./standard-schema.ts";
import { type MaybePromise, ValueFormat } from "./value-format.ts";

/**
 * Defines a Cell whose value type is inferred from `schema`. Throws BAD_COLLECTION if `name`,
 * `type` or `maxEntryBytes` is invalid.
 */
export function defineCell<S extends StandardSchema>(
  options: CollectionOptions & WithSchema<S>,
): Definition<CellWriter<OutputOf<S>, InputOf<S>>, CellReader<OutputOf<S>>>;
/**
 * Defines a Cell: a single replicated value. Throws BAD_COLLECTION if `name`, `type` or
 * `maxEntryBytes` is invalid.
 */
export function defineCell<T = unknown>(
  options: CollectionOptions & ValueOptions<T, T>,
): Definition<CellWriter<T>, CellReader<T>>;
export function defineCell<T, In>(
  options: CollectionOptions & ValueOptions<In, T>,
): Definition<CellWriter<T, In>, CellReader<T>> {
  const codec = codecOf(options);
  const format = new ValueFormat<In, T>({ ...options, codec });
  return define(options, {
    front: "cell",
    machine: keyedMachines(),
    codecs: [codec.id],
    make: (opened) => new CellWriter<T, In>(opened, format as ValueFormat<unknown, T>),
  });
}

/** The state of a cell. `value` is undefined if the cell is empty. */
export interface CellState<T> {
  readonly value: T | undefined;
  /** A version at which the cell had this value. */
  readonly version: Version;
}

/** A change of a cell, as yielded by changes(). */
export type CellChange<T> =
  | { readonly type: "set"; readonly value: T; readonly version: Version }
  | { readonly type: "clear"; readonly value: undefined; readonly version: Version }
  /**
   * Replaces changes that are no longer in the history. `state` is the value of the cell, or
   * undefined if it was empty.
   */
  | Reset<T | undefined>;

/** A read-only handle on a cell. */
export class CellReader<T> extends ValueCollection<T | undefined, T> {
  /**
   * The value in this node's local copy, or undefined if the cell is empty. Each access returns a
   * new object.
   */
  get value(): T | undefined {
    return this.valueAt(KEY);
  }

  /** True if this node's local copy holds a value. */
  get isSet(): boolean {
    return this.machine.get(KEY) !== undefined;
  }

  /** Returns the value. Use `consistency: "linearizable"` to see all acknowledged writes. */
  async read(options: ReadOptions = {}): Promise<T | undefined> {
    await this.readable(options);
    return this.value;
  }

  /**
   * Yields the current state, then each later state. A consumer that is slower than the writers
   * skips intermediate values.
   */
  [Symbol.asyncIterator](): AsyncGenerator<CellState<T>, void> {
    return this.states();
  }

  /**
   * Yields the same states as iterating over the cell. Throws COLLECTION_ABORTED when `signal` is
   * aborted.
   */
  states(options: WaitOptions = {}): AsyncGenerator<CellState<T>, void> {
    return this.latest(() => ({ value: this.value, version: this.version }), options);
  }

  /**
   * Yields every change in order, starting after the version `from` (default: now). Yields a
   * `reset` with the whole state in place of changes that are no longer in the history.
   */
  changes(options: ChangesOptions = {}): AsyncGenerator<CellChange<T>, void> {
    return this.#changes(this.follow(options, () => this.machine.get(KEY)));
  }

  async *#changes(
    followed: AsyncIterable<ChangeOrReset<KeyedChange, KeyedEntry | undefined>>,
  ): AsyncGenerator<CellChange<T>, void> {
    for await (const next of followed) {
      const { version, change } = next;
      if (change === undefined) yield new Reset(version, () => this.valueIn(next.state));
      else if (change.value === undefined) yield { type: "clear", value: undefined, version };
      else yield { type: "set", value: this.format.read(change.value), version };
    }
  }

  /** Calls `listener` after the value has changed. Returns a function that unsubscribes. */
  subscribe(
    listener: (value: T | undefined, version: Version) => void,
    options: SubscribeOptions = {},
  ): () => void {
    return this.onChange(() => listener(this.value, this.version), options);
  }

  protected override watched(): T | undefined {
    return this.value;
  }
}

/**
 * A cell that can be modified. A write resolves once it is committed and applied on this node, and
 * rejects with a CollectionError whose `outcome` says whether it may have taken effect.
 */
export class CellWriter<T, In = T> extends CellReader<T> {
  /** Sets the value. */
  set(value: In, options: WaitOptions = {}): Promise<Changed> {
    return this.setAt(KEY, value, value, options);
  }

  /** Sets the value and returns the previous value. */
  replace(value: In, options: WaitOptions = {}): Promise<Replaced<T>> {
    return this.replaceAt(KEY, value, value, options);
  }

  /**
   * Atomically sets the value to `next` if the current value equals `expected`. In both arguments,
   * undefined means an empty cell.
   */
  compareAndSet(
    expected: T | undefined,
    next: In | undefined,
    options: WaitOptions = {},
  ): Promise<Swapped<T>> {
    return this.swapAt(KEY, expected, next, [expected, next], options);
  }

  /**
   * Atomically replaces the value with the result of `change`. Undefined means an empty cell. If
   * another write happens in between, `change` is called again with the newer value.
   */
  update(
    change: (current: T | undefined) => MaybePromise<In | undefined>,
    options: WaitOptions = {},
  ): Promise<Updated<T>> {
    return this.updateAt(KEY, change, options);
  }

  /** Removes the value. */
  async clear(options: WaitOptions = {}): Promise<Changed> {
    const { version } = await this.run("clear", undefined, options, () => ({ type: "clear" }));
    return { version };
  }
}

/** The only key that a cell uses in its keyed state machine. */
const KEY = new Uint8Array(0);
