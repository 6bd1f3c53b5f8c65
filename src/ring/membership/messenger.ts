/**
 * Speaks with the other members about the topology: says how far this node is, hears the same of
 * them, and gives and gets what has changed.
 *
 * Each member tells each other one of every version, behind all that it has sent with the one
 * before. So what comes over a link was sent with the version that came last, and no other frame
 * has to name one. This is one packet a version and link, as many as heartbeats are in a second.
 */
import { RingletError } from "../../base/errors.ts";
import type { HelloFacts, LinkSession } from "../../link/link.ts";
import type { AgreedMembers } from "../peers/peer-admission.ts";
import type { Peer } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RequestHandler } from "../ring-api.ts";
import type { AgreedTopology } from "../sessions/peer-events.ts";
import { agreedMembers } from "./agreed-members.ts";
import type { Decisions } from "./decisions.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import type { Followers } from "./following.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import { knowsChanges } from "./knows-changes.ts";
import type { MemberRequests } from "./member-requests.ts";
import {
  decodeAnswer,
  decodeMessage,
  encodeMessage,
  type Progress,
  type TopologyMessage,
} from "./messages.ts";
import { Others } from "./others.ts";
import { decode, readTold, Telling, versionIn } from "./telling.ts";
import { isVisitor, VisitorFrames, visitorLink } from "./visitors.ts";

/** The keeper of the topology, as what speaks for it needs it. */
export interface SpokenForKeeper {
  /** The newest one that this node works with. */
  readonly document: TopologyDocument;
  /** The version of that; 0: the members are those that were configured. */
  readonly version: number;
  /** The newest version that is here, though the ring may not work with it yet. */
  readonly newest: number;
  /** Whether the others have gone on without this node. */
  readonly isOut: boolean;
  readonly progress: Progress;
  /** The member that has a change go on; undefined: this node reaches none. */
  readonly leader: Member | undefined;
  readonly decisions: Pick<Decisions, "told" | "vote">;
  readonly memberRequests: Pick<MemberRequests, "join" | "cancel">;
  readonly followers: Pick<Followers, "objectionTo">;
  /** A document has come; `mayWait`: the ring may go on with the present one for a while. */
  take(document: TopologyDocument | undefined, mayWait?: boolean): void;
}

/** How long another member may take to answer, in ms. */
const ANSWER_MS = 2000;
/** How long it may take to say what is new before somebody else is asked, too, in ms. */
const NEWS_MS = 300;
/** When all hear what concerns only the leader: members may see different ones, in ms. */
const LATER_MS = 500;
const NOTHING = new Uint8Array(0);

export class TopologyMessenger implements AgreedTopology {
  /** What the other members have said. */
  readonly others: Others;
  readonly #keeper: SpokenForKeeper;
  readonly #parts: TopologyKeeperParts;
  readonly #telling: Telling;
  readonly #visitors: VisitorFrames;
  /** What this node has said last to all of how far it is, and until when that was so. */
  #told: Progress | undefined;
  #said = "";
  #saidAt = 0;
  /** What it has said since to the member that has the change go on. */
  #saidToLeader = "";
  #leader: Member | undefined;
  /** The newest version that another member has told of, and when one was asked for it. */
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

  // ---- Sessions
  // ------------------------------------------------------------------------------------------------------

  get facts(): Readonly<Record<string, unknown>> {
    const { id, index } = this.#parts.ring.topology.self;
    return { member: id, index, ...this.#telling.facts };
  }

  readonly visitorLink = (facts: HelloFacts) => visitorLink(facts, this.#known);
  readonly isVisitor = ({ link }: LinkSession): boolean => isVisitor(link);

  visitorSent(session: LinkSession, bytes: Uint8Array): void {
    this.#visitors.received(session, bytes);
  }

  membersFor(facts: HelloFacts): AgreedMembers | undefined {
    // Who hears only the version of its peer knows that by the list that it began with.
    const own = "documentVersion" in facts.state ? this.#keeper.document : this.#known;
    return agreedMembers(own, this.#parts.ring.topology.self, facts);
  }

  opened(session: LinkSession): boolean {
    const theirs = readDocument(session.peer.state.document);
    // A hello proves nothing before the session is open, and only the newest document says who the
    // peer is.
    this.#keeper.take(theirs, this.#parts.peers.of(session.link) !== undefined);
    const version = versionIn(session.peer.state);
    const { isOut } = this.#keeper;
    if (isOut || version + 1 < this.#keeper.version) {
      // What it sends may be for owners of before the last two steps. It comes again with what it
      // has heard here.
      this.#telling.tellNewest(session);
      session.close(isOut ? "this node has left the cluster" : "its topology was too old");
      return false;
    }
    this.others.heard(session, { version, isReady: false, isClean: false, isLinked: false });
    return true;
  }

  /**
   * A node that is no member hears that it has left, if it was one: it may have been taken out
   * while nobody reached it.
   */
  visited(session: LinkSession): void {
    if (session.peer.state.visitor === undefined) this.#telling.tellNewest(session);
  }

  greet(peer: Peer): void {
    this.#sayTo([peer]);
  }

  // ---- What this node says
  // -------------------------------------------------------------------------------------------

  /** The work of every tick. */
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

  /** The ring works with another document from now on. */
  replace(document: TopologyDocument, before: TopologyDocument): void {
    this.#telling.replace(document, before);
    this.sayToAll();
  }

  /** Tells all members how far this node is. */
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
    const message = encodeMessage({ type: "has", ...this.#keeper.progress });
    for (const peer of some) {
      if (!knowsChanges(peer.session)) continue;
      // What waits there was made with the version before.
      outboxes.flush(peer);
      requests.tell(peer.session, REQUEST_KIND.topology, message);
    }
  }

  /** Asks a member, or this node; undefined: it does not answer. */
  async ask(index: number, message: TopologyMessage): Promise<unknown> {
    const { peers, ring } = this.#parts;
    try {
      if (index === ring.topology.self.index) return await this.#answerTo(message);
      const session = peers.of(index)?.session;
      if (!knowsChanges(session)) return undefined;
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

  // ---- What it hears
  // -------------------------------------------------------------------------------------------------

  #answer({ link, body }: Parameters<RequestHandler>[0]): Uint8Array | Promise<Uint8Array> {
    // With each version one such message comes from each member, and most of them say the same.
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
   * Gets the newest version that others have told of. All of them tell of it at about the same
   * time, so one is asked, and another one when that one is late.
   */
  #getNews(): void {
    const { runtime, peers } = this.#parts;
    if (this.#heardOf <= this.#keeper.newest) return;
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

  /** Undefined: this node knows of no change. */
  get #known(): TopologyDocument | undefined {
    return this.#keeper.version === 0 ? undefined : this.#keeper.document;
  }
}

/**
 * Whether all look at what has changed since they were told. The rest is for the leader, whoever it
 * is: mostly the next version comes before LATER_MS.
 */
const isForAll = (now: Progress, told: Progress | undefined): boolean =>
  now.version !== told?.version ||
  now.isClean !== told.isClean ||
  now.leftMs !== told.leftMs ||
  now.waitsFor !== told.waitsFor;

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length || one.length === 0) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
