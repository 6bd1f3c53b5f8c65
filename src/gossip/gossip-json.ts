/**
 * The gossip JSON protocol, through which non-members exchange entries of the cluster-wide map. A
 * frame is a big-endian u32 length followed by the body. The body is a UTF-8 JSON object whose only
 * key names the message. Numbers are integers up to 2^64 - 1.
 *
 *   {"Gossip":{"sender_id":"node-1","key":"alpha","value":99,"version":7}}
 *   {"Ping":{"sender_id":"node-2","seq":42}}
 *   {"Pong":{"sender_id":"b","seq":1}}
 *   {"Replicate":{"leader_id":"leader","index":100,"term":3,"checksum":3735928559}}
 *   {"ReplicateAck":{"follower_id":"c","index":5,"success":true}}
 *
 * Gossip carries one entry. Pong is the reply to Ping, and ReplicateAck is the reply to Replicate.
 */
import { RingletError } from "../base/errors.ts";
import { rewriteNumbers } from "../base/json-numbers.ts";
import { MAX_U64 } from "./map-entry.ts";

export type GossipMessage =
  | {
      readonly type: "Gossip";
      readonly sender_id: string;
      readonly key: string;
      readonly value: bigint;
      readonly version: bigint;
    }
  | { readonly type: "Ping" | "Pong"; readonly sender_id: string; readonly seq: bigint }
  | {
      readonly type: "Replicate";
      readonly leader_id: string;
      readonly index: bigint;
      readonly term: bigint;
      readonly checksum: bigint;
    }
  | {
      readonly type: "ReplicateAck";
      readonly follower_id: string;
      readonly index: bigint;
      readonly success: boolean;
    };

export type GossipType = GossipMessage["type"];

type FieldType = "text" | "integer" | "boolean";

/** The fields of each message, in the order in which they are written. */
const FIELDS: Readonly<Record<GossipType, Readonly<Record<string, FieldType>>>> = {
  Gossip: { sender_id: "text", key: "text", value: "integer", version: "integer" },
  Ping: { sender_id: "text", seq: "integer" },
  Pong: { sender_id: "text", seq: "integer" },
  Replicate: { leader_id: "text", index: "integer", term: "integer", checksum: "integer" },
  ReplicateAck: { follower_id: "text", index: "integer", success: "boolean" },
};

export const GOSSIP_TYPES = Object.keys(FIELDS) as readonly GossipType[];

/** The size of a frame's length prefix. */
export const LENGTH_BYTES = 4;

/** Encodes a message as a frame. */
export function encodeGossip(message: GossipMessage): Uint8Array {
  const values: Readonly<Record<string, string | bigint | boolean>> = message;
  const fields = Object.keys(FIELDS[message.type]).map((name) => {
    const value = values[name]!;
    return `"${name}":${typeof value === "string" ? JSON.stringify(value) : value}`;
  });
  const body = ENCODER.encode(`{"${message.type}":{${fields.join()}}}`);
  const frame = new Uint8Array(LENGTH_BYTES + body.length);
  new DataView(frame.buffer).setUint32(0, body.length);
  frame.set(body, LENGTH_BYTES);
  return frame;
}

/**
 * Decodes the body of a frame, ignoring unknown fields. Throws BAD_GOSSIP if the body is not JSON
 * or not a known message.
 */
export function decodeGossip(body: Uint8Array): GossipMessage {
  const [outer, ...others] = Object.entries(objectOf(parseMarked(decodeBody(body))) ?? {});
  const type = GOSSIP_TYPES.find((one) => outer?.[0] === `${TEXT}${one}`);
  const fields = objectOf(outer?.[1]);
  if (type === undefined || fields === undefined || others.length > 0) {
    throw bad(`it is not one of ${GOSSIP_TYPES.join(", ")}`);
  }
  const message: Record<string, string | bigint | boolean> = { type };
  for (const [name, wanted] of Object.entries(FIELDS[type])) {
    const value = Object.hasOwn(fields, TEXT + name) ? fields[TEXT + name] : undefined;
    const read = readField(value, wanted);
    if (read === undefined) throw bad(`${name} of ${type} is ${WANTED[wanted]}`);
    message[name] = read;
  }
  return message as unknown as GossipMessage;
}

