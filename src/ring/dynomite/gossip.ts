/**
 * Exchanges gossip about the cluster's members with Dynomite nodes. Incoming gossip can update the
 * address and state of a Dynomite member. It never changes the membership or the tokens, which come
 * from the configuration. Ringlet members do not gossip with each other, because their sessions
 * provide the same information.
 */

import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import { type Member, memberName, moveMember } from "../../cluster/placement/member.ts";
import type { Topology } from "../../cluster/placement/topology.ts";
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

export interface GossipParts {
  readonly topology: Topology;
  readonly peers: Peers;
  readonly runtime: Pick<Runtime, "now" | "randomBytes">;
  readonly log: Logger;
  readonly intervalMs: number;
  /** Maximum time by which another node's clock may be ahead of the local clock, in ms. */
  readonly maxAheadMs: () => number;
  /** Maximum size of a gossip message, in bytes. */
  readonly maxTextBytes: number;
  /** Sends a gossip message to a Dynomite node. */
  send(text: Uint8Array, to: Member): void;
  /** Called when a member's address has changed, so that future dials use the new address. */
  moved(member: Member): void;
}

/** Number of gossip intervals without news of a member after which it is reported as down. */
const SILENT_INTERVALS = 40;

/**
 * Time in ms for which a member is dialled at one address before the other address is tried. It
 * covers several dials, plus the time needed to detect the member's protocol.
 */
const LOOKED_FOR_MS = 15_000;

/** The latest gossip received about a Dynomite member. */
type Told = Pick<GossipRecord, "timestamp" | "state" | "host">;

export class Gossip {
  readonly #parts: GossipParts;
  readonly #said: RepeatedLog;
  readonly #told = new Map<Member, Told>();
  /** The configured address of each member. */
  readonly #configured: ReadonlyMap<Member, PeerAddress>;
  /** Time of each member's last address change, in ms since the epoch. */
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

  /** True until this node has heard from any other member. */
  get isJoining(): boolean {
    return this.#isJoining;
  }

  /** Returns a member's state according to gossip, or undefined if no gossip has mentioned it. */
  stateOf(member: Member): string | undefined {
    const told = this.#told.get(member);
    return told && GOSSIP_STATES[told.state as keyof typeof GOSSIP_STATES];
  }

  /**
   * Pauses or resumes gossip when an operator takes the node out of service or returns it. As in
   * Dynomite, a paused node sends no gossip.
   */
  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
  }

  /** Called when a session with a Ringlet member has opened. */
  heard(): void {
    this.#isJoining = false;
  }

  /**
   * Called when a link to a Dynomite node has opened. Sends gossip immediately, because that node
   * may be waiting to hear from another member.
   */
  linked(member: Member): void {
    if (!this.#isPaused) this.#sendTo(member);
  }

  /**
   * Processes a message from a Dynomite node. Returns false, without applying any part of the
   * message, if it is not valid gossip.
   */
  received(text: Uint8Array): boolean {
    const records = readGossip(text);
    if (records === undefined) return false;
    this.#isJoining = false;
    for (const record of records) this.#take(record);
    return true;
  }

  /** Runs one round of gossip. Called once per interval. */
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
    // Also gossip to unreachable members. A Dynomite node does not respond until it has heard of
    // another node, and it cannot be identified as a Dynomite node until it responds.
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
   * Switches the address of an unreachable member. Gossip can be wrong, so the node alternates
   * between the gossiped address and the configured address.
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
   * Returns the gossip records of all other members that can be reported. The list starts at a
   * random member, because a message may not have space for all records.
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
   * Returns the gossip record of a peer. Returns undefined if only its host name is known, because
   * Dynomite compares numeric addresses and would treat the name as a different address.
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

/** Matches an IPv4 address, as opposed to a host name. */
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
