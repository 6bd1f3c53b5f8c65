// Helpers that build commands from strings and byte arrays.

import { fromLatin1 } from "../../base/latin1.ts";
import type { Command } from "./read-commands.ts";

export type Words = readonly (string | Uint8Array)[];

const ASCII = /^[\0-\x7f]*$/;

/** TextEncoder takes several times as long for a command name or a number. */
export const word = (text: string): Uint8Array =>
  ASCII.test(text) ? fromLatin1(text) : new TextEncoder().encode(text);

export const words = (all: Words): Command =>
  all.map((one) => (typeof one === "string" ? word(one) : one));

/** Returns the PEXPIREAT command for an expiry in ms since the epoch, or no command for 0. */
export const expiring = (key: Uint8Array, expiry: bigint): Command[] =>
  expiry === 0n ? [] : [words(["PEXPIREAT", key, String(expiry)])];

export const selecting = (database: number): Command => words(["SELECT", String(database)]);

/** Approximate protocol overhead per argument, in bytes. */
const ARGUMENT_BYTES = 16;

/** Returns approximately how many bytes a command takes as a request. */
export function weightOf(command: Command): number {
  let bytes = 0;
  for (const { length } of command) bytes += length + ARGUMENT_BYTES;
  return bytes;
}
