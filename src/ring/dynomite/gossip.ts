/**
 * Gossip with the Dynomite nodes: what this node tells them of the members, and what it takes from
 * what they tell. They may say where a member of their kind has moved to, and how it is; who is a
 * member, and where its tokens are, is configured. Members of our kind gossip with nobody: their
 * sessions tell.
 */

import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import {
  GOSSIP_DOWN,
  GOSSIP_JOINING,
  GOSSIP_NORMAL,
  GOSSIP_STATES,
  type GossipRecord,
  NEVER_HEARD_OF,
  readGossip,
  writeGossip,
} from "../../link/dnode/gossip-text.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import { type Member, memberName, moveMember } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";

export interface GossipParts {
  readonly topology: Topology;
  readonly peers: Peers;
  readonly runtime: Pick<Runtime, "now" | "randomBytes">;
  readonly log: Logger;
  readonly intervalMs: number;
  /** How far ahead of this node's a clock may be, in ms. */
  readonly maxAheadMs: () => number;
  /** Longest text, in bytes. */
  readonly maxTextBytes: number;
  /** Sends a text to a Dynomite node. */
  send(text: Uint8Array, to: Member): void;
  /** Dials a member at another address from now on. */
  moved(member: Member): void;
}

/** A member that has not been heard of for so many intervals is told to be down. */
const SILENT_INTERVALS = 40;

/**
 * How long a member is looked for at one address, in ms: several dials, and the time that one takes
 * to show what it is.
 */
const LOOKED_FOR_MS = 15_000;

/** What has been told of a Dynomite member last. */
type Told = Pick<GossipRecord, "timestamp" | "state" | "host">;

export class Gossip {
  readonly #parts: GossipParts;
  readonly #said: RepeatedLog;
  readonly #told = new Map<Member, Told>();
  /** Where the members were configured to be. */
  readonly #configured: ReadonlyMap<Member, PeerAddress>;
  /** When a member was looked for elsewhere last, in ms since the epoch. */
  readonly #movedAt = new Map<Member, number>();
  #isJoining: boolean;
  #isPaused = false;

  constructor(parts: GossipParts) {
    this.#parts = parts;
    this.#said = new RepeatedLog(parts.log);
    const { members } = parts.topology;
    this.#configured = new Map(members.map((member) => [member, member.address]));
    this.#isJoining = members.length > 1;
  }

  /** Whether nobody in the ring has been heard of yet. */
  get isJoining(): boolean {
    return this.#isJoining;
  }

  /** The state that a member was told to be in; undefined: nothing was told. */
  stateOf(member: Member): string | undefined {
    const told = this.#told.get(member);
    return told && GOSSIP_STATES[told.state as keyof typeof GOSSIP_STATES];
  }

