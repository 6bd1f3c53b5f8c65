/**
 * The messages of the membership gossip and the failure detector. Each frame carries one message,
 * and any message may be lost. Integers are little-endian. A name is a u8 length followed by ASCII
 * bytes.
 *
 *   HASH      0 u8 1   1 u64 hash of the sender's table
 *   DIGESTS   0 u8 2   1 per record: u32 incarnation, u32 sequence, u32 low half of its hash,
 *                        name of its member
 *   WANTED    0 u8 3   1 names of the members whose records the sender requests
 *   RECORDS   0 u8 4   1 per record: u32 length, the bytes as its member wrote them
 *   PING      0 u8 5   1 u32 number
 *   ACK       0 u8 6   1 u32 number of the PING or PROBE
 *   PROBE     0 u8 7   1 u32 number   5 name of the member to ping on the sender's behalf
 *   SILENT    0 u8 8   1 u32 number of a PROBE whose target did not reply
 *                      5 u32 ms since the sender last heard from the target, 2^32 - 1 if never
 *   ACCUSED   0 u8 9   1 u32 incarnation   5 u32 ms of silence   9 names of accused and accuser
 */

import { ByteWriter } from "../base/byte-writer.ts";
import { RingletError } from "../base/errors.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { u32At } from "../base/little-endian.ts";
import type { RecordVersion } from "./member-record.ts";

/** The summary by which two nodes compare a record. */
export interface RecordDigest extends RecordVersion {
  readonly id: string;
  /** The low 32 bits of the hash of the record's bytes. */
  readonly check: number;
}

/** A report that the member `accused` has not replied to the member `by`. */
export interface Accusation {
  readonly accused: string;
  readonly by: string;
  /** The incarnation that the accusation applies to. It does not apply to later incarnations. */
  readonly incarnation: number;
  readonly silentMs: number;
}

export type MemberMessage =
  | { readonly kind: "hash"; readonly hash: bigint }
  | { readonly kind: "digests"; readonly digests: readonly RecordDigest[] }
  | { readonly kind: "wanted"; readonly ids: readonly string[] }
  | { readonly kind: "records"; readonly records: readonly Uint8Array[] }
  | { readonly kind: "ping" | "ack"; readonly number: number }
  /**
   * `heardMs` is the time since the sender last heard from the member, or Infinity if it never has.
   */
  | { readonly kind: "silent"; readonly number: number; readonly heardMs: number }
  | { readonly kind: "probe"; readonly number: number; readonly id: string }
  | ({ readonly kind: "accused" } & Accusation);

const KINDS = [
  ...([
    "hash",
    "digests",
    "wanted",
    "records",
    "ping",
    "ack",
    "probe",
    "silent",
    "accused",
  ] as const),
];
const MAX_U32 = 0xffff_ffff;

export function encodeMemberMessage(message: MemberMessage): Uint8Array {
  const writer = new Writer().u8(KINDS.indexOf(message.kind) + 1);
  switch (message.kind) {
    case "hash":
      writer.u32(Number(message.hash & 0xffff_ffffn));
      writer.u32(Number(message.hash >> 32n));
      break;
    case "digests":
      for (const { incarnation, sequence, check, id } of message.digests) {
        writer.u32(incarnation);
        writer.u32(sequence);
        writer.u32(check);
        writer.name(id);
      }
      break;
    case "wanted":
      for (const id of message.ids) writer.name(id);
      break;
    case "records":
      for (const record of message.records) {
        writer.u32(record.length);
        writer.raw(record);
      }
      break;
    case "ping":
    case "ack":
      writer.u32(message.number);
      break;
    case "silent":
      writer.u32(message.number);
      writer.milliseconds(message.heardMs);
      break;
    case "probe":
      writer.u32(message.number);
      writer.name(message.id);
      break;
    case "accused":
      writer.u32(message.incarnation);
      writer.milliseconds(message.silentMs);
      writer.name(message.accused);
      writer.name(message.by);
  }
  return writer.done();
}

/**
 * Decodes a message. Throws BAD_MEMBER_MESSAGE if it is malformed, and no part of it may be used
 * then.
 */
export function decodeMemberMessage(body: Uint8Array): MemberMessage {
  const reader = new Reader(body);
  const kind = KINDS[reader.u8() - 1];
  const message = read(reader, kind);
  if (!reader.isAtEnd) throw bad("it is too long");
  return message;
}

function read(reader: Reader, kind: (typeof KINDS)[number] | undefined): MemberMessage {
  switch (kind) {
    case "hash": {
      const low = BigInt(reader.u32());
      return { kind, hash: low | (BigInt(reader.u32()) << 32n) };
    }
    case "digests":
      return {
        kind,
        digests: reader.all(() => ({
          incarnation: reader.u32(),
          sequence: reader.u32(),
          check: reader.u32(),
          id: reader.name(),
        })),
      };
    case "wanted":
      return { kind, ids: reader.all(() => reader.name()) };
    case "records":
      return { kind, records: reader.all(() => reader.bytes(reader.u32())) };
    case "ping":
    case "ack":
      return { kind, number: reader.u32() };
    case "silent": {
      const [number, heardMs] = [reader.u32(), reader.u32()];
      return { kind, number, heardMs: heardMs === MAX_U32 ? Number.POSITIVE_INFINITY : heardMs };
    }
    case "probe":
      return { kind, number: reader.u32(), id: reader.name() };
    case "accused":
      return {
        kind,
        incarnation: reader.u32(),
        silentMs: reader.u32(),
        accused: reader.name(),
        by: reader.name(),
      };
    case undefined:
      throw bad("its kind is unknown");
  }
}

class Writer extends ByteWriter {
  milliseconds(value: number): void {
    this.u32(Math.min(MAX_U32, Math.max(0, Math.round(value))));
  }

  name(text: string): void {
    this.u8(text.length).raw(fromLatin1(text));
  }
}

class Reader {
  readonly #body: Uint8Array;
  #at = 0;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#body.length;
  }

  bytes(length: number): Uint8Array {
    if (length > this.#body.length - this.#at) throw bad("it is truncated");
    this.#at += length;
    return this.#body.subarray(this.#at - length, this.#at);
  }

  u8(): number {
    return this.bytes(1)[0]!;
  }

  u32(): number {
    return u32At(this.bytes(4), 0);
  }

  name(): string {
    return latin1(this.bytes(this.u8()));
  }

  all<T>(read: () => T): T[] {
    const found: T[] = [];
    while (!this.isAtEnd) found.push(read());
    return found;
  }
}

const bad = (reason: string) =>
  new RingletError("BAD_MEMBER_MESSAGE", `invalid membership message: ${reason}`);
