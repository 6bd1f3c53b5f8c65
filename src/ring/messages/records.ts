/**
 * What members tell each other of messages, in REQUESTs that get no answer. A body is records one
 * behind the other:
 *
 *   0 u8 RECORD.message      u8 kind of subscription, channel or shard   u32 length, channel   u32 length, message
 *   0 u8 RECORD.subscribers  u8 kind of subscription                     u32 length, name      u32 how many there are now
 *   0 u8 RECORD.anew         forget all that was told of subscribers
 *   0 u8 RECORD.follows      f64 place: what comes next follows all that scripts of strict databases have published up to there
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, type FieldWriter } from "../../base/fields.ts";
import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "./audience.ts";

const RECORD = { message: 1, subscribers: 2, anew: 3, follows: 4 } as const;

/** Bytes of a message beside channel and text, and of the frame around it. */
export const AROUND_MESSAGE_BYTES = 64;

/** Who takes what is told. Bytes are only there until the call returns. */
export interface RecordTaker {
  message(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void;
  subscribers(kind: SubscriptionKind, name: Uint8Array, count: number): void;
  anew(): void;
  /** The last record of its body. */
  follows(place: number): void;
}

export function writeMessage(
  to: FieldWriter,
  kind: SubscriptionKind,
  channel: Uint8Array,
  text: Uint8Array,
): void {
  to.u8(RECORD.message).u8(SUBSCRIPTION_KINDS.indexOf(kind)).bytes(channel).bytes(text);
}

export function writeSubscribers(
  to: FieldWriter,
  kind: SubscriptionKind,
  name: Uint8Array,
  count: number,
): void {
  to.u8(RECORD.subscribers).u8(SUBSCRIPTION_KINDS.indexOf(kind)).bytes(name).u32(count);
}

export function writeAnew(to: FieldWriter): void {
  to.u8(RECORD.anew);
}

export function writeFollows(to: FieldWriter, place: number): void {
  to.u8(RECORD.follows).integer(place);
}

/**
 * Gives each record to `taker`. Throws RingletError MALFORMED_REQUEST; those before have been taken
 * then.
 */
export function readRecords(body: Uint8Array, taker: RecordTaker): void {
  const reader = new FieldReader(body);
  while (!reader.isAtEnd) {
    const type = reader.u8();
    if (type === RECORD.anew) taker.anew();
    else if (type === RECORD.follows) taker.follows(reader.integer());
    else if (type === RECORD.message)
      taker.message(readKind(reader), reader.bytes(), reader.bytes());
    else if (type === RECORD.subscribers) {
      taker.subscribers(readKind(reader), reader.bytes(), reader.u32());
    } else throw malformed(`a record of the unknown type ${type}`);
  }
}

function readKind(reader: FieldReader): SubscriptionKind {
  const number = reader.u8();
  const kind = SUBSCRIPTION_KINDS[number];
  if (kind === undefined) throw malformed(`the unknown kind of subscription ${number}`);
  return kind;
}

const malformed = (what: string): RingletError =>
  new RingletError("MALFORMED_REQUEST", `a member's pub/sub frame contains ${what}`);
