/**
 * Exchanges topology information with the other members. It reports this node's progress, records
 * the progress of the others, and sends and fetches new versions of the document.
 *
 * Every member announces each version on every link, after all frames that it created under the
 * previous version. A frame therefore belongs to the version last announced on its link, and does
 * not need to carry a version itself. This costs one packet per version and link, the same as one
 * second of heartbeats.
 */
import { RingletError } from "../../base/errors.ts";
import type { HelloFacts, LinkSession } from "../../link/link.ts";
import type { AgreedMembers } from "../peers/peer-admission.ts";
import type { Peer } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RequestHandler } from "../ring-api.ts";
import { agreedMembers } from "./agreed-members.ts";
import type { Decisions } from "./decisions.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import type { Followers } from "./following.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { MemberRequests } from "./member-requests.ts";
import {
  decodeAnswer,
  decodeMessage,
  encodeMessage,
  type Progress,
  type TopologyMessage,
} from "./messages.ts";
import { Others } from "./others.ts";
import type { OwnRecovery } from "./recovery/survivor.ts";
import { decode, readTold, Telling, versionIn } from "./telling.ts";
import { isVisitor, VisitorFrames, visitorLink } from "./visitors.ts";

/** The operations that sessions need from the membership protocol. */
export interface AgreedTopology {
  /** The topology fields for this node's hello. */
  readonly facts: Readonly<Record<string, unknown>>;
  /**
   * Returns the link number for a visitor, which is a peer that asks to join or has already left.
   * Returns undefined for a member.
   */
  visitorLink(facts: HelloFacts): number | undefined;
  isVisitor(session: LinkSession): boolean;
  visited(session: LinkSession): void;
  visitorSent(session: LinkSession, bytes: Uint8Array): void;
  /** Returns the membership that identifies a peer. Undefined if the configured one applies. */
  membersFor(facts: HelloFacts): AgreedMembers | undefined;
  /**
   * Called when a session opens, before any frame is read. Returns false if it closed the session.
   */
  opened(session: LinkSession): boolean;
  /** Called once the kernel has opened the link for a peer's session. */
  greet(peer: Peer): void;
}

/** The part of the TopologyKeeper that the messenger uses. */
export interface SpokenForKeeper {
  /** The document that this node currently uses. */
  readonly document: TopologyDocument;
  /** The version of `document`. It is 0 if the members are still those of the configuration. */
  readonly version: number;
  /** The newest version that this node has received, even if the ring does not use it yet. */
  readonly newest: number;
  /** True if this node has been removed from the cluster. */
  readonly isOut: boolean;
  readonly progress: Progress;
  /** The member that advances changes, or undefined if no such member is reachable. */
  readonly leader: Member | undefined;
  readonly decisions: Pick<Decisions, "told" | "vote">;
  readonly memberRequests: Pick<MemberRequests, "present" | "join" | "cancel">;
  readonly ownRecovery: Pick<OwnRecovery, "report" | "advance">;
  readonly followers: Pick<Followers, "objectionTo">;
  /** Handles a received document. If `mayWait` is true, the switch to it may be delayed briefly. */
  take(document: TopologyDocument | undefined, mayWait?: boolean): void;
}

/** The timeout of a request to another member, in ms. */
const ANSWER_MS = 2000;
/** How long to wait for a requested document before also asking another member, in ms. */
const NEWS_MS = 300;
/**
 * The delay, in ms, after which progress that concerns only the leader is sent to all members. This
 * is needed because members may disagree on who the leader is.
 */
const LATER_MS = 500;
const NOTHING = new Uint8Array(0);

export class TopologyMessenger implements AgreedTopology {
  /** The progress that the other members have reported. */
  readonly others: Others;
  readonly #keeper: SpokenForKeeper;
  readonly #parts: TopologyKeeperParts;
  readonly #telling: Telling;
  readonly #visitors: VisitorFrames;
  /** The progress last sent to all members. */
  #told: Progress | undefined;
  /** The last broadcast report as JSON. Cleared when a single member is sent a different report. */
  #said = "";
  /** The last time that the progress was broadcast or found unchanged, in monotonic ms. */
  #saidAt = 0;
  /** The progress sent only to the leader since then. */
  #saidToLeader = "";
  #leader: Member | undefined;
  /** The newest version that another member has announced, and when it was last requested. */
  #heardOf = 0;
  #askedAt = Number.NEGATIVE_INFINITY;
  #turn = 0;

