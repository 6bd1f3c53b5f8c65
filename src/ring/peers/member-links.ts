/** What the members know of each other over the links of a ring: Membership with sessions, the ring's members and their addresses. */
import { formatHostPort, type HostPort, isAnywhere } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { FRAME_BYTES } from "../../link/frame.ts";
import { encodeMembers } from "../../link/host-frame.ts";
import { MEMBERS } from "../../link/ringlet-capabilities.ts";
import type { Finding, Health } from "../../members/failure-detector.ts";
import type { Fanout } from "../../members/fanout.ts";
import type { MemberLifeState } from "../../members/member-record.ts";
import { MemberTable, type RecordRefusal } from "../../members/member-table.ts";
import { Membership, type Moment } from "../../members/membership.ts";
import type { Persistence } from "../../store/persistence.ts";
import { type Member, memberName } from "../placement/member.ts";
import type { RingPort } from "../ring-api.ts";
import { MemberAddresses } from "./member-addresses.ts";
import type { Peer, Peers } from "./peers.ts";
import { PersistedRecords } from "./persisted-records.ts";

export interface MemberLinksParts {
  readonly ring: Pick<RingPort, "topology" | "epoch" | "isFenced" | "refusal">;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly settings: Settings;
  readonly log: Logger;
  /** What this build can do. */
  readonly capabilities: readonly string[];
  /** Where records outlive the process; undefined: nowhere. */
  readonly persistence: Persistence | undefined;
  /** A member is dialled at another address from now on. */
  readonly moved: (member: Member) => void;
  /** Whether a member answers, as far as this node finds, has changed. */
  readonly doubted: (member: Member) => void;
}

/** What is known of a member beside the link to it. */
export interface MemberKnowledge {
  /** Where it is in its life, as it says; undefined: it has said nothing, as Dynomite nodes. */
  readonly life: MemberLifeState | undefined;
  /** Whether it answers anybody, since when in ms since the epoch; undefined of the node itself, and where `life` is. */
  readonly finding: Finding | undefined;
  /** Where Redis clients reach it, as it says: see MemberRecord. */
  readonly clients?: HostPort | undefined;
}

/** What a node has counted of the messages about members. */
export interface MemberCounts {
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** Times that a member was found suspect, and dead. */
  readonly foundSuspect: number;
  readonly foundDead: number;
  /** Messages that are none. */
  readonly unreadable: number;
  /** Records of members that were not taken. */
  readonly refused: Readonly<Record<RecordRefusal, number>>;
}

/** Most members that are known, those that have left counted. */
const MAX_KNOWN_MEMBERS = 4096;
/** How often records that have changed are written, in ms. */
const SAVE_MS = 1000;

interface Linked {
  readonly peer: Peer;
  chunksIn: number;
}

export class MemberLinks {
  /** The machine that this gives links, time and what to say. */
  readonly membership: Membership;
  readonly #parts: MemberLinksParts;
  readonly #table: MemberTable;
  readonly #addresses: MemberAddresses;
  readonly #persisted: PersistedRecords | undefined;
  /** Those with a session that carries messages about members, by id. */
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

  /** Takes in what was kept of the last run. Rejects as Persistence.scan() does. */
  async start(): Promise<void> {
    await this.#persisted?.load(() => this.#moment().wallMs);
  }

  /** What is known of a member, this node too. */
  of({ id }: Member): MemberKnowledge {
    const moment = this.#moment();
    const record = this.#table.get(id);
    const finding = this.membership.find(id, moment);
    return {
      life: record?.state,
      clients: record?.clients,
      finding: finding && {
        ...finding,
        since: moment.wallMs - (moment.monotonicMs - finding.since),
      },
    };
  }

  get counts(): MemberCounts {
    const { unreadable } = this.membership;
    return { ...this.#counts, unreadable, refused: this.#table.refused };
  }

  /** Whether a member does not answer, though its link may be open. */
  isDoubted({ id }: Member): boolean {
    const health = this.membership.find(id, this.#moment())?.health;
    return health === "suspect" || health === "dead";
  }

  /** A MEMBERS frame has come from a member. */
  received(member: Member, frame: Uint8Array): void {
    this.#counts.messagesIn++;
    this.#counts.bytesIn += frame.length;
    this.membership.received(member.id, frame.subarray(FRAME_BYTES.members), this.#moment());
    this.#flush();
  }

  /** To be called several times a second. */
  tick(): void {
    const moment = this.#moment();
    for (const [id, linked] of this.#linked) {
      const chunksIn = linked.peer.session?.chunksIn ?? linked.chunksIn;
      if (chunksIn !== linked.chunksIn) this.membership.heard(id, moment);
      linked.chunksIn = chunksIn;
    }
    this.membership.tick(moment);
    this.#sayHowThisNodeIs();
    this.#addresses.look();
    this.#flush();
    if (moment.monotonicMs - this.#savedAt < SAVE_MS) return;
    this.#savedAt = moment.monotonicMs;
    this.#persisted?.save();
  }

  /** Tells all members where this node is in its life. */
  say(state: MemberLifeState): void {
    if (this.#table.self.state === state) return;
    this.#table.say({ state }, this.#moment().wallMs);
    this.#flush();
  }

  /** Tells all members where clients reach this node. */
  serveClients(address: HostPort): void {
    this.#table.say({ clients: address }, this.#moment().wallMs);
    this.#flush();
  }

  /** This node goes: the others need not find that out. */
  async close(): Promise<void> {
    this.say("left");
    await this.#persisted?.close();
  }

  #moment(): Moment {
    const { runtime } = this.#parts;
    return { wallMs: Math.floor(runtime.now()), monotonicMs: runtime.monotonic() };
  }

  #up(member: Member): void {
    const peer = this.#parts.peers.of(member.index);
    // A Dynomite node, or of a version that knows of no such messages.
    if (peer?.session === undefined || peer.session.capability(MEMBERS.name) === 0) return;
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
    // The clock was ahead and has been set right: others refuse what seems to come from the future.
    if (writtenAt > wallMs) this.#table.say({}, wallMs);
    if (epoch !== ring.epoch) this.#table.say({ epoch: ring.epoch }, wallMs);
    const isReady = ring.refusal === undefined && !ring.isFenced;
    if (state === "joining" && isReady) this.#table.say({ state: "active" }, wallMs);
  }

  /** Undefined for this node, and for one that is no member of the ring. */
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
    if (health === "dead") log.warn("A member is considered dead.", { node, reason });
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
