/**
 * This node as a member of a group, whatever the group agrees on. It finds the log that it has kept, greets the other nodes, begins the group
 * with them or joins it, and looks after the members while it leads. Its owner does what the raft member asks for.
 */
import { FieldWriter } from "../base/fields.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { LeaseTerms } from "../raft/lease.ts";
import type { RaftLimits } from "../raft/limits.ts";
import type { EntryMemory } from "../raft/log.ts";
import type { Message } from "../raft/message.ts";
import { type LogIndex, type NodeId, START } from "../raft/position.ts";
import { Raft } from "../raft/raft.ts";
import { beginningOf } from "./beginning.ts";
import { Founding } from "./founding.ts";
import type { PersistedGroup } from "./group-store.ts";
import { membershipFor } from "./keeper.ts";
import { countsOn, type NodesLeaving, objectionTo } from "./leaving.ts";
import type { GroupLinks } from "./links.ts";
import { LIFE_BYTES, memberId, nodeOf } from "./member-id.ts";
import { type Management, Operator } from "./operator.ts";
import type { GroupSettings } from "./own-settings.ts";
import { encodePacket, type Packet, writePacket } from "./packets.ts";
import { findGroup, type MemberStore } from "./persisted-group.ts";
import { Received, type States } from "./received.ts";
import { Standstill } from "./standstill.ts";
import type { GroupStatus } from "./status.ts";
import { heirOf, type Present } from "./voters.ts";
import type { WhoNow } from "./who.ts";
import type { WrittenEntry } from "./written-entry.ts";

export interface OwnMemberParts {
  /** Under which people know the group. */
  readonly name: string;
  /** Under which its packets go over the links. */
  readonly linkName: string;
  readonly links: GroupLinks;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly who: WhoNow;
  /** Where the log is kept; undefined: nothing outlives the process. */
  readonly store: MemberStore | undefined;
  /** Whether this node may begin the group with others that have nothing of it; left out: it always may. */
  readonly mayBegin?: () => boolean;
  /** Has leaders answer reads under a lease; undefined: each read is confirmed by a majority. */
  readonly lease?: LeaseTerms | undefined;
  /** Where the log has its commands; left out: packets keep them. */
  readonly memory?: EntryMemory | undefined;
  /** Those that differ from the usual ones. */
  readonly limits?: Partial<RaftLimits>;
  readonly states: States;
  /** For the log of the node: that the group begins, and that a node belongs to another group of the same name. */
  readonly texts: { begins(founders: readonly string[]): string; foreign(node: string): string };
}

/** What the member has its owner do. */
export interface MemberOwner {
  /** The state of a group in which nothing was done yet. */
  emptyState(): readonly Uint8Array[];
  /** Takes the state that was kept, or the one that the group begins with; no parts: nothing was done up to there. */
  resume(persisted: PersistedGroup): void;
  /** The member is there now. */
  joined(raft: Raft): void;
  /** Puts a batch of another member into the log, where this one leads. */
  append(batch: Uint8Array, from: NodeId): void;
  /** See ReceivedParts. */
  written?(entry: WrittenEntry): void;
  /** See ReceivedParts; left out: no node is. */
  isOutdated?(node: string): boolean;
  /** No member has the log any more: the group begins again, empty, behind this entry. */
  beginEmpty(after: LogIndex): void;
  /** A tick begins. */
  ticks(): void;
  /** The member has been told of the tick. */
  ticked(raft: Raft): void;
  /** Something was told to the member, or is to be sent: that is done at the end of the turn. */
  touch(): void;
  /** Runs what may end the membership by an error. */
  guard(task: () => void): void;
  /** The group cannot be begun here. */
  failed(error: unknown): void;
}

/** How many names of nodes are kept. */
const MOST_NODES = 256;

