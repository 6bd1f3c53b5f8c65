/**
 * The packets with which members relay Pub/Sub frames around a broken link. Each is the body of a
 * one-way request, and starts with this header:
 *
 *   u8 type   u32 index of the sender   u32 index of the recipient   text run ID
 *
 * The run ID is that of the process whose frames are relayed. The fields in FIELDS follow as u64,
 * and then a byte string, which is empty except in a piece.
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import { REQUEST_KIND } from "../ring-api.ts";

/** The fields of each type. The position of a type in this table is its number. */
const FIELDS = {
  /**
   * Numbers the frames that follow on the direct link, from `number` on. The frames before
   * `firstUnsent` have been sent before.
   */
  resume: ["number", "firstUnsent"],
  /** Tests a route. `sentAt` is in ms of the sender's monotonic clock, and returns in the echo. */
  probe: ["sentAt"],
  echo: ["sentAt"],
  /**
   * Carries the bytes at `offset` of the frame body `number`, which has `length` bytes. A piece
   * without bytes only asks for an acknowledgement. The sender no longer has the frames before
   * `oldest`. `serial` counts the bytes of all its pieces so far.
   */
  piece: ["serial", "oldest", "firstUnsent", "number", "offset", "length"],
  /**
   * Acknowledges the piece `serial`, and names the `next` frame that is needed. The two flags are 1
   * if an earlier piece was lost, and if the subscriber counts must be sent again.
   */
  ack: ["serial", "next", "hasGap", "lacksCounts"],
} as const;

type PacketType = keyof typeof FIELDS;

const TYPES = Object.keys(FIELDS) as PacketType[];

export type PacketOf<Type extends PacketType> = {
  readonly type: Type;
  readonly bytes?: Uint8Array | undefined;
} & Readonly<Record<(typeof FIELDS)[Type][number], number>>;

export type Packet = { [Type in PacketType]: PacketOf<Type> }[PacketType];

export interface PacketHeader {
  readonly from: number;
  readonly to: number;
  readonly runId: string;
}

export function encodePacket({ from, to, runId }: PacketHeader, packet: Packet): Uint8Array {
  const body = new FieldWriter().u8(TYPES.indexOf(packet.type)).u32(from).u32(to).text(runId);
  for (const field of FIELDS[packet.type]) body.integer(Reflect.get(packet, field));
  return body.bytes(packet.bytes ?? new Uint8Array(0)).done();
}

/** The bytes of a piece are a view of `body`. Throws RingletError MALFORMED_REQUEST. */
export function decodePacket(body: Uint8Array): { header: PacketHeader; packet: Packet } {
  const reader = new FieldReader(body);
  const type = TYPES[reader.u8()];
  if (type === undefined) {
    throw new RingletError("MALFORMED_REQUEST", "a member's relay packet has an unknown type");
  }
  const header = { from: reader.u32(), to: reader.u32(), runId: reader.text() };
  const fields = Object.fromEntries(FIELDS[type].map((field) => [field, reader.integer()]));
  return { header, packet: { ...fields, type, bytes: reader.bytes() } as Packet };
}

export const relayFrame = (body: Uint8Array): Uint8Array =>
  encodeRequest({ id: 0, timeoutMs: 0, kind: REQUEST_KIND.relay, body });
