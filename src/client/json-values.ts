/** Lets a client whose default format is "json" store objects, as it reads them. */
import { badArgument } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";
import type { AnyFormat } from "./reply-format.ts";

/** The value of set() for a client with the default format `F`. */
export type SetValue<F> = F extends "json" ? CommandArgument | object : CommandArgument;

/**
 * Returns the argument for the value of set(). Other objects, such as a Map, would lose their
 * contents in JSON, so they stay invalid. Throws RingletError BAD_ARGUMENT.
 */
export function setValueOf(value: unknown, format: AnyFormat | undefined): CommandArgument {
  if (format !== "json" || !isPlain(value)) return value as CommandArgument;
  try {
    return JSON.stringify(value);
  } catch (cause) {
    throw badArgument("the value cannot be converted to JSON", { cause });
  }
}

function isPlain(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  // The sandbox of a test runner has an Object.prototype of its own.
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}
