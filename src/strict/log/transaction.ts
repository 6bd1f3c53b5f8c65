/**
 * The encoding of a transaction in the Raft log. Each of the four lists starts with a u32 count.
 *
 *     watched    keys that must be unchanged: u8 database, key, version
 *     commands   u8 database, request
 *     watch      missing keys that a client starts watching: u8 database, key
 *     release    missing keys that a client stops watching: u8 database, key
 *     extra      absent, or a u8 tag:
 *                0: nothing
 *                1: the number and series of a write that runs at most once
 *                2: the series to resume, and the series to start if that one is unknown
 *                3: the number and member of a client with a blocking command
 *                4: the step of an offline page's device, from log version 3 on
 *     then       absent, or the encoded permissions for scripts, from log version 4 on
 *
 * The result is a 0 byte if a watched key has changed and nothing ran. Otherwise it is a 1 byte and
 * a list: the reply to each command or, for `watch`, the versions of the keys. For a device, the
 * list has the parts of one reply.
 */

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { NumberedWrite } from "../../engine/client.ts";
import type { WatchedKey } from "../../engine/transaction.ts";
import type { DeviceStep } from "../../store/changes/devices.ts";
import type { WaiterId } from "../machine/waiting-lines.ts";
import type { PlacedKey } from "../machine/watches.ts";

export interface StrictTransaction {
  readonly watched: readonly WatchedKey[];
  readonly commands: readonly { readonly database: number; readonly request: Uint8Array }[];
  readonly watch: readonly PlacedKey[];
  readonly release: readonly PlacedKey[];
  /** See NumberedWrites. */
  readonly once?: NumberedWrite | undefined;
  readonly resume?: { readonly name: string; readonly fresh: string } | undefined;
  /** See WaitingLines. Members that do not know this field still run the command. */
  readonly waiter?: WaiterId | undefined;
  /** See DeviceTable. */
  readonly device?: DeviceStep | undefined;
  /** The encoded permissions of a restricted client, for the commands that its scripts call. */
  readonly permissions?: string | undefined;
}

/** The largest buffer that a TransactionEncoder retains. */
const MAX_RETAINED_BYTES = 64 * 1024;

/** Encodes into a reused buffer, because allocating one costs more than filling it. */
export class TransactionEncoder {
  #writer = new FieldWriter();

  /** The result is valid until the next call of either method. */
  transaction(transaction: Partial<StrictTransaction>): Uint8Array {
    return this.#retain(encodeTransaction(transaction, this.#writer.clear()));
  }

  /** See encodeReplies(). The result is valid until the next call of either method. */
  replies(replies: readonly Uint8Array[] | undefined): Uint8Array {
    return this.#retain(encodeReplies(replies, this.#writer.clear()));
  }

  #retain(bytes: Uint8Array): Uint8Array {
    if (bytes.length > MAX_RETAINED_BYTES) this.#writer = new FieldWriter();
    return bytes;
  }
}

export function encodeTransaction(
  transaction: Partial<StrictTransaction>,
  writer = new FieldWriter(),
): Uint8Array {
  const { watched = [], commands = [], watch = [], release = [] } = transaction;
  const { once, resume, waiter, device, permissions } = transaction;
  writer.u32(watched.length);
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
  else if (device !== undefined) writeDeviceStep(writer.u8(4), device);
  else if (permissions !== undefined) writer.u8(0);
  if (permissions !== undefined) writer.text(permissions);
  return writer.done();
}

export function decodeTransaction(bytes: Uint8Array): StrictTransaction {
  const reader = new FieldReader(bytes);
  const watched: WatchedKey[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    watched.push({ database: reader.u8(), key: reader.bytes(), version: reader.text() });
  }
  const commands = [];
  for (let left = reader.u32(); left > 0; left--) {
    commands.push({ database: reader.u8(), request: reader.bytes() });
  }
  const watch = readKeys(reader);
  const release = readKeys(reader);
  const { once, resume, waiter, device } = readExtra(reader);
  const permissions = reader.isAtEnd ? undefined : reader.text();
  return { watched, commands, watch, release, once, resume, waiter, device, permissions };
}

function readKeys(reader: FieldReader): PlacedKey[] {
  const keys: PlacedKey[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    keys.push({ database: reader.u8(), key: reader.bytes() });
  }
  return keys;
}

function readExtra(reader: FieldReader): Partial<StrictTransaction> {
  switch (reader.isAtEnd ? 0 : reader.u8()) {
    case 1: {
      const number = reader.integer();
      return { once: { number, series: reader.text() } };
    }
    case 2: {
      const name = reader.text();
      return { resume: { name, fresh: reader.text() } };
    }
    case 3: {
      const number = reader.integer();
      return { waiter: { number, member: reader.text() } };
    }
    case 4:
      return { device: readDeviceStep(reader) };
    default:
      return {};
  }
}

function writeDeviceStep(writer: FieldWriter, step: DeviceStep): void {
  const { id, owner, database, number, confirmed, isNew, refusal, limits } = step;
  writer.text(id).text(owner).u8(database).integer(number).integer(confirmed);
  writer.u8(Number(isNew)).bytes(refusal).u32(limits.perSubject).u32(limits.total);
}

const readDeviceStep = (reader: FieldReader): DeviceStep => ({
  id: reader.text(),
  owner: reader.text(),
  database: reader.u8(),
  number: reader.integer(),
  confirmed: reader.integer(),
  isNew: reader.u8() === 1,
  refusal: reader.bytes(),
  limits: { perSubject: reader.u32(), total: reader.u32() },
});

/** Encodes the result of a transaction. Undefined means that a watched key has changed. */
export function encodeReplies(
  replies: readonly Uint8Array[] | undefined,
  writer = new FieldWriter(),
): Uint8Array {
  return (replies === undefined ? writer.u8(0) : writer.u8(1).list(replies)).done();
}

export function decodeReplies(bytes: Uint8Array): readonly Uint8Array[] | undefined {
  const reader = new FieldReader(bytes);
  return reader.u8() === 0 ? undefined : reader.list();
}
