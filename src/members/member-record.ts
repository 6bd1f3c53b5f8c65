/**
 * What a member says of itself to all others: who and where it is, and what it can do. Only that member writes its record; all others
 * pass it on as the bytes that they got, so what a later version adds to it travels through nodes of this one.
 *
 * On the wire it is JSON in UTF-8 with the fields of MemberRecord, addresses as `host:port`.
 */
import { formatHostPort, type HostPort, parseHostPort } from "../base/host-port.ts";

/** Where a member is in its life. That it cannot be reached is no state of it, but what others find. */
export const MEMBER_STATES = ["joining", "active", "leaving", "left"] as const;
export type MemberLifeState = (typeof MEMBER_STATES)[number];

/** The incarnation is higher after each start, and when others hold the member for dead; the sequence after each other change. */
export interface RecordVersion {
  readonly incarnation: number;
  readonly sequence: number;
}

export interface MemberRecord extends RecordVersion {
  readonly cluster: string;
  /** Never that of another member, and the same after a restart. */
  readonly id: string;
  /** For people. */
  readonly name: string;
  /** Where its peers reach it; the first is preferred. */
  readonly addresses: readonly HostPort[];
  /** Where Redis clients reach it; 0.0.0.0 is the host at which its peers do. Undefined: nowhere, or it does not say. */
  readonly clients?: HostPort | undefined;
  readonly datacenter: string;
  readonly rack: string;
  /** In plain decimal. */
  readonly tokens: readonly string[];
  /** What this build of it can do: `name/value` for each value of each capability. */
  readonly capabilities: readonly string[];
  readonly state: MemberLifeState;
  /** Since when it is in this state, by its own clock, in ms since the epoch. */
  readonly since: number;
  /** When it wrote this version, by its own clock, in ms since the epoch. */
  readonly writtenAt: number;
  /** Identity of what it holds: another one after its data was lost. */
  readonly epoch: string;
}

/** Longest record, in bytes: a thousand tokens of forty digits. */
export const MAX_RECORD_BYTES = 64 * 1024;
/** Largest incarnation and sequence: a version above is none that starts and changes could come to. */
export const MAX_VERSION_NUMBER = 0xffff_ffff;
/** Longest id and longest name, in characters. */
export const MAX_MEMBER_ID_LENGTH = 64;
export const MAX_MEMBER_NAME_LENGTH = 255;

/** Whether `one` was written after `other`. */
export function isLater(one: RecordVersion, other: RecordVersion): boolean {
  if (one.incarnation !== other.incarnation) return one.incarnation > other.incarnation;
  return one.sequence > other.sequence;
}

export function encodeRecord(record: MemberRecord): Uint8Array {
  const addresses = record.addresses.map(formatHostPort);
  const clients = record.clients && formatHostPort(record.clients);
  return new TextEncoder().encode(JSON.stringify({ ...record, addresses, clients }));
}

/** Undefined for bytes that are no record. Fields that this version does not know are passed over. */
export function decodeRecord(bytes: Uint8Array): MemberRecord | undefined {
  let json: unknown;
  try {
    json = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch {
    return undefined;
  }
  if (typeof json !== "object" || json === null) return undefined;
  const fields = json as Record<string, unknown>;
  const { cluster, id, name, datacenter, rack, epoch, since, writtenAt } = fields;
  const { tokens, capabilities, incarnation, sequence } = fields;
  const state = MEMBER_STATES.find((known) => known === fields.state);
  const addresses = addressesOf(fields.addresses);
  if (!isMemberId(id) || !isText(name) || name.length > MAX_MEMBER_NAME_LENGTH) return undefined;
  if (!isText(cluster) || !isText(datacenter) || !isText(rack) || !isText(epoch)) return undefined;
  if (!isTexts(tokens) || !isTexts(capabilities) || addresses === undefined) return undefined;
  if (!isCount(since) || !isCount(writtenAt) || state === undefined) return undefined;
  if (!isCount(incarnation) || !isCount(sequence)) return undefined;
  const clients = isText(fields.clients) ? parseHostPort(fields.clients) : undefined;
  return {
    cluster,
    id,
    name,
    addresses,
    datacenter,
    rack,
    tokens,
    capabilities,
    ...(clients && { clients }),
    state,
    since,
    writtenAt,
    epoch,
    incarnation,
    sequence,
  };
}

/** Whether a text can be the id of a member. */
export function isMemberId(text: unknown): text is string {
  return isText(text) && text.length <= MAX_MEMBER_ID_LENGTH && /^[\w.-]+$/.test(text);
}

function addressesOf(value: unknown): HostPort[] | undefined {
  if (!isTexts(value)) return undefined;
  const addresses = value.map(parseHostPort);
  return addresses.every((address) => address !== undefined) ? addresses : undefined;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);
const isCount = (value: unknown): value is number =>
  typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
