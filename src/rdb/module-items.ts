// The data of a Redis module in the RDB format: a sequence of items, each preceded by its type.

import type { Progress } from "../base/progress.ts";
import type { Steps } from "../store/slices/steps.ts";
import type { ModuleElement, ValueType } from "../store/types/value-type.ts";
import { type ReadPiece, writePieces, writeString } from "./long-string.ts";
import { broken } from "./rdb-error.ts";
import type { LongString, RdbInput } from "./rdb-input.ts";
import type { RdbOutput } from "./rdb-output.ts";

export type ModuleCommand = readonly (string | Uint8Array)[];

/** Imports and exports a module type. Versions are the RDB encoding versions of the Redis module. */
export interface ModuleFormat {
  readonly type: ValueType;
  readonly readVersions: readonly number[];
  /**
   * Returns valid elements, which can be iterated repeatedly. An element with an empty value is not
   * to be stored, and only lets the caller pause. Throws RdbError, also during an iteration.
   */
  read(input: ModuleInput, version: number, progress?: Progress): Iterable<ModuleElement>;
  readonly writeVersion: number;
  /** Writes a value that has `size` elements, which it reads in batches. */
  write(output: ModuleOutput, size: number, batches: Iterable<readonly ModuleElement[]>): Steps;
  /** Returns true if an element in a snapshot is one that the type's commands could have stored. */
  isValid(element: ModuleElement): boolean;
  /** Returns the commands that create a missing key. */
  commandsOf(key: Uint8Array, elements: Iterable<ModuleElement>): Iterable<ModuleCommand>;
}

const ITEM = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

const malformed = () => broken("a module value is malformed");

/** All methods throw RdbError RDB_BROKEN if the next item has another type. */
export class ModuleInput {
  readonly #input: RdbInput;

  constructor(input: RdbInput) {
    this.#input = input;
  }

  /** Reads 64 bits. Redis writes signed integers as unsigned ones. */
  integer(): bigint {
    return this.#expect(ITEM.unsigned).integer();
  }

  /** Reads a number, which must be finite. */
  double(): number {
    const value = this.#expect(ITEM.double).view(8).getFloat64(0, true);
    if (!Number.isFinite(value)) throw malformed();
    return value;
  }

  string(): Uint8Array {
    return this.#expect(ITEM.string).string();
  }

  longString(): LongString {
    return this.#expect(ITEM.string).longString();
  }

  #expect(item: number): RdbInput {
    if (this.#input.length() !== item) throw malformed();
    return this.#input;
  }
}

export class ModuleOutput {
  readonly #output: RdbOutput;

  constructor(output: RdbOutput) {
    this.#output = output;
  }

  integer(value: number | bigint): void {
    this.#output.length(ITEM.unsigned).integer(BigInt(value));
  }

  double(value: number): void {
    this.#output.length(ITEM.double).f64(value);
  }

  string(bytes: Uint8Array): void {
    this.#output.length(ITEM.string).string(bytes);
  }

  /** Like string(), in steps. */
  longString(bytes: Uint8Array): Steps {
    return writeString(this.#output.length(ITEM.string), bytes);
  }

  pieces(length: number, read: ReadPiece): Steps {
    return writePieces(this.#output.length(ITEM.string), length, read);
  }

  end(): void {
    this.#output.length(ITEM.end);
  }
}

/** Skips the remaining items of a module's data, and their end marker. */
export function passModule(input: RdbInput): void {
  for (;;) {
    switch (input.length()) {
      case ITEM.end:
        return;
      case ITEM.signed:
      case ITEM.unsigned:
        input.length();
        break;
      case ITEM.float:
        input.take(4);
        break;
      case ITEM.double:
        input.take(8);
        break;
      case ITEM.string:
        input.string();
        break;
      default:
        throw malformed();
    }
  }
}
