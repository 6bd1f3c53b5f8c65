// Builds the commands that write the value of a key. Every source of values uses these builders: a
// server's replies, table records and RDB files.

import { typeNamed } from "../../store/types/registry.ts";
import { expiring, word, words } from "./command-words.ts";
import type { Command } from "./read-commands.ts";

/** Returns the commands that delete a key, run `creating`, and set the expiry unless it is 0. */
export const replacing = (
  key: Uint8Array,
  creating: readonly Command[],
  expiry: bigint,
): Command[] => [words(["DEL", key]), ...creating, ...expiring(key, expiry)];

/** Returns the command that replaces a key with a DUMP payload. */
export const restoring = (key: Uint8Array, payload: Uint8Array, expiry: bigint): Command =>
  words(["RESTORE", key, String(expiry), payload, "REPLACE", "ABSTTL"]);

/** Returns the command that sets the expiry of a hash field, in ms since the epoch. */
export const expiringField = (key: Uint8Array, field: Uint8Array, at: number | bigint): Command =>
  words(["HPEXPIREAT", key, String(at), "FIELDS", "1", field]);

/** Like expiringField(), for many fields. Those with the same time share a command. */
export function expiringFields(
  key: Uint8Array,
  times: Iterable<readonly [field: Uint8Array, at: number]>,
): Command[] {
  const groups: (readonly [at: number, fields: Uint8Array[]])[] = [];
  const open = new Map<number, Uint8Array[]>();
  for (const [field, at] of times) {
    let fields = open.get(at);
    if (fields === undefined || fields.length === MAX_EXPIRING_FIELDS) {
      fields = [];
      open.set(at, fields);
      groups.push([at, fields]);
    }
    fields.push(field);
  }
  return groups.map(([at, fields]) =>
    words(["HPEXPIREAT", key, String(at), "FIELDS", String(fields.length), ...fields]),
  );
}

const MAX_EXPIRING_FIELDS = 1000;

/** Returns true if a command with so many words and bytes cannot take `nextBytes` more. */
export type IsFull = (wordCount: number, bytes: number, nextBytes: number) => boolean;

/** Divides the elements of a list, set, sorted set or hash among the commands that add them. */
export class Additions {
  /** The commands so far. The last one may still grow, and the caller may remove the others. */
  readonly commands: Uint8Array[][] = [];
  readonly #head: Command;
  readonly #isFull: IsFull;
  #bytes = 0;

  constructor(type: string, key: Uint8Array, isFull: IsFull) {
    this.#head = [word(typeNamed(type)!.items!.add), key];
    this.#isFull = isFull;
  }

  /** Adds an element of one or two arguments, which counts as `bytes` towards the limit. */
  add(first: Uint8Array, second?: Uint8Array, bytes = first.length + (second?.length ?? 0)): void {
    let command = this.commands.at(-1);
    if (command === undefined || this.#isFull(command.length, this.#bytes, bytes)) {
      command = [...this.#head];
      this.commands.push(command);
      this.#bytes = 0;
    }
    command.push(first);
    if (second !== undefined) command.push(second);
    this.#bytes += bytes;
  }
}
