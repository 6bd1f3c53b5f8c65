/**
 * The Pub/Sub records that members exchange in one-way requests. A body holds any number of
 * records. Each starts with a u8 from RECORD:
 *
 *   message       u8 subscription kind (channel or shard)   bytes channel   bytes message
 *   subscribers   u8 subscription kind   bytes name   u32 current number of subscribers
 *   reset         no fields; the receiver discards the sender's subscriber counts
 *   follows       u64 position; later records are delivered after all messages that scripts in
 *                 strict databases have published up to this position
 *
 * These records are sent only to members with the capability RELAY:
 *
 *   eventSettings text letters of the sender's notify-keyspace-events setting
 *   ask           u32 ID; it replaces a request with an empty body while frames are relayed
 *   answer        u32 ID of the `ask` record   u64 position of a `follows` record
 *
 * A request with an empty body is answered after the receiver's messages so far. The response is
 * empty, or has the u64 position of a `follows` record.
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, type FieldWriter } from "../../base/fields.ts";
import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "./audience.ts";

const RECORD = {
  message: 1,
  subscribers: 2,
  reset: 3,
  follows: 4,
  eventSettings: 5,
  ask: 6,
  answer: 7,
} as const;

/** An upper bound for the overhead of a message and its frame, in bytes. */
export const AROUND_MESSAGE_BYTES = 64;

/** Receives decoded records. Byte arguments are valid only during the call. */
export interface RecordTaker {
  message(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void;
  subscribers(kind: SubscriptionKind, name: Uint8Array, count: number): void;
  reset(): void;
  /** This record is always the last one in its body. */
  follows(place: number): void;
  eventSettings(letters: string): void;
  ask(id: number): void;
  answer(id: number, place: number): void;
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

export function writeReset(to: FieldWriter): void {
  to.u8(RECORD.reset);
}

export function writeFollows(to: FieldWriter, place: number): void {
  to.u8(RECORD.follows).integer(place);
}

export function writeEventSettings(to: FieldWriter, letters: string): void {
  to.u8(RECORD.eventSettings).text(letters);
}

export function writeAsk(to: FieldWriter, id: number): void {
  to.u8(RECORD.ask).u32(id);
}

export function writeAnswer(to: FieldWriter, id: number, place: number): void {
  to.u8(RECORD.answer).u32(id).integer(place);
}

export const startsWithReset = (body: Uint8Array): boolean => body[0] === RECORD.reset;

/**
 * Passes each record to `taker`. Throws RingletError MALFORMED_REQUEST, after passing on the
 * records before the malformed one.
 */
export function readRecords(body: Uint8Array, taker: RecordTaker): void {
  const reader = new FieldReader(body);
  while (!reader.isAtEnd) {
    const type = reader.u8();
    if (type === RECORD.reset) taker.reset();
    else if (type === RECORD.follows) taker.follows(reader.integer());
    else if (type === RECORD.message)
      taker.message(readKind(reader), reader.bytes(), reader.bytes());
    else if (type === RECORD.subscribers) {
      taker.subscribers(readKind(reader), reader.bytes(), reader.u32());
    } else if (type === RECORD.eventSettings) taker.eventSettings(reader.text());
    else if (type === RECORD.ask) taker.ask(reader.u32());
    else if (type === RECORD.answer) taker.answer(reader.u32(), reader.integer());
    else throw malformed(`a record of the unknown type ${type}`);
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
