/**
 * Validates and encodes values that are written to a collection, and decodes values that are read.
 */

import { messageOf } from "../base/errors.ts";
import type { Codec } from "./codec/codec.ts";
import { CollectionError, validationError } from "./collection-error.ts";
import type { SchemaResult, StandardSchema } from "./standard-schema.ts";

export type MaybePromise<T> = T | Promise<T>;

/** Calls `use` with the resolved value. The call is synchronous unless `value` is a promise. */
export function andThen<T, R>(value: MaybePromise<T>, use: (value: T) => R): MaybePromise<R> {
  return value instanceof Promise ? value.then(use) : use(value);
}

export interface ValueFormatOptions<In, Out> {
  readonly codec: Codec<Out>;
  readonly schema?: StandardSchema<In, Out> | undefined;
  /** If true, the schema also validates values when they are read. */
  readonly strict?: boolean | undefined;
}

/**
 * Applies a collection's schema and codec. In all methods, `given` becomes the `value` of any
 * error.
 */
export class ValueFormat<In, Out> {
  readonly #options: ValueFormatOptions<In, Out>;

  constructor(options: ValueFormatOptions<In, Out>) {
    this.#options = options;
  }

  /** Validates and encodes a value. Returns a promise if the schema is asynchronous. */
  write(value: In, given: unknown): MaybePromise<Uint8Array> {
    const { schema } = this.#options;
    if (schema === undefined) return this.encode(value as unknown as Out, given);
    const result = schema["~standard"].validate(value);
    return andThen(result, (settled) => this.encode(accepted(settled, given), given));
  }

  writeAll(values: readonly In[], given: unknown): MaybePromise<readonly Uint8Array[]> {
    const written = values.map((value) => this.write(value, given));
    const isReady = (one: MaybePromise<Uint8Array>) => !(one instanceof Promise);
    return written.every(isReady) ? (written as Uint8Array[]) : Promise.all(written);
  }

  /**
   * Encodes a value without validating it. Values that are compared with stored values have already
   * passed through the schema.
   */
  encode(value: Out, given: unknown): Uint8Array {
    const { codec } = this.#options;
    try {
      return codec.encode(value);
    } catch (cause) {
      throw new CollectionError(
        "COLLECTION_ENCODING",
        `${codec.id} cannot encode the value: ${messageOf(cause)}. Nothing was changed.`,
        { value: given, cause },
      );
    }
  }

  /**
   * Adds the property `name` to the result of a write, with the value decoded from `bytes`. If
   * decoding fails, the error is thrown only when the property is read, because the write
   * itself has succeeded.
   */
  answered<R extends object, N extends string>(
    result: R,
    name: N,
    bytes: Uint8Array | undefined,
  ): R & { readonly [K in N]: Out | undefined } {
    const answer: PropertyDescriptor = { enumerable: true };
    try {
      answer.value = bytes === undefined ? undefined : this.read(bytes);
    } catch (error) {
      answer.get = () => {
        throw error;
      };
    }
    return Object.defineProperty(result, name, answer) as R & {
      readonly [K in N]: Out | undefined;
    };
  }

  read(bytes: Uint8Array): Out {
    const { codec, schema, strict } = this.#options;
    let value: Out;
    try {
      value = codec.decode(bytes);
    } catch (cause) {
      throw new CollectionError(
        "COLLECTION_DECODING",
        `${codec.id} cannot decode a value in the collection. The stored bytes are unchanged. Write the value again to replace them.`,
        { value: bytes, cause },
      );
    }
    if (strict !== true || schema === undefined) return value;
    const result = schema["~standard"].validate(value);
    if (!(result instanceof Promise)) return accepted(result, value);
    throw validationError([{ message: "the strict option requires a synchronous schema" }], value);
  }
}

function accepted<Out>(result: SchemaResult<Out>, given: unknown): Out {
  if (result.issues === undefined) return result.value;
  throw validationError(result.issues, given);
}
