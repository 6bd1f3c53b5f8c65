/**
 * Messages about blocked clients, sent as one-way requests of kind REQUEST_KIND.blocked. A body
 * holds any number of records. A client is identified by its link and a number.
 *
 *   u8 1 (wait)    u64 number   u32 ms waited   u8 database   u8 type   u32 count
 *                  group   list of keys   list of stream IDs
 *   u8 2 (leave)   u64 number
 *   u8 3 (wake)    u64 number
 *
 * The group is u8 0 for none, or u8 1 and its name. From ring format 7 on, it can also be u8 2, its
 * name, and the u64 minimum idle time of CLAIM.
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, type FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { StreamId } from "../../commands/stream/ids.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import type { AwaitedType } from "../../store/waits/wait-request.ts";

/** The data that a blocked client waits for. */
export interface Wanted {
  readonly database: number;
  readonly type: AwaitedType;
  /** The consumer group of XREADGROUP. */
  readonly group: string | undefined;
  /** The minimum idle time of XREADGROUP … CLAIM. */
  readonly minIdleMs?: number | undefined;
  /** The most elements that the client takes at once. */
  readonly count: number;
  readonly keys: readonly Uint8Array[];
  /** For XREAD, the last ID that the client has seen of each key. Empty for other commands. */
  readonly ids: readonly StreamId[];
}

export type BlockedMessage =
  /** Queues a client at a replica. If it is queued already, its last attempt found nothing. */
  | {
      readonly kind: "wait";
      readonly number: number;
      readonly waitedMs: number;
      readonly wanted: Wanted;
    }
  /** Removes a client from the replica's queues. */
  | { readonly kind: "leave"; readonly number: number }
  /** Asks the client's member to run the command again. */
  | { readonly kind: "wake"; readonly number: number };

const KINDS = [undefined, "wait", "leave", "wake"] as const;
const TYPES = ["list", "zset", "stream"] as const;
const MAX_U32 = 2 ** 32 - 1;

export function writeBlockedMessage(to: FieldWriter, message: BlockedMessage): void {
  to.u8(KINDS.indexOf(message.kind)).integer(message.number);
  if (message.kind !== "wait") return;
  const { database, type, group, count, keys, ids, minIdleMs } = message.wanted;
  to.u32(Math.min(message.waitedMs, MAX_U32));
  to.u8(database).u8(TYPES.indexOf(type)).u32(Math.min(count, MAX_U32));
  if (group === undefined) to.u8(0);
  else if (minIdleMs === undefined) to.u8(1).bytes(fromLatin1(group));
  else to.u8(2).bytes(fromLatin1(group)).integer(minIdleMs);
  to.list(keys).list(ids.map(fromLatin1));
}

/** Decodes a body. The result does not refer to `body`. Throws RingletError MALFORMED_REQUEST. */
export function readBlockedMessages(body: Uint8Array): BlockedMessage[] {
  const reader = new FieldReader(body);
  const messages: BlockedMessage[] = [];
  while (!reader.isAtEnd) {
    const kind = KINDS[reader.u8()];
    const number = reader.integer();
    if (kind === undefined) throw malformed();
    if (kind !== "wait") messages.push({ kind, number });
    else messages.push({ kind, number, waitedMs: reader.u32(), wanted: readWanted(reader) });
  }
  return messages;
}

function readWanted(reader: FieldReader): Wanted {
  const database = reader.u8();
  const type = TYPES[reader.u8()];
  const count = reader.u32();
  const form = reader.u8();
  const group = form === 0 ? undefined : latin1(reader.bytes());
  const minIdleMs = form === 2 ? reader.integer() : undefined;
  const keys = reader.list().map((key) => Uint8Array.from(key));
  const ids = reader.list().map((id) => latin1(id));
  const idCount = type === "stream" && group === undefined ? keys.length : 0;
  if (type === undefined || database >= DATABASES || ids.length !== idCount) throw malformed();
  return { database, type, group, count, keys, ids, minIdleMs };
}

const malformed = (): RingletError =>
  new RingletError("MALFORMED_REQUEST", "a member's message about blocked clients is malformed");