export class OwnMember {
  readonly #parts: OwnMemberParts;
  readonly #owner: MemberOwner;
  readonly #founding: Founding;
  readonly #standstill: Standstill;
  readonly #operator: Operator;
  readonly #received: Received;
  /** For what is sent. */
  readonly #writer = new FieldWriter();
  /** The names of nodes by the ids of members: links find a name much sooner that they have seen before. */
  readonly #nodes = new Map<NodeId, string>();
  #raft: Raft | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: OwnMemberParts, owner: MemberOwner) {
    const { name, links, runtime, log, who, states, texts, mayBegin } = parts;
    this.#parts = parts;
    this.#owner = owner;
    const { self } = links;
    const raft = () => this.#raft;
    const monotonic = () => runtime.monotonic();
    const send = (to: string, packet: Packet) => this.tell(to, packet);
    const touch = () => owner.touch();
    this.#founding = new Founding(
      {
        self,
        who,
        send,
        now: monotonic,
        mayBegin,
        begins: () => log.info(texts.begins(who().founders)),
      },
      memberId(self, runtime.randomBytes(LIFE_BYTES)),
    );
    const founding = this.#founding;
    this.#standstill = new Standstill({
      name,
      self,
      who,
      log,
      founding,
      raft,
      monotonic,
      now: () => runtime.now(),
      send: (message) => this.sendMessage(message),
    });
    this.#operator = new Operator({
      who,
      runtime,
      send,
      raft,
      touch,
      present: () => founding.present,
    });
    this.#received = new Received({
      log,
      founding,
      states,
      raft,
      touch,
      standstill: this.#standstill,
      operator: this.#operator,
      foreign: (node) => texts.foreign(node),
      append: (batch, from) => owner.append(batch, from),
      written: (entry) => owner.written?.(entry),
      isOutdated: (node) => owner.isOutdated?.(node) === true,
      begin: () => this.#beginOrFail(),
    });
  }

  /** Joins the others; resolves to whether it has found a log that it had kept. Throws RingletError DISK_FAILED, and as findGroup(). */
  async start(): Promise<boolean> {
    const { linkName, links, runtime, settings, store, memory } = this.#parts;
    const persisted = store && (await findGroup(store, this.#parts));
    if (persisted !== undefined) this.#resume(persisted);
    const take = (from: string, packet: Uint8Array): void => {
      if (!this.#isClosed) this.#owner.guard(() => this.#received.packet(from, packet));
    };
    links.onPacket(linkName, take, memory !== undefined);
    links.onLink((peer, isUp) => {
      if (!this.#isClosed) this.#received.linkChanged(peer, isUp);
    });
    for (const peer of links.up) this.#founding.greet(peer, true);
    this.#timer = runtime.every(settings.get("groupHeartbeatMs"), () =>
      this.#owner.guard(() => this.#tick()),
    );
    await this.#begin();
    return persisted !== undefined;
  }

  /** Leaves the group after an error and notifies the others. Returns the text for operators. */
  fail(error: unknown): string {
    this.#founding.leave();
    this.#parts.links.flush();
    return this.#standstill.fail(error);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Undefined: the group has not begun, as far as this node knows. */
  get raft(): Raft | undefined {
    return this.#raft;
  }

  /** The nodes that are there, as members; this one is the first. */
  get present(): readonly NodeId[] {
    return this.#founding.present;
  }

  /** Names this group among all that have its name: one that began anew is another one. Undefined: it has not begun. */
  get origin(): string | undefined {
    return this.#founding.founders?.voters[0];
  }

  // ---- For operators -------------------------------------------------------------------------------------------------

  /** What is missing while the group decides nothing, and what can be done; undefined: it has a leader. */
  get unavailableReason(): string | undefined {
    return this.#standstill.unavailableReason;
  }

  /** `applied`: the last entry that is applied here. Undefined: the group has not begun, as far as this node knows. */
  statusAt(applied: LogIndex): GroupStatus | undefined {
    return this.#standstill.statusAt(applied);
  }

  /** Has a node vote, or not, or lead; resolves when it is so. Rejects with GroupError GROUP_OFFLINE, GROUP_OUTCOME_UNKNOWN. */
  manage(action: Management, node: string): Promise<void> {
    return this.#operator.manage({ action, node }, this.#parts.settings.get("groupTimeoutMs"));
  }

  /** Why nodes cannot leave the cluster, with what would be lost; undefined: they can, as far as this group goes. */
  objectionTo(leaving: NodesLeaving): string | undefined {
    const { name, who } = this.#parts;
    const { present, unavailableReason } = this;
    return (
      this.#raft &&
      objectionTo(leaving, { name, raft: this.#raft, present, unavailableReason, who: who() })
    );
  }

  /** Whether a node votes, or may still. */
  countsOn(node: string): boolean {
    return this.#raft !== undefined && countsOn(this.#raft, node);
  }

  /** What has to happen before the group can do without a node, for operators; undefined: it can. */
  waitsFor(node: string): string | undefined {
    if (!this.countsOn(node)) return undefined;
    return (
      this.unavailableReason ??
      `the group ${this.#parts.name} needs the vote of ${node} until another member can take it over, which takes a moment. If it stays so, see ringlet group status`
    );
  }

  /** The voters that do not answer are lost for good: this node votes alone from now on; see Raft.recover(). */
  recover(): void {
    this.#raft?.recover();
    this.#owner.touch();
  }

  // ---- Sending -------------------------------------------------------------------------------------------------------

  send(to: string, packet: Packet): void {
    const { linkName, links } = this.#parts;
    if (links.write !== undefined) links.write(to, linkName, packet, writePacket);
    else links.send(to, linkName, encodePacket(packet, this.#writer.clear()));
  }

  sendMessage(message: Message): void {
    this.sendTo(message.to, { type: "raft", message });
  }

  /** As send(), to the node of a member. */
  sendTo(id: NodeId, packet: Packet): void {
    let node = this.#nodes.get(id);
    if (node === undefined) {
      if (this.#nodes.size === MOST_NODES) this.#nodes.clear();
      node = nodeOf(id);
      this.#nodes.set(id, node);
    }
    this.send(node, packet);
  }

  /** Sends a packet at the end of the turn at the latest. */
  tell(to: string, packet: Packet): void {
    this.send(to, packet);
    this.#owner.touch();
  }

  // ---- Beginning -----------------------------------------------------------------------------------------------------

  /** Begins the group, or joins it, where that can be done now. */
  async #begin(): Promise<void> {
    if (!this.#founding.decide()) return;
    const { id } = this.#founding;
    const founders = this.#founding.founders!;
    const index = beginningOf(founders);
    const snapshot = { at: { index, term: START.term }, configuration: founders };
    const parts = index === START.index ? [] : this.#owner.emptyState();
    // Who it is has to be known for good before anybody counts on it.
    const state = index === START.index ? undefined : { snapshot, parts };
    await this.#parts.store?.begin(id, founders, state);
    if (this.#isClosed) return;
    const hardState = { term: START.term, vote: undefined, committed: index };
    this.#resume({ id, founders, state: hardState, snapshot, parts, entries: [] });
    for (const peer of this.#parts.links.up) this.#founding.greet(peer, false);
  }

  #beginOrFail(): void {
    this.#begin().catch((error: unknown) => this.#owner.failed(error));
  }

  #resume(persisted: PersistedGroup): void {
    const { lease, memory, runtime, settings, store } = this.#parts;
    const { id, founders, state, snapshot, entries } = persisted;
    this.#founding.id = id;
    this.#founding.founders = founders;
    this.#owner.resume(persisted);
    const random = runtime.randomBytes(8);
    const seed = new DataView(random.buffer, random.byteOffset).getUint32(4);
    const limits = { ...limitsOf(settings), ...this.#parts.limits };
    this.#raft = new Raft({
      id,
      seed,
      lease,
      memory,
      state,
      snapshot,
      entries,
      limits,
      isVolatile: store === undefined,
    });
    this.#owner.joined(this.#raft);
  }

  // ---- What it does by itself ----------------------------------------------------------------------------------------

  #tick(): void {
    this.#owner.ticks();
    const anew = this.#standstill.tick();
    const raft = this.#raft;
    if (raft === undefined) {
      // Some of the nodes are waited for no longer than a while.
      this.#beginOrFail();
      return;
    }
    raft.tick();
    if (anew !== undefined) {
      this.#owner.beginEmpty(anew.after);
      raft.beginAnew(anew);
    }
    this.#keepMembers(raft);
    this.#owner.ticked(raft);
    this.#owner.touch();
  }

  #keepMembers(raft: Raft): void {
    if (raft.role !== "leader" || raft.isHandingOver) return;
    const present = this.present.map((id): Present => ({ id, matches: raft.matchOf(id) }));
    const { committed } = raft.log;
    const who = this.#parts.who();
    const heir = heirOf(raft.configuration, present, committed, who);
    const membership = membershipFor(raft.configuration, present, committed, who);
    if (heir !== undefined) raft.transfer(heir);
    else if (membership !== undefined) raft.change(membership);
  }
}

function limitsOf(settings: GroupSettings): Partial<RaftLimits> {
  const heartbeatMs = settings.get("groupHeartbeatMs");
  return { electionTicks: Math.max(2, Math.round(settings.get("groupElectionMs") / heartbeatMs)) };
}
