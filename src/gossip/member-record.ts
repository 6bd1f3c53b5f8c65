/**
 * The record in which a member publishes its identity, addresses and capabilities. Only the member
 * itself writes its record. Other members forward the bytes unchanged, so fields that a newer
 * release adds pass through older nodes.
 *
 * On the wire, a record is UTF-8 JSON with the fields of MemberRecord. Addresses are `host:port`.
 */
import { formatHostPort, type HostPort, parseHostPort } from "../base/host-port.ts";
import { isCondition, type MemberCondition } from "./member-condition.ts";

/**
 * The lifecycle states of a member. Being unreachable is not one of them, because other members
 * determine that (see Health).
 */
export const MEMBER_STATES = ["joining", "active", "leaving", "left"] as const;
export type MemberLifeState = (typeof MEMBER_STATES)[number];

/**
 * The version of a record. The incarnation increases on each start and when the member refutes an
 * accusation. The sequence increases with every other change.
 */
export interface RecordVersion {
  readonly incarnation: number;
  readonly sequence: number;
}

export interface MemberRecord extends RecordVersion {
  readonly cluster: string;
  /** A unique id that stays the same across restarts. */
  readonly id: string;
  /** The display name. */
  readonly name: string;
  /** The addresses at which peers reach the member, the preferred address first. */
  readonly addresses: readonly HostPort[];
  /**
   * The address for Redis clients. The host 0.0.0.0 stands for the host that peers use. Undefined
   * if the member has no such address or does not publish it.
   */
  readonly clients?: HostPort | undefined;
  /** The port for TLS clients, if it differs from that of `clients`. */
  readonly clientsTlsPort?: number | undefined;
  /** The port that answers as a Redis Sentinel, on the host of `clients`. */
  readonly sentinelPort?: number | undefined;
  /** The address of the HTTP endpoints and the console, in the same form as `clients`. */
  readonly stats?: HostPort | undefined;
  /** True if `stats` uses HTTPS. */
  readonly statsTls?: boolean | undefined;
  /** Undefined while the member starts. */
  readonly condition?: MemberCondition | undefined;
  readonly datacenter: string;
  readonly rack: string;
  /** The member's ring tokens, in decimal. */
  readonly tokens: readonly string[];
  /**
   * The features that the member's build supports, as one `name/value` per value of each
   * capability.
   */
  readonly capabilities: readonly string[];
  readonly state: MemberLifeState;
  /** When the member entered this state, in ms since the epoch on its own clock. */
  readonly since: number;
  /** When the member wrote this version, in ms since the epoch on its own clock. */
  readonly writtenAt: number;
  /** The store epoch, which changes when the member loses its data. */
  readonly epoch: string;
}

/** The maximum size of a record in bytes, enough for a thousand tokens of forty digits. */
export const MAX_RECORD_BYTES = 64 * 1024;
/** The largest incarnation and sequence. Real restarts and changes cannot exceed it. */
export const MAX_VERSION_NUMBER = 0xffff_ffff;
/** The maximum lengths of an id and of a name, in characters. */
export const MAX_MEMBER_ID_LENGTH = 64;
export const MAX_MEMBER_NAME_LENGTH = 255;

/** Returns true if `one` was written after `other`. */
export function isLater(one: RecordVersion, other: RecordVersion): boolean {
  if (one.incarnation !== other.incarnation) return one.incarnation > other.incarnation;
  return one.sequence > other.sequence;
}

export function encodeRecord(record: MemberRecord): Uint8Array {
  const addresses = record.addresses.map(formatHostPort);
  const clients = record.clients && formatHostPort(record.clients);
  const stats = record.stats && formatHostPort(record.stats);
  return new TextEncoder().encode(JSON.stringify({ ...record, addresses, clients, stats }));
}

/**
 * Decodes a record, ignoring unknown fields. Returns undefined if the bytes are not a valid record.
 */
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
  const stats = isText(fields.stats) ? parseHostPort(fields.stats) : undefined;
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
    ...(isCount(fields.clientsTlsPort) && { clientsTlsPort: fields.clientsTlsPort }),
    ...(isCount(fields.sentinelPort) && { sentinelPort: fields.sentinelPort }),
    ...(stats && { stats, statsTls: fields.statsTls === true }),
    ...(isCondition(fields.condition) && { condition: fields.condition }),
    state,
    since,
    writtenAt,
    epoch,
    incarnation,
    sequence,
  };
}

/** Returns true if `text` is a valid member id. */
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
