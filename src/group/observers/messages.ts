/**
 * What a member tells who follows a machine of its group and is no member: a u8 that says what it is, then fields one after the other,
 * integers little-endian.
 *
 *   opened, then (part … state  or nothing, where it goes on) and from there on  applied, reached, answered, read  in the order of the log
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { LogIndex, Position } from "../../raft/position.ts";
import type { GroupError } from "../error.ts";
import { oneOf, readPosition, writePosition } from "../message-fields.ts";

/** Topic of the pushes of RESP 3 that these go in; in front of each stands the number under which its machine is followed. */
export const FEED_TOPIC = "ringlet:group";

export type FeedMessage =
  /** The machine is there. What the group takes, and how long it tries. */
  | {
      readonly type: "opened";
      readonly origin: string;
      readonly maxCommandBytes: number;
      readonly timeoutMs: number;
    }
  /** A part of a whole state. */
  | { readonly type: "part"; readonly bytes: Uint8Array }
  /** The parts that came are all: the machine at that place. */
  | { readonly type: "state"; readonly at: Position }
  /** The commands of an entry that were done on the machine. */
  | { readonly type: "applied"; readonly at: Position; readonly commands: readonly Uint8Array[] }
  /** Nothing else was done up to there. */
  | { readonly type: "reached"; readonly at: Position; readonly isOnline: boolean }
  /** What commands of a session were answered, from number `first` on. */
  | {
      readonly type: "answered";
      readonly session: bigint;
      readonly first: number;
      readonly version: LogIndex;
      readonly answers: readonly Uint8Array[];
    }
  /** The group does not know the session any more: whether what was sent in it was done is unknown. */
  | { readonly type: "forgotten"; readonly session: bigint }
  /** A question is answered: all that was answered anywhere before it lies up to there. */
  | { readonly type: "read"; readonly id: number; readonly version: LogIndex }
  /** Nothing more comes. */
  | {
      readonly type: "ended";
      readonly code: string;
      readonly reason: string;
      readonly outcome: GroupError["outcome"];
    };

const TYPES = [
  ...(["opened", "part", "state", "applied", "reached"] as const),
  ...(["answered", "forgotten", "read", "ended"] as const),
];

export function encodeFeedMessage(message: FeedMessage): Uint8Array {
  const writer = new FieldWriter().u8(TYPES.indexOf(message.type));
  switch (message.type) {
    case "opened":
      writer.text(message.origin).integer(message.maxCommandBytes).integer(message.timeoutMs);
      break;
    case "part":
      writer.bytes(message.bytes);
      break;
    case "state":
      writePosition(writer, message.at);
      break;
    case "applied":
      writePosition(writer, message.at).list(message.commands);
      break;
    case "reached":
      writePosition(writer, message.at).u8(message.isOnline ? 1 : 0);
      break;
    case "answered":
      writer.u64(message.session).integer(message.first).integer(message.version);
      writer.list(message.answers);
      break;
    case "forgotten":
      writer.u64(message.session);
      break;
    case "read":
      writer.integer(message.id).integer(message.version);
      break;
    case "ended":
      writer
        .text(message.code)
        .text(message.reason)
        .u8(message.outcome === "none" ? 0 : 1);
      break;
  }
  return writer.done();
}

/** The bytes in it are views. Throws RingletError MALFORMED_REQUEST. */
export function decodeFeedMessage(bytes: Uint8Array): FeedMessage {
  const reader = new FieldReader(bytes);
  const message = readMessage(reader, oneOf(TYPES, reader.u8()));
  reader.end();
  return message;
}

function readMessage(reader: FieldReader, type: FeedMessage["type"]): FeedMessage {
  switch (type) {
    case "opened":
      return {
        type,
        origin: reader.text(),
        maxCommandBytes: reader.integer(),
        timeoutMs: reader.integer(),
      };
    case "part":
      return { type, bytes: reader.bytes() };
    case "state":
      return { type, at: readPosition(reader) };
    case "applied":
      return { type, at: readPosition(reader), commands: reader.list() };
    case "reached":
      return { type, at: readPosition(reader), isOnline: reader.u8() === 1 };
    case "answered": {
      const head = { session: reader.u64(), first: reader.integer(), version: reader.integer() };
      return { type, ...head, answers: reader.list() };
    }
    case "forgotten":
      return { type, session: reader.u64() };
    case "read":
      return { type, id: reader.integer(), version: reader.integer() };
    case "ended": {
      const [code, reason] = [reader.text(), reader.text()];
      return { type, code, reason, outcome: reader.u8() === 0 ? "none" : "unknown" };
    }
  }
}