  /**
   * An operator has taken the node out of service, or back: meanwhile it tells nothing, as in
   * Dynomite.
   */
  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
  }

  /** A session with a member of our kind has opened. */
  heard(): void {
    this.#isJoining = false;
  }

  /** A Dynomite node is linked: it may wait to hear of anybody. */
  linked(member: Member): void {
    if (!this.#isPaused) this.#sendTo(member);
  }

  /** Takes what a Dynomite node has sent; false: it is no gossip, and nothing of it was taken. */
  received(text: Uint8Array): boolean {
    const records = readGossip(text);
    if (records === undefined) return false;
    this.#isJoining = false;
    for (const record of records) this.#take(record);
    return true;
  }

  /** What is to be done once an interval. */
  tick(): void {
    const { peers, runtime } = this.#parts;
    for (const { member } of peers.all) {
      const movedAt = this.#movedAt.get(member) ?? 0;
      if (runtime.now() - movedAt >= LOOKED_FOR_MS) this.#move(member);
    }
    if (this.#isPaused) return;
    const linked = peers.all.filter(({ dnode }) => dnode !== undefined);
    const [random = 0] = runtime.randomBytes(1);
    const told = this.#isJoining ? linked : linked.slice(random % linked.length).slice(0, 1);
    for (const { member } of told) this.#sendTo(member);
    // A Dynomite node that has heard of nobody answers nothing, and is not known to be one before
    // it answers.
    for (const { member } of peers.all) if (!peers.isReached(member)) this.#sendTo(member);
  }

  #take(record: GossipRecord): void {
    const { topology, runtime, maxAheadMs } = this.#parts;
    const member = memberOf(topology, record);
    if (member === undefined) {
      const { datacenter, rack, token, host } = record;
      const place = `${datacenter}/${rack} with the token ${token}`;
      this.#said.say(
        "unknown",
        place,
        `Gossip names a node at ${host}, ${place}, which is not a member in the configuration of this node. If it should be one, add it to the seeds of all nodes and restart them.`,
      );
      return;
    }
    if (member === topology.self) return;
    const { timestamp, state, host } = record;
    const isOfFuture = timestamp * 1000 > runtime.now() + maxAheadMs();
    const known = this.#told.get(member);
    if (isOfFuture || timestamp <= NEVER_HEARD_OF) return;
    if (known !== undefined && timestamp < known.timestamp) return;
    this.#told.set(member, { timestamp, state, host });
    if (host !== known?.host && host !== member.address.host) this.#move(member);
  }

  /**
   * A member that cannot be reached where it was is looked for where gossip says that it is and, as
   * what is told may be wrong, in turn where it was configured to be.
   */
  #move(member: Member): void {
    const { peers, runtime, log, moved } = this.#parts;
    const told = this.#told.get(member);
    if (told === undefined || peers.isReached(member)) return;
    const configured = this.#configured.get(member)!;
    const there = { host: told.host, port: configured.port };
    const isThere = member.address.host === there.host;
    if (there.host === configured.host && isThere) return;
    if (told.state === GOSSIP_DOWN && !isThere) return;
    const node = memberName(member);
    moveMember(member, isThere ? configured : there);
    this.#movedAt.set(member, runtime.now());
    const at = member.address.host;
    log.info("A member cannot be reached; this node tries another address.", { node, at });
    moved(member);
  }

  #sendTo(member: Member): void {
    const { maxTextBytes, send } = this.#parts;
    const own = this.#ownRecord();
    const records = this.#isJoining ? [] : this.#others();
    const text = own && writeGossip([own, ...records], maxTextBytes);
    if (text !== undefined) send(text, member);
  }

  /**
   * All other members that can be told of. Which come first changes from time to time: there may
   * not be room for all.
   */
  #others(): GossipRecord[] {
    const { peers, runtime } = this.#parts;
    const others = peers.all.flatMap((peer) => this.#recordOf(peer) ?? []);
    const [random = 0] = runtime.randomBytes(1);
    const first = others.length === 0 ? 0 : random % others.length;
    return [...others.slice(first), ...others.slice(0, first)];
  }

  #ownRecord(): GossipRecord | undefined {
    const { self } = this.#parts.topology;
    const place = placeOf(self);
    return (
      place && {
        ...place,
        timestamp: this.#now(),
        state: this.#isJoining ? GOSSIP_JOINING : GOSSIP_NORMAL,
        host: self.address.host,
      }
    );
  }

  /**
   * Undefined for a member whose address a Dynomite node would take for another one than it knows:
   * it compares numbers.
   */
  #recordOf({ member, session, isDynomite }: Peer): GossipRecord | undefined {
    const told = isDynomite || session === undefined ? this.#told.get(member) : undefined;
    const { host } = told ?? member.address;
    const place = placeOf(member);
    if (place === undefined || (told === undefined && !NUMBERS.test(host))) return undefined;
    if (session !== undefined) {
      return { ...place, timestamp: this.#now(), state: GOSSIP_NORMAL, host };
    }
    const { timestamp, state } = told ?? { timestamp: NEVER_HEARD_OF, state: GOSSIP_DOWN };
    const silentMs = (this.#now() - timestamp) * 1000;
    const isSilent = silentMs > SILENT_INTERVALS * this.#parts.intervalMs;
    return { ...place, timestamp, state: isSilent ? GOSSIP_DOWN : state, host };
  }

  #now(): number {
    return Math.floor(this.#parts.runtime.now() / 1000);
  }
}

/** An address of version 4, and no name. */
const NUMBERS = /^\d+\.\d+\.\d+\.\d+$/;

function placeOf({ datacenter, rack, firstToken }: Member) {
  return firstToken === undefined ? undefined : { datacenter, rack, token: firstToken };
}

function memberOf(topology: Topology, record: GossipRecord): Member | undefined {
  return topology.members.find(
    ({ datacenter, rack, firstToken }) =>
      datacenter === record.datacenter && rack === record.rack && firstToken === record.token,
  );
}
