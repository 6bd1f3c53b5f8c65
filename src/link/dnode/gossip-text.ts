/**
 * Encodes and decodes Dynomite's gossip text, a list of member records separated by "|":
 *
 *   datacenter "$" rack "$" token "," timestamp "," state "," host
 *
 * `token` is the member's first token and `timestamp` is a Unix time in seconds, both in decimal.
 * `host` has no port. A Dynomite node crashes on malformed gossip, so records that do not fit this
 * format are never written.
 */

/** The gossip record of one member. */
export interface GossipRecord {
  readonly datacenter: string;
  readonly rack: string;
  /** The member's first token, a single 32-bit word. */
  readonly token: number;
  /** Time at which the state was observed, in seconds since the epoch. */
  readonly timestamp: number;
  readonly state: number;
  readonly host: string;
}

/** Member states, by Dynomite's state number. */
export const GOSSIP_STATES = {
  0: "INIT",
  1: "STANDBY",
  2: "WRITES_ONLY",
  3: "RESUMING",
  4: "NORMAL",
  7: "JOINING",
  8: "DOWN",
  11: "RESET",
  12: "UNKNOWN",
} as const;

export const GOSSIP_NORMAL = 4;
export const GOSSIP_JOINING = 7;
export const GOSSIP_DOWN = 8;

/** The timestamp used for a member that the sender has never heard from. */
export const NEVER_HEARD_OF = 1_010_101;

/**
 * Maximum record length, in bytes. Dynomite allows 256 bytes per record, including the separator.
 */
const MAX_RECORD_BYTES = 255;
/** Maximum number of records read from one message, which is the maximum cluster size. */
const MAX_RECORDS = 1024;
const MAX_TEXT_BYTES = MAX_RECORDS * (MAX_RECORD_BYTES + 1);
const MAX_TOKEN = 0xffffffff;
/** The latest valid timestamp: the end of the year 9999. */
const MAX_TIMESTAMP = 253_402_300_799;

const NAME = /^[^\s|$,\p{Cc}]+$/u;
const HOST = /^[A-Za-z0-9._:-]+$/;
const NUMBER = /^\d{1,12}$/;

/** Formats a record. Returns undefined if the text would not parse back to the same record. */
function recordText(record: GossipRecord): string | undefined {
  const { datacenter, rack, token, timestamp, state, host } = record;
  const text = `${datacenter}$${rack}$${token},${timestamp},${state},${host}`;
  const read = readRecord(text);
  const isSame =
    read !== undefined &&
    Object.entries(record).every(([key, value]) => read[key as keyof GossipRecord] === value);
  return isSame ? text : undefined;
}

/**
 * Encodes as many records as fit in `maxBytes`, in the order given. Records that cannot be
 * represented are omitted. Returns undefined if no record remains, in which case nothing may be
 * sent.
 */
export function writeGossip(
  records: readonly GossipRecord[],
  maxBytes: number,
): Uint8Array | undefined {
  const encoder = new TextEncoder();
  const texts: string[] = [];
  let bytes = -1;
  for (const record of records) {
    const text = recordText(record);
    if (text === undefined) continue;
    const { length } = encoder.encode(text);
    if (length > MAX_RECORD_BYTES || bytes + 1 + length > maxBytes) continue;
    bytes += 1 + length;
    texts.push(text);
  }
  return texts.length === 0 ? undefined : encoder.encode(texts.join("|"));
}

/** Parses gossip text. Returns undefined if any part of it is invalid. */
export function readGossip(text: Uint8Array): GossipRecord[] | undefined {
  if (text.length === 0 || text.length > MAX_TEXT_BYTES) return undefined;
  const decoded = decode(text);
  if (decoded === undefined) return undefined;
  const parts = decoded.split("|");
  if (parts.length > MAX_RECORDS) return undefined;
  const records: GossipRecord[] = [];
  for (const part of parts) {
    const record = readRecord(part);
    if (record === undefined) return undefined;
    records.push(record);
  }
  return records;
}

function decode(text: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(text);
  } catch {
    return undefined;
  }
}

function readRecord(text: string): GossipRecord | undefined {
  const [place = "", time = "", number = "", host = "", ...more] = text.split(",");
  const [datacenter = "", rack = "", digits = "", ...rest] = place.split("$");
  const isWhole = more.length === 0 && rest.length === 0;
  if (!isWhole || !NAME.test(datacenter) || !NAME.test(rack) || !HOST.test(host)) return undefined;
  if (![digits, time, number].every((digits) => NUMBER.test(digits))) return undefined;
  const [token, timestamp, state] = [Number(digits), Number(time), Number(number)];
  if (token > MAX_TOKEN || timestamp > MAX_TIMESTAMP || !(state in GOSSIP_STATES)) return undefined;
  return { datacenter, rack, token, timestamp, state, host };
}
