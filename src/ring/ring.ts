/**
 * The ring of one node, as the rest of the node sees it: how the members are, and what is asked of
 * them. What is asked goes on to the parts that ring-assembly.ts makes; ring-life.ts begins, ticks
 * and ends them.
 */

import { DEFAULT_MBUF_BYTES } from "../codec/dnode-cipher.ts";
import type { LinkCounters } from "../link/counters.ts";
import { maxRelayedBytes } from "../link/dnode/peer-security.ts";
import type { LinkHub } from "../link/hub.ts";
import type { LinkSession } from "../link/link.ts";
import { LinkRequests } from "../link/requests.ts";
import type { ServerTrouble } from "../store/backend/server-health.ts";
import type { Key } from "../store/database.ts";
import type { Listener } from "../transport/stream.ts";
import type { AntiEntropy } from "./anti-entropy/anti-entropy.ts";
import { PATIENT_MS } from "./catch-up/catch-up-driver.ts";
import { Claims } from "./commands/claims.ts";
import { maxDnodeKeyBytes } from "./dynomite/dnode-commands.ts";
import type {
  PeerCommandHandler,
  PeerItemHandler,
  PeerRequestHandlers,
} from "./dynomite/dnode-peers.ts";
import type { Gossip } from "./dynomite/gossip.ts";
import type { Heartbeats } from "./dynomite/heartbeats.ts";
import type { Hints } from "./hints/hints.ts";
import type { TopologyKeeper } from "./membership/keeper.ts";
import type { MemberCapabilities } from "./peers/member-capabilities.ts";
import type { MemberLinks } from "./peers/member-links.ts";
import { MemberStates } from "./peers/member-states.ts";
import { newEpoch } from "./peers/node-state.ts";
import type { MemberEvent, Peer } from "./peers/peers.ts";
import type { Placement } from "./placement/placement.ts";
import { type Member, type ReplicaSet, type Topology, takersOf } from "./placement/topology.ts";
import type { ReplyGates } from "./quorum/reply-gate.ts";
import { waitMs } from "./quorum/speculative-retry.ts";
import type { FormatView } from "./ring-api.ts";
import {
  type QuorumOptions,
  type QuorumOutcome,
  REQUEST_KIND,
  type RequestHandler,
} from "./ring-api.ts";
import {
  type AssemblyParts,
  assembleRing,
  type RingAssembly,
  type RingDriver,
} from "./ring-assembly.ts";
import { RingLife } from "./ring-life.ts";
import type { RetryHandler } from "./turns.ts";

export class Ring implements RingDriver {
  epoch: string;
  readonly runId: string;
  /** When it began, in ms since the epoch. */
  readonly startedAt: number;
  readonly replies: ReplyGates;
  readonly hub: LinkHub;
  readonly claims: Claims | undefined;
  /** What is agreed on with each member. */
  readonly capabilities: MemberCapabilities;
  readonly #parts: AssemblyParts;
  readonly #placement: Placement;
  readonly #requests: LinkRequests;
  readonly #own: RingAssembly;
  readonly #states: MemberStates;
  readonly #life: RingLife;
  /** Keeps the replicas equal; a text: why nothing does. */
  readonly antiEntropy: AntiEntropy | string;
  readonly hints: Hints;
  /** What members tell by heartbeats that have no session with this node. */
  readonly heartbeats: Heartbeats;
  /** Runs the commands that the kernel cannot end; set by what runs the host's commands. */
  onRetry: RetryHandler | undefined;
  readonly retryHandler = () => this.onRetry;
  /** Run what version 1 peers ask; set by what runs it for clients. */
  onPeerCommand: PeerCommandHandler | undefined;
  onPeerItem: PeerItemHandler | undefined;
  onPassedRequest: PeerRequestHandlers["onPassedRequest"];

