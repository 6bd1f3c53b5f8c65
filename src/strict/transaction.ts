/**
 * A transaction in the log, with all that belongs to it:
 *
 *   watched    keys that must be as they were: u32 how many, each u8 database, key, version
 *   commands   u32 how many, each u8 database, request
 *   watch      missing keys that a client watches from now on, and release: those that one does no more: u32 how many, each u8 database, key
 *
 *   once       u8 0: nothing; 1: number and series of a write, which is run if it was not before; 2: two names, of a series that a client
 *              knows and of one that begins if nobody remembers that; 3: number and member of a client whose command may wait
 *
 * What it comes to: a byte, 0 where a key has changed and nothing was run, and a list: the reply to each command, or, for `watch`, versions.
 */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import type { NumberedWrite } from "../engine/client.ts";
import type { WatchedKey } from "../engine/transaction.ts";
import type { WaiterId } from "./waiting-lines.ts";
import type { PlacedKey } from "./watches.ts";

export interface StrictTransaction {
  readonly watched: readonly WatchedKey[];
  readonly commands: readonly { readonly database: number; readonly request: Uint8Array }[];
  readonly watch: readonly PlacedKey[];
  readonly release: readonly PlacedKey[];
  /** See NumberedWrites. */
  readonly once?: NumberedWrite | undefined;
  readonly resume?: { readonly name: string; readonly fresh: string } | undefined;
  /** See WaitingLines. Members that do not know of it run the command all the same. */
  readonly waiter?: WaiterId | undefined;
}

export function encodeTransaction({
  watched = [],
  commands = [],
  watch = [],
  release = [],
  once,
  resume,
  waiter,
}: Partial<StrictTransaction>): Uint8Array {
  const writer = new FieldWriter().u32(watched.length);
  for (const { database, key, version } of watched) writer.u8(database).bytes(key).text(version);
  writer.u32(commands.length);
  for (const { database, request } of commands) writer.u8(database).bytes(request);
  for (const keys of [watch, release]) {
    writer.u32(keys.length);
    for (const { database, key } of keys) writer.u8(database).bytes(key);
  }
  if (once !== undefined) writer.u8(1).integer(once.number).text(once.series);
  else if (resume !== undefined) writer.u8(2).text(resume.name).text(resume.fresh);
  else if (waiter !== undefined) writer.u8(3).integer(waiter.number).text(waiter.member);
  return writer.done();
}

export function decodeTransaction(bytes: Uint8Array): StrictTransaction {
  const reader = new FieldReader(bytes);
  const several = <T>(read: () => T): T[] => Array.from({ length: reader.u32() }, read);
  const placed = () => ({ database: reader.u8(), key: reader.bytes() });
  const all = {
    watched: several(() => ({ ...placed(), version: reader.text() })),
    commands: several(() => ({ database: reader.u8(), request: reader.bytes() })),
    watch: several(placed),
    release: several(placed),
  };
  switch (reader.isAtEnd ? 0 : reader.u8()) {
    case 1: {
      const number = reader.integer();
      return { ...all, once: { number, series: reader.text() } };
    }
    case 2: {
      const name = reader.text();
      return { ...all, resume: { name, fresh: reader.text() } };
    }
    case 3: {
      const number = reader.integer();
      return { ...all, waiter: { number, member: reader.text() } };
    }
    default:
      return all;
  }
}

/** Undefined: a key has changed. */
export function encodeReplies(replies: readonly Uint8Array[] | undefined): Uint8Array {
  if (replies === undefined) return Uint8Array.of(0);
  return new FieldWriter().u8(1).list(replies).done();
}

export function decodeReplies(bytes: Uint8Array): readonly Uint8Array[] | undefined {
  const reader = new FieldReader(bytes);
  return reader.u8() === 0 ? undefined : reader.list();
}
