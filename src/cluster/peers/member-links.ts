/**
 * Runs the membership protocol (gossip and failure detection) over the ring's peer links. Connects
 * Membership to the peer sessions, the ring's members and their addresses.
 */

import { formatHostPort, type HostPort, isAnywhere } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { PauseDetector } from "../../base/pause-detector.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { Finding, Health } from "../../gossip/failure-detector.ts";
import type { Fanout } from "../../gossip/fanout.ts";
import type { MemberCondition } from "../../gossip/member-condition.ts";
import type { MemberLifeState } from "../../gossip/member-record.ts";
import { MemberTable, type RecordRefusal } from "../../gossip/member-table.ts";
import { Membership, type Moment } from "../../gossip/membership.ts";
import { FRAME_BYTES } from "../../link/frame.ts";
import { encodeMembers } from "../../link/host-frame.ts";
import type { Persistence } from "../../store/persistence.ts";
import { MAX_GONE, type TopologyDocument } from "../membership/document.ts";
import { type Member, memberName } from "../placement/member.ts";
import type { RingPort } from "../ring-api.ts";
import type { GuardedClock } from "./guarded-clock.ts";
import { LinkWatch } from "./link-watch.ts";
import { MemberAddresses } from "./member-addresses.ts";
import type { Peer, Peers } from "./peers.ts";
import { PersistedRecords } from "./persisted-records.ts";

export interface MemberLinksParts {
  /** True if members close their links when they are idle. See Transport.mayDial. */
  readonly linksOnDemand?: boolean;
  readonly ring: Pick<RingPort, "topology" | "epoch" | "isFenced" | "refusal">;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly pauses: PauseDetector;
  /** Dates the records. Members reject records from the future, so it must not follow a jump. */
  readonly clock: Pick<GuardedClock, "realNow">;
  readonly settings: Settings;
  readonly log: Logger;
  /** The capabilities that this build supports. */
  readonly capabilities: readonly string[];
  /** Stores member records across restarts. Undefined if records are not persisted. */
  readonly persistence: Persistence | undefined;
  /** Called when this node starts dialing a member at a different address. */
  readonly moved: (member: Member) => void;
  /** Called when this node's assessment of a member's health changes. */
  readonly doubted: (member: Member) => void;
}

/** Information about a member that comes from the membership protocol rather than from its link. */
export interface MemberKnowledge {
  /**
   * The lifecycle state that the member reports. Undefined if it has reported none, as with
   * Dynomite nodes.
   */
  readonly life: MemberLifeState | undefined;
  /**
   * The failure detector's result, with `since` in ms since the Unix epoch. Undefined for this
   * node, and whenever `life` is undefined.
   */
  readonly finding: Finding | undefined;
  /** The address that the member advertises to Redis clients. See MemberRecord. */
  readonly clients?: HostPort | undefined;
  readonly clientsTlsPort?: number | undefined;
  readonly sentinelPort?: number | undefined;
  /** The address of the member's console, and whether it uses HTTPS. See MemberRecord. */
  readonly stats?: HostPort | undefined;
  readonly statsTls?: boolean | undefined;
  /** The input for node.health(). It may change in any release. */
  readonly condition?: MemberCondition | undefined;
}

/** Counters for the membership protocol. */
export interface MemberCounts {
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The number of times that a member was marked suspect. `foundDead` is the same for dead. */
  readonly foundSuspect: number;
  readonly foundDead: number;
  /** The number of messages that could not be decoded. */
  readonly unreadable: number;
  /** The number of rejected member records, by reason. */
  readonly refused: Readonly<Record<RecordRefusal, number>>;
}

/** The maximum number of known members, including members that have left. */
const MAX_KNOWN_MEMBERS = 4096;
/** The interval at which changed records are persisted, in ms. */
const SAVE_MS = 1000;

interface Linked {
  readonly peer: Peer;
  chunksIn: number;
}