/** Splits a byte stream into frames, regardless of how the stream was chunked. */
export class GossipSplitter {
  /**
   * The buffer for the length prefix or body that is being received. #filled bytes have arrived.
   */
  #part = new Uint8Array(LENGTH_BYTES);
  #filled = 0;
  #isBody = false;

  /** True if a frame has been received only partially. */
  get hasPart(): boolean {
    return this.#isBody || this.#filled > 0;
  }

  /**
   * Passes the body of each complete frame to `take`. Throws GOSSIP_TOO_LONG as soon as a length
   * exceeds `maxBodyBytes`, BAD_GOSSIP if a length is 0, and any error from `take`. The stream
   * cannot be read further after an error.
   */
  push(bytes: Uint8Array, maxBodyBytes: number, take: (body: Uint8Array) => void): void {
    for (let at = 0; at < bytes.length;) {
      const some = bytes.subarray(at, at + this.#part.length - this.#filled);
      this.#part.set(some, this.#filled);
      this.#filled += some.length;
      at += some.length;
      if (this.#filled < this.#part.length) return;
      const whole = this.#part;
      this.#filled = 0;
      this.#isBody = !this.#isBody;
      this.#part = new Uint8Array(this.#isBody ? bodyLength(whole, maxBodyBytes) : LENGTH_BYTES);
      if (!this.#isBody) take(whole);
    }
  }
}

function bodyLength(head: Uint8Array, maxBodyBytes: number): number {
  const length = new DataView(head.buffer).getUint32(0);
  if (length === 0) throw bad("it is empty");
  if (length <= maxBodyBytes) return length;
  throw new RingletError(
    "GOSSIP_TOO_LONG",
    `a message declares a length of ${length} bytes, but at most ${maxBodyBytes} are allowed`,
  );
}

/** The prefixes with which parseMarked() tags strings and integers. */
const TEXT = "t";
const INTEGER = "i";

/**
 * Parses JSON without losing precision. JSON.parse() rounds integers to 53 bits, so integers are
 * first rewritten as strings with one prefix, and real strings get another prefix.
 */
function parseMarked(text: string): unknown {
  try {
    JSON.parse(text);
  } catch (error) {
    throw bad(`it is not JSON: ${(error as Error).message}`);
  }
  const mark = (number: string) => (/^\d+$/.test(number) ? `"${INTEGER}${number}"` : number);
  const marked = rewriteNumbers(text, mark, TEXT);
  return JSON.parse(marked);
}

const WANTED = {
  text: "not a string",
  integer: "not a whole number below 2^64",
  boolean: "not true or false",
};

function readField(value: unknown, wanted: FieldType): string | bigint | boolean | undefined {
  if (wanted === "boolean") return typeof value === "boolean" ? value : undefined;
  if (typeof value !== "string") return undefined;
  const [mark, text] = [value[0], value.slice(1)];
  if (wanted === "text") return mark === TEXT ? text : undefined;
  if (mark !== INTEGER || text.length > MAX_DIGITS) return undefined;
  const number = BigInt(text);
  return number <= MAX_U64 ? number : undefined;
}

/** The number of digits in 2^64 - 1. */
const MAX_DIGITS = 20;

function objectOf(value: unknown): Readonly<Record<string, unknown>> | undefined {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return isObject ? (value as Record<string, unknown>) : undefined;
}

function decodeBody(body: Uint8Array): string {
  try {
    return DECODER.decode(body);
  } catch {
    throw bad("it is not UTF-8");
  }
}

const bad = (reason: string) => new RingletError("BAD_GOSSIP", `invalid message: ${reason}`);

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