  constructor(parts: AssemblyParts) {
    const { runtime, placement } = parts;
    this.#parts = parts;
    this.#placement = placement;
    this.startedAt = runtime.now();
    this.runId = newEpoch(runtime);
    this.epoch = parts.memory?.state?.epoch ?? this.runId;
    this.#requests = new LinkRequests(runtime);
    const own = assembleRing(this, this.#requests, parts);
    this.#own = own;
    this.replies = own.replies;
    this.hub = own.hub;
    this.capabilities = own.capabilities;
    this.hints = own.hints;
    this.heartbeats = own.heartbeats;
    this.antiEntropy = own.antiEntropy;
    this.#states = new MemberStates(this, own.peers, parts.server);
    const claims = { ...parts, ring: this, waitMs: () => waitMs(parts.settings) };
    this.claims = parts.server === undefined ? new Claims(claims) : undefined;
    this.#life = new RingLife(this, parts, own);
    own.readiness.considerPeers();
    own.readiness.publish();
  }

  /** Listens for peers and dials them; resolves when it listens. */
  start(): Promise<void> {
    return this.#life.start();
  }

  /** What is told to and by Dynomite members; undefined: nothing. */
  get gossip(): Gossip | undefined {
    return this.#own.gossiping?.gossip;
  }

  /** What is known of the members beside the links to them. */
  get members(): MemberLinks {
    return this.#own.members;
  }

  /** Who the members are and what they own, as it is now. */
  get placement(): Placement {
    return this.#placement;
  }

  /** Who the members are, as they have agreed on it, and changes of that. */
  get keeper(): TopologyKeeper {
    return this.#own.keeper;
  }

  /** As RingPort.version. */
  get version(): number | undefined {
    return this.#own.keeper.version === 0 ? undefined : this.#own.keeper.version;
  }

  get topology(): Topology {
    return this.#placement.topology;
  }

  get sets(): readonly ReplicaSet[] {
    return this.#placement.sets;
  }

  /** Where peers are listened for, once started. */
  get listener(): Listener | undefined {
    return this.#life.listener;
  }

  /** Whether it has begun to close. */
  get isClosed(): boolean {
    return this.#life.isClosed;
  }

  async close(): Promise<void> {
    try {
      if (!this.isClosed && this.claims?.isOn) await this.claims.resign();
    } finally {
      await this.#life.close();
    }
  }

  /** Whether this node keeps a copy of a key. */
  holds(key: Uint8Array): boolean {
    return takersOf(this.replicasOf(key)).includes(this.topology.self);
  }

  /**
   * Records with at least this stamp came here from outside of the ring: the others of the
   * datacenter copy what they lack of them.
   */
  brought(oldest: bigint): void {
    this.#own.status.noteBrought(oldest);
  }

  // ---- What doors and the node's housekeeping call
  // -------------------------------------------------------------------

  /**
   * Something has run: what waits for other nodes and for clients leaves at the end of this turn.
   */
  touch(): void {
    this.#own.turns.touch();
  }

  /** Sends what waits for other nodes now. */
  flushLinks(): void {
    this.#own.turns.flush();
  }

  /** The work of every tick: deadlines, clocks, copies. */
  tick(): void {
    this.#life.tick();
  }

  readonly fenceChanged = (fenced: boolean): void => this.#life.fenceChanged(fenced);

  /**
   * What this node held may be gone: it is another store from now on, and answers no reads before
   * it has copied its ranges.
   */
  lose(reason: string): void {
    this.epoch = newEpoch(this.#parts.runtime);
    this.#own.catchingUp.lose(reason);
    this.#own.status.sayToAll();
    this.#own.catchingUp.begin();
  }

  /** A member lacks what could not be sent to it, and is told so. */
  noteMissed(link: number, frame: Uint8Array): void {
    this.#own.heldBack.miss(link, frame);
  }

  deliver(link: number, frames: Uint8Array): Promise<unknown> {
    const session = this.#own.peers.of(link)?.session;
    return this.#requests.request(session, REQUEST_KIND.hints, frames, PATIENT_MS);
  }

  /** This node may lack what it refused. */
  noteRefusedStamp(stamp: bigint): void {
    this.#own.catchingUp.noteRefusedStamp(stamp);
  }

  // ---- How this node and the others are
  // ------------------------------------------------------------------------------

  get refusal(): string | undefined {
    return this.#own.readiness.refusal;
  }

  get isStarting(): boolean {
    return this.#own.readiness.isStarting;
  }

  get isFenced(): boolean {
    return this.#own.catchingUp.isFenced;
  }

  get forgotten(): bigint {
    return this.#own.catchingUp.forgotten;
  }

  /** Whether it copies what it lacks or may have missed. */
  get isCatchingUp(): boolean {
    return this.#own.catchingUp.isBusy;
  }

  /**
   * Whether this node has just started and has not reached a quorum of the replicas of every range
   * yet: what a client asks of those ranges would fail, though their replicas may only have to be
   * dialled. It gives that up after GATHERING_MS.
   */
  get isGathering(): boolean {
    return this.#own.readiness.isGathering;
  }

  /** Whether it lacks other members only because they start after it. */
  get awaitsLater(): boolean {
    return this.#own.readiness.awaitsLater;
  }

  /**
   * Whether this node reaches a quorum of the replicas of no range: what needs one fails here, and
   * may succeed elsewhere.
   */
  get isCutOff(): boolean {
    return this.#own.readiness.isCutOff;
  }

  /**
   * Resolves when this node coordinates requests, answers reads and has gathered its peers; at once
   * when it does.
   */
  whenReady(): Promise<void> {
    return this.#own.readiness.whenReady();
  }

  /** Calls `listener` when a member changes; returns what ends that. */
  onMembers(listener: (event: MemberEvent) => void): () => void {
    return this.#own.peers.onChange(listener);
  }

  /** The other members, in the order of their indexes. */
  get peers(): readonly Peer[] {
    for (const { link, failure } of this.hub.describe()) {
      const peer = this.#own.peers.of(link);
      if (peer !== undefined && failure !== undefined) peer.lastReason = failure;
    }
    return this.#own.peers.all;
  }

  isUp(member: Member): boolean {
    return this.#states.isUp(member);
  }

  isReadable(member: Member): boolean {
    return this.#states.isReadable(member);
  }

  /**
   * How the server behind this node is that refuses commands; undefined: it does not, or there is
   * none.
   */
  get serverTrouble(): ServerTrouble | undefined {
    return this.#parts.server?.trouble;
  }

  troubleOf(member: Member): string | undefined {
    return this.#states.troubleOf(member);
  }

  isDoubted(member: Member): boolean {
    return this.#own.members.isDoubted(member) || this.heartbeats.isDoubted(member);
  }

  dnode(member: Member): "up" | "down" | undefined {
    return this.#states.dnode(member);
  }

  spreadsNothing(member: Member): boolean {
    return this.heartbeats.knows(member);
  }

  get maxRelayedBytes(): number {
    return maxRelayedBytes(this.#parts.security);
  }

  get dnodeKeyBytes(): number {
    return maxDnodeKeyBytes(this.#parts.dnode?.mbufBytes ?? DEFAULT_MBUF_BYTES);
  }

  sendDnode(
    member: Member,
    args: readonly Uint8Array[],
    isForwarded: boolean,
    deadlineMs: number,
    writes = true,
  ): Promise<Uint8Array> {
    return this.#own.hostRequests.sendDnode(member, args, isForwarded, deadlineMs, writes);
  }

  runIdOf(member: Member): string | undefined {
    return this.#states.runIdOf(member);
  }

  /** The ring format and the state of the switch. Undefined if the data is stored in backends. */
  get format(): FormatView | undefined {
    return this.#parts.server === undefined ? this.#own.format : undefined;
  }

  get hasOlderMembers(): boolean {
    return this.#states.hasOlderMembers;
  }

  holdingOf(member: Member): string {
    return this.#states.holdingOf(member);
  }

  get catchUpOff(): string | undefined {
    return this.#parts.server?.catchUpOff;
  }

  get linkCounters(): LinkCounters {
    return this.hub.counters;
  }

  /** Records that were copied from other members, and pages of records that were served to them. */
  get copiedRecords(): number {
    return this.#own.catchingUp.copiedRecords;
  }

  get servedPages(): number {
    return this.#own.catchingUp.servedPages;
  }

  // ---- What is asked of others
  // ---------------------------------------------------------------------------------------

  replicasOf(key: Uint8Array): ReplicaSet {
    return this.placement.replicasOf(key);
  }

  request(member: Member, kind: number, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#own.hostRequests.request(member, kind, body, timeoutMs);
  }

  /** As RingLinks.tell(). */
  tell(member: Member, frame: Uint8Array): void {
    this.#own.hostRequests.tell(member, frame);
  }

  /** The open session with a member; undefined: there is none. */
  linkTo({ index }: Member): LinkSession | undefined {
    return this.#own.peers.of(index)?.session;
  }

  onRequest(kind: number, handler: RequestHandler, isBrief?: boolean): void {
    this.#requests.onRequest(kind, handler, isBrief);
  }

  replicate(
    database: number,
    key: Key,
    need: number,
    quorumOptions: QuorumOptions = {},
  ): Promise<QuorumOutcome> {
    return (
      this.#own.quorums.byKernel("replicate", database, key, need, quorumOptions) ??
      this.#own.frames.replicate(database, key, need, quorumOptions)
    );
  }

  readAround(
    database: number,
    key: Key,
    need: number,
    quorumOptions: QuorumOptions = {},
  ): Promise<QuorumOutcome> {
    return (
      this.#own.quorums.byKernel("readAround", database, key, need, quorumOptions) ??
      this.#own.frames.readAround(database, key, need, quorumOptions)
    );
  }

  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions?: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome> {
    return this.#own.quorums.send(members, frame, need, quorumOptions);
  }
}
