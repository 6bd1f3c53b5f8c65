/**
 * The topology as the members agree on it: a document whose versions form a chain, with one change
 * under way at most. A cluster that is configured by lists has none until its members first change.
 *
 * A change goes through steps, each a version of its own, and members that are one version apart
 * work together:
 *
 *   waiting     all know who comes, and its process starts; a change without a new member begins with the next step
 *   writing     writes go to the present owners and the next ones
 *   copying     the next owners copy what was written before; who does not write to both yet is let in no more
 *   reading     the next owners are read; writes still go to both
 *   settling    who still reads the former owners is let in no more; members that leave let their clients go
 *   (over)      the next owners are all there are
 */
import type { HostPort } from "../../base/host-port.ts";

export const STEPS = ["waiting", "writing", "copying", "reading", "settling"] as const;
export type Step = (typeof STEPS)[number];

export interface DocumentMember {
  /** Its number in stamps and of its link, which no other member has had. */
  readonly index: number;
  readonly id: string;
  /** What hints, groups and people know it by: it outlives its address. */
  readonly place: string;
  readonly address: HostPort;
  readonly datacenter: string;
  readonly rack: string;
  /** Ends of the ranges that are read there: positions on the ring, decimal, ascending. */
  readonly tokens: readonly string[];
}

export interface TopologyChange {
  /** Never that of another change. */
  readonly id: string;
  /** When it began, in ms since the epoch. */
  readonly since: number;
  /** What it does, for people. */
  readonly what: string;
  readonly step: Step;
  /** Members that come and that go, by index. */
  readonly comes: readonly number[];
  readonly goes: readonly number[];
  /** Groups that are given up with who goes; left out: none are. */
  readonly lost?: readonly string[] | undefined;
  /**
   * Members that are down for good, for which no quorum waits: what they alone have acknowledged is
   * given up. By index; left out: none are.
   */
  readonly givenUp?: readonly number[] | undefined;
  /**
   * How long joining members may take to start, in ms. If omitted, the default for a process that
   * asked to join applies. The name `patienceMs` is part of the topology document's wire and disk
   * format and must not change.
   */
  readonly patienceMs?: number | undefined;
  /**
   * By index: the ranges that a member is to have when the change is over; from "reading" on those
   * that it had. Left out: the same.
   */
  readonly beside: Readonly<Record<string, readonly string[]>>;
}

/** A member that has left. */
export interface GoneMember {
  readonly id: string;
  readonly place: string;
  readonly version: number;
}

export interface TopologyDocument {
  readonly version: number;
  readonly cluster: string;
  readonly hash: string;
  readonly hashTag: string;
  /** The digest of the lists that the cluster began with: disks know its ranges by that. */
  readonly origin: string;
  /** In the order of their indexes. */
  readonly members: readonly DocumentMember[];
  /** The lowest index that no member has had. */
  readonly next: number;
  /** The version in which the present change began, or the last one. */
  readonly began: number;
  readonly change?: TopologyChange | undefined;
  /** The last ones first. */
  readonly gone: readonly GoneMember[];
}

/** Members that have left and are remembered. */
export const MAX_GONE = 64;

/** Reads a document of another member, or of the disk; undefined where it is none. */
export function readDocument(json: unknown): TopologyDocument | undefined {
  if (!isObject(json)) return undefined;
  const { version, cluster, hash, hashTag, origin, members, next, began, change, gone } = json;
  const isWhole =
    isCount(version) &&
    isCount(next) &&
    isCount(began) &&
    [cluster, hash, hashTag, origin].every(isText) &&
    Array.isArray(members) &&
    members.length > 0 &&
    members.every(isMember) &&
    Array.isArray(gone) &&
    gone.every((one) => isObject(one) && isText(one.id) && isText(one.place)) &&
    (change === undefined || isChange(change));
  return isWhole ? (json as unknown as TopologyDocument) : undefined;
}

function isMember(json: unknown): boolean {
  if (!isObject(json) || !isObject(json.address)) return false;
  const { index, id, place, address, datacenter, rack, tokens } = json;
  return (
    isCount(index) &&
    [id, place, datacenter, rack, address.host].every(isText) &&
    isCount(address.port) &&
    areTokens(tokens)
  );
}

function isChange(json: unknown): boolean {
  if (!isObject(json) || !isObject(json.beside)) return false;
  const { id, since, what, step, comes, goes, beside } = json;
  return (
    isText(id) &&
    isText(what) &&
    typeof since === "number" &&
    STEPS.some((known) => known === step) &&
    [comes, goes].every((list) => Array.isArray(list) && list.every(isCount)) &&
    Object.values(beside).every(areTokens)
  );
}

const areTokens = (json: unknown): boolean =>
  Array.isArray(json) && json.every((token) => isText(token) && /^\d{1,39}$/.test(token));

const isObject = (json: unknown): json is Record<string, unknown> =>
  typeof json === "object" && json !== null && !Array.isArray(json);
const isText = (json: unknown): json is string => typeof json === "string";
const isCount = (json: unknown): json is number => Number.isSafeInteger(json) && Number(json) >= 0;
