import type { Client, NumberedWrite, ReadsFrom } from "../engine/client.ts";
import { type Transaction, WatchedKeys } from "../engine/transaction.ts";
import { type ConsistencyLevel, LEVELS } from "../ring/quorum/levels.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION } from "../store/kernel/kernel.ts";
import type { Subscriber } from "./messages/subscriber.ts";
import type { Following } from "./pushes/change-pushes.ts";
import type { FollowedMachines } from "./pushes/followed-machines.ts";
import { isOfAllKeys } from "./tickets/grant.ts";
import type { Ticket } from "./tickets/tickets.ts";
import type { WriteSeries } from "./write-series.ts";

/** What the door knows of a client's stream. */
export interface ConnectionInfo {
  /** Number of the connection, ascending, never used twice. */
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** When it connected, in ms since the epoch. */
  readonly connectedAt: number;
  /** See ByteStream.probePeer. */
  readonly probePeer?: (() => Promise<boolean>) | undefined;
}

/**
 * What one client has chosen on its connection: protocol, database, name, transaction. Its flags and database are also in the
 * kernel, which reads them at each feed.
 */
export class ClientState implements Client {
  readonly facts: ConnectionInfo;
  /** Address of the connection in the kernel. */
  readonly kernelConnection: number;
  readonly #store: EmbeddedStore;
  #protocol: 2 | 3 = 2;
  #database = 0;
  #authenticated: boolean;
  #ticket: Ticket | undefined;
  #noTouch = false;
  #hostReasons = 0;
  #levels: SessionLevels | undefined;
  #following: Following | undefined;
  /** Which databases are strict; undefined: none. */
  #isStrict: ((database: number) => boolean) | undefined;

  /** CLIENT SETNAME, and what CLIENT SETINFO told. */
  name = "";
  library = "";
  libraryVersion = "";
  /** What MULTI has begun. */
  transaction: Transaction | undefined;
  readonly watched = new WatchedKeys();
  /** What RINGLET RESUME has begun. */
  writeSeries: WriteSeries | undefined;
  /** What it follows of groups (RINGLET COLLECTION); undefined: nothing ever. */
  followed: FollowedMachines | undefined;
  /** What it has subscribed to; undefined: nothing ever. */
  subscriber: Subscriber | undefined;
  /** The same where all databases are strict: all members remember the series. */
  strictSeries: string | undefined;
  /** The number of the write that is about to run, if it has one. */
  numbered: NumberedWrite | undefined;
  /** Where strict databases read for it. */
  reads: ReadsFrom = "newest";
  /** It has shown that it knows what MOVED means; and its commands on keys of strict databases belong elsewhere. */
  knowsMoved = false;
  isMoved = false;
  /** CLIENT REPLY: what is sent. */
  replies: "on" | "off" | "skip-next" | "skip" = "on";
  /** CLIENT NO-EVICT. */
  noEvict = false;
  /** The connection is to close once what was answered has been sent. */
  closing = false;
  /** Time of the last command, ms since the epoch; its name; commands so far that the host has seen. */
  lastCommandAt: number;
  lastCommand = "NULL";

  constructor(
    store: EmbeddedStore,
    kernelConnection: number,
    facts: ConnectionInfo,
    authenticated: boolean,
  ) {
    this.#store = store;
    this.kernelConnection = kernelConnection;
    this.facts = facts;
    this.#authenticated = authenticated;
    this.lastCommandAt = facts.connectedAt;
    this.#writeFlags();
  }

  get id(): number {
    return this.facts.id;
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }
  set protocol(protocol: 2 | 3) {
    // What it has heard is written for the protocol before.
    this.subscriber?.flush();
    this.#protocol = protocol;
    this.noteSubscriptions();
    // There are no other pushes in protocol 2.
    if (protocol === 2) {
      this.follow(undefined);
      this.followed?.leaveAll();
    }
    this.#writeFlags();
  }

