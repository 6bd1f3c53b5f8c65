// Values of module types in the RDB format. A value starts with a 64-bit ID: the name of the type
// in nine characters of 6 bits each, and the encoding version in 10 bits.

import type { Progress } from "../base/progress.ts";
import { bytesOf, decodeHeader } from "../store/bloom/header.ts";
import { runNow } from "../store/slices/steps.ts";
import type { ModuleElement, ValueType } from "../store/types/value-type.ts";
import { FILTER_FORMAT } from "./bloom/format.ts";
import { JSON_FORMAT } from "./json/format.ts";
import { type ModuleFormat, ModuleInput, ModuleOutput, passModule } from "./module-items.ts";
import { RdbError } from "./rdb-error.ts";
import type { RdbInput } from "./rdb-input.ts";
import type { RdbOutput } from "./rdb-output.ts";
import { SUGGESTIONS_FORMAT } from "./suggestions.ts";

/** These are not part of the registry of types, so that bundles without RDB code omit them. */
const FORMATS: readonly ModuleFormat[] = [JSON_FORMAT, SUGGESTIONS_FORMAT, FILTER_FORMAT];

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const NAME_LENGTH = 9;
const VERSION_MASK = 1023n;

const shiftOf = (letter: number): bigint => BigInt(58 - letter * 6);

export interface ModuleContents {
  readonly type: ValueType;
  /** See ModuleFormat.read(). */
  readonly elements: Iterable<ModuleElement>;
}

/** Returns the size of all bits of a Bloom filter, or 0 for another type. */
export function filterBytesOf({ type, elements }: ModuleContents): number {
  const [header] = type === FILTER_FORMAT.type ? elements : [];
  return header === undefined ? 0 : bytesOf(decodeHeader(header.value));
}

/** Returns the format of a kind, or undefined if the kind is not that of a module type. */
export const moduleFormatOf = (kind: number): ModuleFormat | undefined =>
  FORMATS.find(({ type }) => type.kind === kind);

/** Returns the name of the type in an ID. */
export function moduleName(id: bigint): string {
  const letter = (at: number) => LETTERS[Number((id >> shiftOf(at)) & 63n)];
  return Array.from({ length: NAME_LENGTH }, (_, at) => letter(at)).join("");
}

/**
 * Reads the value that follows an ID. Skips it and returns undefined if Ringlet does not have the
 * type, or not in `logVersion`. Throws RdbError.
 */
export function readModuleValue(
  input: RdbInput,
  id: bigint,
  logVersion = Number.POSITIVE_INFINITY,
  progress?: Progress,
): ModuleContents | undefined {
  const name = moduleName(id);
  const version = Number(id & VERSION_MASK);
  const format = FORMATS.find(
    ({ type }) => type.name === name && (type.logVersion ?? 0) <= logVersion,
  );
  if (format?.readVersions.includes(version) === false) {
    throw new RdbError("RDB_UNKNOWN", `Ringlet does not read version ${version} of ${name}`);
  }
  const contents = format && {
    type: format.type,
    elements: format.read(new ModuleInput(input), version, progress),
  };
  passModule(input);
  return contents;
}

/** Writes the ID and the value of a module type. */
export function writeModuleValue(
  output: RdbOutput,
  format: ModuleFormat,
  elements: readonly ModuleElement[],
): void {
  const items = beginModuleValue(output, format);
  runNow(format.write(items, elements.length, [elements]));
  items.end();
}

/** Writes the ID of a module type. The caller writes the items and their end. */
export function beginModuleValue(output: RdbOutput, format: ModuleFormat): ModuleOutput {
  let id = BigInt(format.writeVersion);
  for (let at = 0; at < NAME_LENGTH; at++) {
    id |= BigInt(LETTERS.indexOf(format.type.name[at]!)) << shiftOf(at);
  }
  return new ModuleOutput(output.integer(id));
}