export class MemberLinks {
  /** The protocol state machine. This class supplies its links, clock and local state. */
  readonly membership: Membership;
  /** The links that stay broken or slow while their members run. */
  readonly links: LinkWatch;
  readonly #parts: MemberLinksParts;
  readonly #table: MemberTable;
  readonly #addresses: MemberAddresses;
  readonly #persisted: PersistedRecords | undefined;
  /** The peers whose session carries membership messages, by member ID. */
  readonly #linked = new Map<string, Linked>();
  readonly #counts = {
    messagesOut: 0,
    bytesOut: 0,
    messagesIn: 0,
    bytesIn: 0,
    foundSuspect: 0,
    foundDead: 0,
  };
  #savedAt = 0;

  constructor(parts: MemberLinksParts) {
    const { ring, peers, runtime, settings, log, persistence, moved } = parts;
    const { self, cluster } = ring.topology;
    this.#parts = parts;
    const table = new MemberTable({
      self: {
        cluster,
        id: self.id,
        name: formatHostPort(self.address),
        state: "joining",
        datacenter: self.datacenter,
        rack: self.rack,
        tokens: self.tokenTexts,
        addresses: isAnywhere(self.address.host) || self.address.port === 0 ? [] : [self.address],
        capabilities: parts.capabilities,
        epoch: ring.epoch,
      },
      incarnation: 1,
      now: this.#moment().wallMs,
      maxAheadMs: settings.get("maxStampAheadMs"),
      maxMembers: MAX_KNOWN_MEMBERS,
    });
    const random = runtime.randomBytes(4);
    this.#table = table;
    this.membership = new Membership(
      {
        table,
        pauses: parts.pauses,
        seed: new DataView(random.buffer, random.byteOffset).getUint32(0),
        gossipMs: () => settings.get("memberGossipMs"),
        probeMs: () => settings.get("memberProbeMs"),
        fanout: () => fanoutOf(settings),
        changed: (id, health, before) => this.#healthChanged(id, health, before),
      },
      this.#moment(),
    );
    this.#addresses = new MemberAddresses({
      peers,
      log,
      moved,
      now: () => runtime.monotonic(),
      recordOf: ({ id }) => table.get(id),
    });
    const isRunning = (member: Member) => this.#isRunning(member);
    this.links = new LinkWatch({ peers, log, datacenter: self.datacenter, isRunning });
    this.#persisted = persistence && new PersistedRecords({ table, persistence, log });
    table.onChange(({ id }, before) => {
      const member = this.#memberOf(id);
      if (member !== undefined) this.#addresses.consider(member, before);
    });
    peers.onChange(({ kind, member }) => {
      if (kind === "up") this.#up(member);
      else if (kind === "down") this.#down(member);
    });
  }

  /** Loads the records that the previous run persisted. Rejects if Persistence.scan() rejects. */
  async start(): Promise<void> {
    await this.#persisted?.load(() => this.#moment().wallMs);
  }

  /**
   * Forgets the former members that a topology no longer lists. Before ring format 5, other members
   * would keep sending their records.
   */
  forgetFormer({ members, gone }: TopologyDocument, format: number): void {
    if (gone.length < MAX_GONE || format < RING_FORMAT.datacenters) return;
    const removed = this.membership.retain(new Set([...members, ...gone].map(({ id }) => id)));
    this.#persisted?.forget(removed);
  }

  /** Dials a member at the address at which it has answered. */
  found(member: Member, address: HostPort): void {
    this.#addresses.found(member, address);
  }

  /** Returns the known state of a member, which may be this node. */
  of({ id }: Member): MemberKnowledge {
    const moment = this.#moment();
    const record = this.#table.get(id);
    const finding = this.membership.find(id, moment);
    return {
      life: record?.state,
      clients: record?.clients,
      clientsTlsPort: record?.clientsTlsPort,
      sentinelPort: record?.sentinelPort,
      stats: record?.stats,
      statsTls: record?.statsTls,
      condition: record?.condition,
      finding: finding && {
        ...finding,
        since: Math.floor(this.#parts.runtime.now()) - (moment.monotonicMs - finding.since),
      },
    };
  }

  get counts(): MemberCounts {
    const { unreadable } = this.membership;
    return { ...this.#counts, unreadable, refused: this.#table.refused };
  }

  /** Returns true if a member is suspect or dead, even if its link is still open. */
  isDoubted({ id }: Member): boolean {
    const health = this.membership.find(id, this.#moment())?.health;
    return health === "suspect" || health === "dead";
  }

  /** Handles a MEMBERS frame from a member. */
  received(member: Member, frame: Uint8Array): void {
    this.#counts.messagesIn++;
    this.#counts.bytesIn += frame.length;
    this.membership.received(member.id, frame.subarray(FRAME_BYTES.members), this.#moment());
    this.#flush();
  }

  /** Runs the protocol's periodic work. Must be called several times per second. */
  tick(): void {
    const moment = this.#moment();
    for (const [id, linked] of this.#linked) {
      const { chunksIn, isPeerBusy } = linked.peer.session ?? { ...linked, isPeerBusy: false };
      if (chunksIn !== linked.chunksIn || isPeerBusy) this.membership.heard(id, moment);
      linked.chunksIn = chunksIn;
    }
    this.membership.tick(moment);
    if (!this.#parts.linksOnDemand) this.links.tick(moment.monotonicMs, this.#parts.pauses);
    this.#sayHowThisNodeIs();
    this.#addresses.look();
    this.#flush();
    if (moment.monotonicMs - this.#savedAt < SAVE_MS) return;
    this.#savedAt = moment.monotonicMs;
    this.#persisted?.save();
  }

  /** Calls `listener` when any member, or this node, reports another lifecycle state. */
  onLifeChange(listener: () => void): void {
    this.#table.onChange(({ state }, before) => {
      if (state !== before?.state) listener();
    });
  }

  /** Announces this node's lifecycle state to all members. */
  say(state: MemberLifeState): void {
    if (this.#table.self.state === state) return;
    this.#table.say({ state }, this.#moment().wallMs);
    this.#flush();
  }

  /** Announces this node's condition to all members. */
  sayCondition(condition: MemberCondition | undefined): void {
    this.#table.say({ condition }, this.#moment().wallMs);
    this.#flush();
  }

  /** Announces this node's Sentinel port to all members. */
  serveSentinel(sentinelPort: number): void {
    this.#table.say({ sentinelPort }, this.#moment().wallMs);
    this.#flush();
  }

  /** Announces this node's client address to all members. */
  serveClients(clients: HostPort, clientsTlsPort?: number): void {
    this.#table.say({ clients, clientsTlsPort }, this.#moment().wallMs);
    this.#flush();
  }

  /** Announces the address of this node's console to all members. */
  serveConsole(stats: HostPort, statsTls: boolean): void {
    this.#table.say({ stats, statsTls }, this.#moment().wallMs);
    this.#flush();
  }

  /**
   * Announces that this node is shutting down, so that the other members do not have to detect a
   * failure.
   */
  async close(): Promise<void> {
    this.say("left");
    await this.#persisted?.close();
  }

  /** See LinkWatchParts.isRunning(). */
  #isRunning({ id }: Member): boolean | undefined {
    if (this.#table.get(id)?.state !== "active") return false;
    const health = this.membership.find(id, this.#moment())?.health;
    return health === "suspect" ? undefined : health === "alive";
  }

  #moment(): Moment {
    const { clock, runtime } = this.#parts;
    return { wallMs: Math.floor(clock.realNow()), monotonicMs: runtime.monotonic() };
  }

  #up(member: Member): void {
    const peer = this.#parts.peers.of(member.index);
    // Dynomite nodes have no session.
    if (peer?.session === undefined) return;
    this.#linked.set(member.id, { peer, chunksIn: peer.session.chunksIn });
    this.membership.up(member.id, this.#moment());
    this.#addresses.consider(member);
    this.#flush();
  }

  #down(member: Member): void {
    this.#linked.delete(member.id);
    this.#addresses.lost(member);
    this.membership.down(member.id);
  }

  #flush(): void {
    for (const { to, body } of this.membership.take()) {
      const session = this.#linked.get(to)?.peer.session;
      if (session === undefined) continue;
      const frame = encodeMembers(body);
      this.#counts.messagesOut++;
      this.#counts.bytesOut += frame.length;
      session.send(frame);
    }
  }

  #sayHowThisNodeIs(): void {
    const { ring } = this.#parts;
    const { state, epoch, writtenAt } = this.#table.self;
    const { wallMs } = this.#moment();
    // The clock was ahead and has been corrected. Rewrite the record, because other members reject
    // timestamps in the future.
    if (writtenAt > wallMs) this.#table.say({}, wallMs);
    if (epoch !== ring.epoch) this.#table.say({ epoch: ring.epoch }, wallMs);
    const isReady = ring.refusal === undefined && !ring.isFenced;
    if (state === "joining" && isReady) this.#table.say({ state: "active" }, wallMs);
  }

  /** Returns undefined for this node and for an ID that does not belong to a ring member. */
  #memberOf(id: string): Member | undefined {
    return this.#parts.peers.all.find(({ member }) => member.id === id)?.member;
  }

  #healthChanged(id: string, health: Health, before: Health): void {
    if (health === "suspect") this.#counts.foundSuspect++;
    else if (health === "dead") this.#counts.foundDead++;
    const member = this.#memberOf(id);
    if (member === undefined) return;
    const { peers, log, doubted } = this.#parts;
    const reason = this.membership.find(id, this.#moment())?.reason ?? "";
    const node = memberName(member);
    const level = this.#parts.linksOnDemand ? "debug" : "warn";
    if (health === "dead") log[level]("A member is considered dead.", { node, reason });
    else if (before === "dead")
      log.info("A member is no longer considered dead.", { node, reason });
    doubted(member);
    peers.tell(health, member);
  }
}

function fanoutOf(settings: Settings): Fanout {
  const fanout = settings.get("memberFanout");
  return fanout === "bounded" ? settings.get("memberFanoutBound") : fanout;
}
