/** Once: a write-once register. The first write wins, and the value never changes afterwards. */
import type { WaitOptions } from "../group/state/hosted.ts";
import type { Changed, ReadOptions } from "./collection.ts";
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
import { keyedMachines } from "./keyed/machine.ts";
import { ValueCollection } from "./keyed/value-collection.ts";
import type { StandardSchema } from "./standard-schema.ts";
import { andThen, ValueFormat } from "./value-format.ts";

/**
 * Defines a Once whose value type is inferred from `schema`. Throws BAD_COLLECTION if `name`,
 * `type` or `maxEntryBytes` is invalid.
 */
export function defineOnce<S extends StandardSchema>(
  options: CollectionOptions & WithSchema<S>,
): Definition<OnceWriter<OutputOf<S>, InputOf<S>>, OnceReader<OutputOf<S>>>;
/**
 * Defines a Once: a replicated value that can be set only once. Throws BAD_COLLECTION if `name`,
 * `type` or `maxEntryBytes` is invalid.
 */
export function defineOnce<T = unknown>(
  options: CollectionOptions & ValueOptions<T, T>,
): Definition<OnceWriter<T>, OnceReader<T>>;
export function defineOnce<T, In>(
  options: CollectionOptions & ValueOptions<In, T>,
): Definition<OnceWriter<T, In>, OnceReader<T>> {
  const codec = codecOf(options);
  const format = new ValueFormat<In, T>({ ...options, codec });
  return define(options, {
    front: "once",
    machine: keyedMachines(),
    codecs: [codec.id],
    make: (opened) => new OnceWriter<T, In>(opened, format as ValueFormat<unknown, T>),
  });
}

/** A read-only handle on a Once. */
export class OnceReader<T> extends ValueCollection<T | undefined, T> {
  /** The value in this node's local copy, or undefined if this node has not seen a value yet. */
  get current(): T | undefined {
    return this.valueAt(KEY);
  }

  /** True if this node's local copy holds a value. */
  get isSet(): boolean {
    return this.machine.get(KEY) !== undefined;
  }

  /** Waits until the value is set, and returns it. Rejects with COLLECTION_ABORTED or COLLECTION_CLOSED. */
  async value(options: WaitOptions = {}): Promise<T> {
    return (await this.when.is(() => this.isSet, options)) as T;
  }

  /**
   * Returns the value, or undefined if it is not set. Use `consistency: "linearizable"` to see all
   * acknowledged writes.
   */
  async read(options: ReadOptions = {}): Promise<T | undefined> {
    await this.readable(options);
    return this.current;
  }

  protected override watched(): T | undefined {
    return this.current;
  }
}

/** The result of setting a Once. */
export interface Won extends Changed {
  /** True if this call set the value, and false if the value was already set. */
  readonly won: boolean;
}

/** A Once that can be set. A write resolves once it is committed and applied on this node. */
export class OnceWriter<T, In = T> extends OnceReader<T> {
  /** Sets the value unless it is already set. */
  async set(value: In, options: WaitOptions = {}): Promise<Won> {
    const { version, answer } = await this.run("add", value, options, () =>
      andThen(this.format.write(value, value), (written) => ({
        type: "add",
        entries: [[KEY, written]],
      })),
    );
    return { version, won: answer.count === 1 };
  }
}

/** The only key that a Once uses in its keyed state machine. */
const KEY = new Uint8Array(0);