  /** The selected database, 0–15. */
  get database(): number {
    return this.#database;
  }
  set database(index: number) {
    this.#database = index;
    this.#store.memory.words[(this.kernelConnection >>> 2) + 1] = index;
    if (this.#isStrict !== undefined) this.setHostOnly("strict", this.#isStrict(index));
  }

  /** Which of RingPort.sets its last write went to; -1: nobody knows. The kernel notes it for the writes that it runs. */
  get writtenSet(): number {
    const number = this.#store.memory.bytes[this.kernelConnection + WRITTEN_SET]!;
    return number === LAST_NUMBER ? -1 : number - 1;
  }
  set writtenSet(index: number) {
    const number = Math.min(index + 1, LAST_NUMBER);
    this.#store.memory.bytes[this.kernelConnection + WRITTEN_SET] = number;
  }

  /** Keeps commands on strict databases from the kernel of the node, which does not have them. */
  keepStrict(isStrict: (database: number) => boolean): void {
    this.#isStrict = isStrict;
    this.setHostOnly("strict", isStrict(this.#database));
  }

  /** Whether its database is strict, and nothing else keeps its commands from running as they come. */
  get isPlainAndStrict(): boolean {
    return this.#hostReasons === HOST_REASONS.strict && this.#authenticated;
  }

  /** Whether it may run commands: all, or those that its ticket allows. */
  get authenticated(): boolean {
    return this.#authenticated;
  }

  /** What it has come in with, where that was not the password. */
  get ticket(): Ticket | undefined {
    return this.#ticket;
  }

  get isRestricted(): boolean {
    return this.#ticket !== undefined && !isOfAllKeys(this.#ticket.grant);
  }

  /** Lets it run what the ticket allows, or, without one, everything. */
  admit(ticket: Ticket | undefined): void {
    this.#authenticated = true;
    // It may let the client read other keys than before.
    if (ticket !== undefined) this.follow(undefined);
    this.#ticket = ticket;
    if (ticket !== undefined) {
      this.followed?.keepOnly((key) => ticket.grant.read.has(key));
      this.subscriber?.keepOnly(ticket.grant.read);
    }
    this.noteSubscriptions();
    this.setHostOnly("ticket", this.isRestricted);
  }

  /** Lets it run nothing before it is admitted again. */
  dismiss(): void {
    this.follow(undefined);
    this.subscriber?.keepOnly(undefined);
    this.noteSubscriptions();
    this.#authenticated = false;
    this.#ticket = undefined;
    this.setHostOnly("ticket", false);
  }

  /** CLIENT NO-TOUCH: look-ups leave the access clock alone. */
  get noTouch(): boolean {
    return this.#noTouch;
  }
  set noTouch(noTouch: boolean) {
    this.#noTouch = noTouch;
    this.#writeFlags();
  }

  /** Whether it may do little else than listen: in protocol 2, nobody could tell a reply from a message. */
  get isListener(): boolean {
    return this.#protocol === 2 && this.subscriber?.isActive === true;
  }

  /** To be called when it has subscribed to something, or does so no more. */
  noteSubscriptions(): void {
    if (this.subscriber !== undefined) this.setHostOnly("listens", this.isListener);
  }

  /** The changes that its client is told. */
  get following(): Following | undefined {
    return this.#following;
  }

  /** Has its client told other changes than before; undefined: none. */
  follow(following: Following | undefined): void {
    this.#following?.stop();
    this.#following = following;
  }

  /** How many replicas its reads and writes hear; undefined where there is no ring, and the client has chosen none. */
  get levels(): SessionLevels | undefined {
    return this.#levels;
  }
  /** Notes what the client of a node that is alone has chosen: the node meets every level. */
  set levels(levels: SessionLevels) {
    this.#levels = levels;
  }

  /** Makes it a client of the ring, or changes its levels. */
  setLevels(levels: SessionLevels): void {
    this.#levels = levels;
    this.#store.kernel.connectionLevels(
      this.kernelConnection,
      LEVELS.indexOf(levels.read),
      LEVELS.indexOf(levels.write),
    );
  }

  /** Ends the transaction, whether it ran or not, and forgets what is watched. */
  endTransaction(): void {
    this.transaction = undefined;
    this.watched.clear();
    this.setHostOnly("transaction", false);
  }

  /** Has every command of the connection come to the host while `reason` holds, whatever other reasons there are. */
  setHostOnly(reason: HostReason, holds: boolean): void {
    const bit = HOST_REASONS[reason];
    this.#hostReasons = holds ? this.#hostReasons | bit : this.#hostReasons & ~bit;
    this.#writeFlags();
  }

  #writeFlags(): void {
    let flags = 0;
    if (this.#hostReasons !== 0 || !this.#authenticated) flags |= CONNECTION.host;
    if (this.#protocol === 3) flags |= CONNECTION.resp3;
    if (this.#noTouch) flags |= CONNECTION.noTouch;
    if (!this.#authenticated) flags |= CONNECTION.unauthenticated;
    this.#store.memory.words[this.kernelConnection >>> 2] = flags;
  }
}

/** Where the kernel has the number of a set and 1, up to LAST_NUMBER (assembly/kernel/connection.ts). */
const WRITTEN_SET = 19;
const LAST_NUMBER = 255;

export interface SessionLevels {
  readonly read: ConsistencyLevel;
  readonly write: ConsistencyLevel;
}

/**
 * Why the kernel may not answer a connection's commands itself: a transaction is open, replies are off, clients are paused, a command
 * that was kept runs, whose reply goes elsewhere first, the node's state does not allow all commands, its disk takes no writes, the client
 * has a ticket that does not name all keys, it listens in protocol 2, its database is strict, a script takes long, somebody is told what commands do to keys (events), or which
 * come (monitors).
 */
export type HostReason =
  | "transaction"
  | "replies"
  | "paused"
  | "queued"
  | "state"
  | "disk"
  | "ticket"
  | "listens"
  | "strict"
  | "busy"
  | "events"
  | "monitors";

const HOST_REASONS: Readonly<Record<HostReason, number>> = {
  transaction: 1,
  replies: 2,
  paused: 4,
  queued: 8,
  state: 16,
  disk: 32,
  ticket: 64,
  listens: 128,
  strict: 256,
  busy: 512,
  events: 1024,
  monitors: 2048,
};