  constructor(keeper: SpokenForKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
    this.others = new Others(parts);
    this.#telling = new Telling(parts.requests, parts.persisted?.document);
    this.#visitors = new VisitorFrames(parts.requests);
    parts.requests.onRequest(REQUEST_KIND.topology, (request) => this.#answer(request));
  }

  // ---- Sessions ----

  get facts(): Readonly<Record<string, unknown>> {
    const { id, index } = this.#parts.ring.topology.self;
    const { strict } = this.#keeper.document;
    const { facts } = this.#telling;
    return {
      member: id,
      index,
      ...(strict && { isStrictStored: true }),
      ...facts,
      // A starting node compares its list with the addresses that the members have now.
      ...("document" in facts && { document: this.#keeper.memberRequests.present }),
    };
  }

  readonly visitorLink = (facts: HelloFacts) => visitorLink(facts, this.#known);
  readonly isVisitor = ({ link }: LinkSession): boolean => isVisitor(link);

  visitorSent(session: LinkSession, bytes: Uint8Array): void {
    this.#visitors.received(session, bytes);
  }

  membersFor(facts: HelloFacts): AgreedMembers | undefined {
    // If the hello has only a version and no document, identify the peer by this node's document,
    // even if that is the initial member list.
    const own = "documentVersion" in facts.state ? this.#keeper.document : this.#known;
    return agreedMembers(own, this.#parts.ring.topology.self, facts);
  }

  opened(session: LinkSession): boolean {
    const theirs = readDocument(session.peer.state.document);
    // Adopt the peer's document only now, because a hello proves nothing until the session is open.
    // Only the newest document identifies the peer.
    this.#keeper.take(theirs, this.#parts.peers.of(session.link) !== undefined);
    const version = versionIn(session.peer.state);
    const { isOut } = this.#keeper;
    if (isOut || version + 1 < this.#keeper.version) {
      // The peer may be routing to owners that are two or more steps out of date. It will reconnect
      // with the document that it receives here.
      this.#telling.tellNewest(session);
      session.close(isOut ? "this node has left the cluster" : "its topology was too old");
      return false;
    }
    // A peer that has missed the end of a change still sends writes to the former owners.
    if (version < this.#keeper.version && this.#keeper.document.change === undefined) {
      this.#parts.foreign.expect();
    }
    // A hello confirms nothing except the version. The first report follows it.
    this.others.heard(session, {
      version,
      isReady: false,
      isClean: false,
      isLinked: false,
      awaitsWrites: true,
    });
    return true;
  }

  /**
   * Sends the newest document to a visitor that is a former member. The visitor may have been
   * removed while it was unreachable, and learns of its removal this way.
   */
  visited(session: LinkSession): void {
    if (session.peer.state.visitor === undefined) this.#telling.tellNewest(session);
  }

  greet(peer: Peer): void {
    this.#sayTo([peer]);
  }

  // ---- Sending ----

  /** True if another member has announced a version that this node does not have. */
  get awaitsNews(): boolean {
    return this.#heardOf > this.#keeper.newest;
  }

  /** Reports changes in this node's progress and fetches newer documents. Called periodically. */
  tick(): void {
    const { progress, leader } = this.#keeper;
    const now = this.#parts.runtime.monotonic();
    const text = JSON.stringify(progress);
    if (text === this.#said) this.#saidAt = now;
    else if (isForAll(progress, this.#told) || now - this.#saidAt > LATER_MS) this.sayToAll();
    else if (text !== this.#saidToLeader || leader !== this.#leader) {
      const peer = leader && this.#parts.peers.of(leader.index);
      if (peer !== undefined) this.#sayTo([peer]);
      this.#saidToLeader = text;
      this.#leader = leader;
    }
    this.#getNews();
  }

  /** Announces that the ring has switched to a new document. */
  replace(document: TopologyDocument, before: TopologyDocument): void {
    this.#telling.replace(document, before);
    this.sayToAll();
  }

  /** Sends this node's progress to all connected members. */
  sayToAll(): void {
    const { progress } = this.#keeper;
    this.#told = progress;
    this.#said = JSON.stringify(progress);
    this.#saidAt = this.#parts.runtime.monotonic();
    this.#saidToLeader = "";
    this.#sayTo(this.#parts.peers.open);
  }

  #sayTo(some: readonly Peer[]): void {
    const { requests, outboxes } = this.#parts;
    const { progress } = this.#keeper;
    // Force another broadcast. If the progress reverts, these members would keep a stale report.
    if (JSON.stringify(progress) !== this.#said) this.#said = "";
    const message = encodeMessage({ type: "has", ...progress });
    for (const peer of some) {
      if (peer.session === undefined) continue;
      // Send the queued frames first, because they were created under the previous version.
      outboxes.flush(peer);
      requests.tell(peer.session, REQUEST_KIND.topology, message);
    }
  }

  /**
   * Sends a request to a member, which may be this node. Resolves to undefined if the member does
   * not respond.
   */
  async ask(index: number, message: TopologyMessage): Promise<unknown> {
    const { peers, ring } = this.#parts;
    try {
      if (index === ring.topology.self.index) return await this.#answerTo(message);
      const session = peers.of(index)?.session;
      if (session === undefined) return undefined;
      return await this.#request(session, this.#telling.encode(message, this.#keeper.document));
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      return undefined;
    }
  }

  async #request(session: LinkSession, body: Uint8Array): Promise<unknown> {
    const { requests } = this.#parts;
    return decodeAnswer(await requests.request(session, REQUEST_KIND.topology, body, ANSWER_MS));
  }

  // ---- Receiving ----

  #answer({ link, body }: Parameters<RequestHandler>[0]): Uint8Array | Promise<Uint8Array> {
    // Every member sends a "has" message for each version, and most are identical. Parse the
    // message only if it differs from the previous one.
    if (!isSame(body, this.#hasBody)) {
      const told = decodeMessage(body);
      if (told?.type !== "has") return this.#answerMember(link, told);
      const { type: _, ...progress } = told;
      this.#has = progress;
      this.#hasBody = body;
    }
    this.#heard(link, this.#has!);
    return NOTHING;
  }
  #has: Progress | undefined;
  #hasBody: Uint8Array = NOTHING;

  async #answerMember(link: number, told: TopologyMessage | undefined): Promise<Uint8Array> {
    const { document } = this.#keeper;
    const message = decode(told, document);
    if (message === undefined) {
      throw new RingletError("BAD_REQUEST", "it is not a topology message");
    }
    if (isVisitor(link) && message.type !== "join") {
      throw new RingletError("BAD_REQUEST", "only members may send this request");
    }
    switch (message.type) {
      case "newest":
        this.#keeper.take(readDocument(message.document));
        return NOTHING;
      case "get":
        return this.#telling.after(message.since, document);
      default:
        return encodeMessage(await this.#answerTo(message));
    }
  }

  async #answerTo(message: TopologyMessage): Promise<unknown> {
    const { decisions, memberRequests, followers } = this.#keeper;
    switch (message.type) {
      case "votes":
        return decisions.told;
      case "promise":
      case "accept":
        return decisions.vote(message);
      case "join":
        return memberRequests.join(message);
      case "requires-auth":
        return this.#parts.requiresAuth();
      case "cancel":
        return memberRequests.cancel();
      case "recovery-report":
        return this.#keeper.ownRecovery.report;
      case "recovery-step":
        return this.#keeper.ownRecovery.advance(message.id, message.leads);
      case "may-go":
        return { objection: followers.objectionTo(message) };
      default:
        throw new RingletError("BAD_REQUEST", "this node does not know such a message");
    }
  }

  #heard(link: number, progress: Progress): void {
    const session = this.#parts.peers.of(link)?.session;
    if (session === undefined) return;
    this.others.heard(session, progress);
    if (progress.version > this.#heardOf) this.#heardOf = progress.version;
    this.#getNews();
  }

  /**
   * Fetches the newest version that other members have announced. All members announce a version at
   * about the same time, so only one is asked, and another only if the first is slow.
   */
  #getNews(): void {
    const { runtime, peers } = this.#parts;
    if (!this.awaitsNews) return;
    const now = runtime.monotonic();
    if (now - this.#askedAt < NEWS_MS) return;
    const knowing = peers.open.filter(({ member }) =>
      this.others.hasVersion(member, this.#heardOf),
    );
    const session = knowing[this.#turn++ % knowing.length]?.session;
    if (session === undefined) return;
    this.#askedAt = now;
    const body = encodeMessage({ type: "get", since: this.#keeper.version });
    this.#request(session, body)
      .then((told) => this.#keeper.take(readTold(told, this.#keeper.document)))
      .catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
      })
      .finally(() => {
        if (this.#askedAt === now) this.#askedAt = Number.NEGATIVE_INFINITY;
      });
  }

  /** The current document, or undefined if this node knows of no membership change. */
  get #known(): TopologyDocument | undefined {
    return this.#keeper.version === 0 ? undefined : this.#keeper.document;
  }
}

/**
 * Returns true if the progress has changed in a field that all members use. The other fields
 * concern only the leader, and the next version usually arrives before LATER_MS has passed.
 */
const isForAll = (now: Progress, told: Progress | undefined): boolean =>
  now.version !== told?.version ||
  now.isClean !== told.isClean ||
  now.leftMs !== told.leftMs ||
  now.awaitsWrites !== told.awaitsWrites ||
  now.waitsFor !== told.waitsFor;

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length || one.length === 0) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
