// The per-connection state of a client.

import { CONNECTION_AT, CONNECTION_WORD, GATE } from "../base/layouts/calls.ts";
import { type ConsistencyLevel, LEVELS } from "../cluster/quorum/levels.ts";
import type { Client, NumberedWrite, ReadsFrom, RequestObserver } from "../engine/client.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { Origin } from "../engine/origin.ts";
import { EVERY_DATABASE } from "../engine/permissions/databases-of.ts";
import type { DisabledCommands } from "../engine/permissions/disabled-commands.ts";
import type { FastRules } from "../engine/permissions/fast-rules.ts";
import type { Permissions } from "../engine/permissions/permissions.ts";
import { scriptPermissionsOf } from "../engine/permissions/script-text.ts";
import { type Transaction, WatchedKeys } from "../engine/transaction.ts";
import type { EntryQueue } from "../ring/commands/batches/entry-queue.ts";
import { type Arguments, ListedArguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION } from "../store/kernel/kernel.ts";
import type { ReadableKeys } from "../store/search/index-reader.ts";
import { lastingBytes } from "./lasting-memory.ts";
import type { ReplyMeasurement } from "./latency/reply-measurement.ts";
import type { Subscriber } from "./messages/subscriber.ts";
import type { PageFeed } from "./offline/page-feed.ts";
import type { Following } from "./pushes/change-pushes.ts";
import type { FollowedMachines } from "./pushes/followed-machines.ts";
import type { ReplicaFeed } from "./replica/replica-feed.ts";
import type { Ticket } from "./tickets/tickets.ts";
import type { Tracker } from "./tracking/tracker.ts";
import { type ValkeyLibrary, valkeyLibraryOf } from "./valkey-libraries.ts";
import type { WriteSeries } from "./write-series.ts";

export const DEFAULT_USER = "default";

/** An ACL user, with its rules compiled. */
export interface User {
  readonly name: string;
  /** Both are undefined if the user may do everything. */
  readonly permissions: Permissions | undefined;
  readonly fastRulesIn: ((database: number) => FastRules) | undefined;
  readonly needsNoPassword: boolean;
  accepts(password: Uint8Array): boolean;
}

/** Follows the commands of a client that skip the dispatcher. See observed-commands.ts. */
export interface CommandObserver extends RequestObserver {
  /** Shows requests to the monitors now. `remaining` of them stay in the input, and run next. */
  showAhead(requests: Uint8Array, remaining: number): void;
  /** Call it once for each dispatched command. Returns true if the monitors have seen it. */
  wasShown(): boolean;
  /** Call it with all replies and pushes. */
  sending(output: Uint8Array): void;
  closed(): void;
}

/** The strict databases of a node. */
export interface StrictDatabases {
  has(database: number): boolean;
  newObserver(session: ClientState): CommandObserver;
  /** See Client.maySelectInRun() and Client.selectInRun(). */
  maySelect(session: ClientState, database: number): boolean;
  select(session: ClientState, database: number): void;
}

export type LastingCommand = "blocking" | "monitor" | "ringlet|changes" | "ringlet|sync";

/** Information about a client's connection, provided by the listener. */
export interface ConnectionInfo {
  /** The connection ID. IDs increase and are never reused. */
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** The connection time, in ms since the epoch. */
  readonly connectedAt: number;
  /** See ByteStream.probePeer. */
  readonly probePeer?: (() => Promise<boolean>) | undefined;
}

/**
 * The state of one client connection: protocol, database, name, transaction and so on. The flags
 * and the database are mirrored in kernel memory, because the kernel reads them on every feed().
 */
export class ClientState implements Client {
  readonly facts: ConnectionInfo;
  /** The address of the connection's record in kernel memory. */
  readonly kernelConnection: number;
  readonly #store: EmbeddedStore;
  #protocol: 2 | 3 = 2;
  #database = 0;
  #authenticated: boolean;
  #ticket: Ticket | undefined;
  #user: User | undefined;
  #disabled: DisabledCommands | undefined;
  #fastRules: FastRules | undefined;
  #lasting:
    | Map<LastingCommand, { row: CommandRow; args: ListedArguments; database: number }>
    | undefined;
  /** The memory of the largest command that `#lasting` has held until the connection closes. */
  #lastingBytes = 0;
  #blockedBytes = 0;
  #noTouch = false;
  #isRedirected = false;
  #bytesBeforeLogin: number | undefined;
  #isOrderedByKey = false;
  #hostReasons = 0;
  #executorsNotify = false;
  #levels: SessionLevels | undefined;
  #following: Following | undefined;
  #watched: WatchedKeys | undefined;
  /** The watched keys in a ring with Redis backends, whose transactions the proxy runs. */
  watchedInProxy: WatchedKeys | undefined;
  /** The size of the commands that such a proxy has queued. */
  queuedInProxyBytes = 0;
  /** Undefined if there are no strict databases. */
  #strict: StrictDatabases | undefined;
  #fenced: ReadonlySet<number> | undefined;

  /** Set on a node with strict databases while MONITOR or a log takes every command. */
  observer: CommandObserver | undefined;
  hasStrictWrite = false;
  /** True for a connection of the application that embeds the node. */
  isTrusted = false;
  /** True for the state in which scripts run commands about the connection or the node. */
  isOfScripts = false;
  origin: Origin | undefined;
  /**
   * True once a CLIENT command has returned the ID, or has redirected invalidations to it. HELLO does
   * not count, because every RESP3 client sends it.
   */
  isIdInUse = false;
  /** The values set by CLIENT SETNAME and CLIENT SETINFO. */
  name = "";
  #library = "";
  #libraryVersion = "";
  /** Set if `library` is one of Valkey's. */
  valkeyLibrary: ValkeyLibrary | undefined;
  needsResp2 = false;
  /** The transaction opened by MULTI, if any. */
  transaction: Transaction | undefined;
  /** The write series opened by RINGLET RESUME, if any. */
  writeSeries: WriteSeries | undefined;
  /** The state machines that the client follows (RINGLET COLLECTION). Created on first use. */
  followed: FollowedMachines | undefined;
  /** The pushes to an offline page (RINGLET SYNC), if any. */
  pageFeed: PageFeed | undefined;
  /** The memory of the prefix feeds of an offline page or a replica. */
  feedBytes = 0;
  /** The last feed of RINGLET COPY, which may have ended. */
  replicaFeed: ReplicaFeed | undefined;
  /** The client's Pub/Sub subscriptions. Created on first use. */
  subscriber: Subscriber | undefined;
  /** The state of CLIENT TRACKING. Undefined while tracking is off. */
  tracker: Tracker | undefined;
  /** The name of the write series if all databases are strict. Every member stores that series. */
  strictSeries: string | undefined;
  /** The sequence number of the write that is about to run, if it has one. */
  numbered: NumberedWrite | undefined;
  /** The read mode for strict databases. */
  reads: ReadsFrom = "newest";
  /**
   * `knowsMoved` is true once the client has shown that it understands MOVED. `isMoved` is true if
   * its commands on strict databases should be redirected to another member.
   */
  knowsMoved = false;
  isMoved = false;
  isEncrypted = false;
  /** True if the command that the host is running arrived together with another command. */
  isPipelined = false;
  /** The CLIENT REPLY mode. */
  replies: "on" | "off" | "skip-next" | "skip" = "on";
  /** Set by CLIENT NO-EVICT. */
  noEvict = false;
  /** True if the connection should close once its pending replies are sent. */
  closing = false;
  /** The time (ms since the epoch) and name of the last command that the host ran. */
  lastCommandAt: number;
  lastCommand = "NULL";
  /** The total time that the host has spent running this client's commands, in ms. */
  hostMs = 0;
  /** The measurement of the commands whose reply the connection is waiting for, if any. */
  awaited: ReplyMeasurement | undefined;
  /** The words of a script that a ring has just routed, which its DeferredCommand takes over. */
  routedWords: readonly Uint8Array[] | undefined;
  /** In a ring, the queue of the pipeline whose commands are being started, if any. */
  entryQueue: EntryQueue | undefined;
  onBlocked: Client["onBlocked"];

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

  get library(): string {
    return this.#library;
  }
  set library(name: string) {
    this.#library = name;
    this.#recognizeLibrary();
  }

  get libraryVersion(): string {
    return this.#libraryVersion;
  }
  set libraryVersion(version: string) {
    this.#libraryVersion = version;
    this.#recognizeLibrary();
  }

  #recognizeLibrary(): void {
    this.valkeyLibrary = valkeyLibraryOf(this.#library, this.#libraryVersion);
    const { bytes } = this.#store.memory;
    const at = this.kernelConnection + CONNECTION_AT.gate;
    if (this.valkeyLibrary?.readsOnlyResp2) bytes[at]! |= GATE.hostJson;
    else bytes[at]! &= ~GATE.hostJson;
  }

  get dispatchedCommands(): ReadonlySet<string> | undefined {
    return this.valkeyLibrary?.dispatchedCommands;
  }

  /** The keys of WATCH. Created on first use. */
  get watched(): WatchedKeys {
    this.#watched ??= new WatchedKeys();
    return this.#watched;
  }

  /** The memory of the open transaction. */
  get transactionBytes(): number {
    return this.transaction?.memoryBytes ?? this.queuedInProxyBytes;
  }

  /** The estimated memory of the names, subscriptions, watched keys, tracked prefixes and feeds. */
  get stateBytes(): number {
    const names = this.name.length + this.library.length + this.libraryVersion.length;
    const watched = (this.watchedInProxy ?? this.#watched)?.memoryBytes ?? 0;
    const followed = (this.subscriber?.bytes ?? 0) + (this.tracker?.prefixBytes ?? 0);
    return names + watched + followed + this.feedBytes + this.#lastingBytes + this.#blockedBytes;
  }

  /** The watched keys for INFO. Unlike `watched`, this allocates nothing for the connection. */
  get watchedNames(): readonly string[] {
    return (this.watchedInProxy ?? this.#watched)?.names ?? [];
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }
  set protocol(protocol: 2 | 3) {
    // Messages that are already buffered are encoded in the previous protocol.
    this.subscriber?.flush();
    this.#protocol = protocol;
    this.noteSubscriptions();
    // RESP2 has no push messages other than Pub/Sub.
    if (protocol === 2) {
      this.follow(undefined);
      this.pageFeed?.stop();
      this.replicaFeed?.keys.stop();
      this.followed?.leaveAll();
    }
    this.#writeFlags();
  }

  /** True for the pipeline order "key" in a ring. */
  get isOrderedByKey(): boolean {
    return this.#isOrderedByKey;
  }
  set isOrderedByKey(isByKey: boolean) {
    this.#isOrderedByKey = isByKey;
    this.#writeFlags();
  }

  /** The selected database. */
  get database(): number {
    return this.#database;
  }
  set database(index: number) {
    this.#database = index;
    this.#store.memory.words[(this.kernelConnection >>> 2) + CONNECTION_WORD.database] = index;
    if (this.#strict !== undefined) this.setHostOnly("strict", this.#strict.has(index));
    if (this.#fenced !== undefined) this.setHostOnly("fenced", this.#fenced.has(index));
    if (this.#user?.permissions?.isBound) this.#writeFlags();
  }

  /**
   * Returns the index in RingPort.sets of the replica set that received the client's writes since the
   * previous call, -1 if it is unknown or there are several, or undefined if there was no write.
   */
  takeWrittenSet(): number | undefined {
    const { bytes } = this.#store.memory;
    const number = bytes[this.kernelConnection + CONNECTION_AT.writtenSet]!;
    if (number === 0) return undefined;
    bytes[this.kernelConnection + CONNECTION_AT.writtenSet] = 0;
    return number === LAST_NUMBER ? -1 : number - 1;
  }

  /** Records a write for takeWrittenSet(). The kernel does so for the writes that it runs. */
  noteWrite(index: number): void {
    const { bytes } = this.#store.memory;
    const at = this.kernelConnection + CONNECTION_AT.writtenSet;
    const number = index === -1 ? LAST_NUMBER : Math.min(index + 1, LAST_NUMBER);
    bytes[at] = bytes[at] === 0 || bytes[at] === number ? number : LAST_NUMBER;
    this.readFromExecutor();
  }

  /**
   * Sends later DC_ONE reads of keys that this member does not hold to their executor. Another
   * replica may lag behind what the client has written or watched there.
   */
  readFromExecutor(): void {
    this.#store.memory.bytes[this.kernelConnection + CONNECTION_AT.gate]! |= GATE.executed;
  }

  /** True if the kernel has failed a command of this client for the lack of a quorum. */
  get isRefusedByKernel(): boolean {
    const gate = this.#store.memory.bytes[this.kernelConnection + CONNECTION_AT.gate]!;
    return (gate & GATE.refused) !== 0;
  }

  forgetKernelRefusal(): void {
    this.#store.memory.bytes[this.kernelConnection + CONNECTION_AT.gate]! &= ~GATE.refused;
  }

  /** Keeps commands on strict databases away from the node's kernel, which does not store them. */
  keepStrict(strict: StrictDatabases): void {
    this.#strict = strict;
    this.setHostOnly("strict", strict.has(this.#database));
  }

  /** Keeps commands on the databases that are being made strict away from the fast paths. */
  keepFenced(databases: ReadonlySet<number> | undefined): void {
    this.#fenced = databases;
    this.setHostOnly("fenced", databases?.has(this.#database) === true);
  }

  /** True if the selected database is strict and nothing else requires special handling. */
  get isPlainAndStrict(): boolean {
    return (this.#hostReasons & ~MET_IN_STRICT) === HOST_REASONS.strict && this.#authenticated;
  }

  maySelectInRun(database: number): boolean {
    if (this.#fenced?.has(database) || !this.#strict?.maySelect(this, database)) return false;
    // The rest of the run is checked with the rules of the database in which the run began.
    const rulesIn = this.#user?.fastRulesIn;
    return rulesIn?.(database) === rulesIn?.(this.#database);
  }

  selectInRun(database: number): void {
    this.#strict!.select(this, database);
  }

  get strictTracker(): Tracker | undefined {
    const { strict, tracking } = HOST_REASONS;
    if ((this.#hostReasons & ~MET_IN_STRICT) !== (strict | tracking) || !this.#authenticated)
      return undefined;
    // CLIENT CACHING applies to a single command.
    return this.tracker!.isChosen ? undefined : this.tracker;
  }

  /** True if the kernel may run the client's commands, although the host may have to observe them. */
  get mayUseKernel(): boolean {
    const observing = HOST_REASONS.events | HOST_REASONS.tracking;
    return (this.#hostReasons & ~observing) === 0 && this.#authenticated;
  }

  /** True if the commands after a PUBLISH may start before it, as far as this client's state goes. */
  get mayDeferMessages(): boolean {
    const { strict, ticket, tracking } = HOST_REASONS;
    const observed = (this.#hostReasons & strict) === 0 ? 0 : OBSERVED;
    if ((this.#hostReasons & ~(strict | ticket | tracking | observed)) !== 0) return false;
    if (!this.#authenticated) return false;
    return this.replies === "on" && !this.subscriber?.isActive && !this.tracker?.isChosen;
  }

  /** True if the client may run commands. Its permissions may still restrict which commands. */
  get authenticated(): boolean {
    return this.#authenticated;
  }

  /** The ticket that the client authenticated with, if any. */
  get ticket(): Ticket | undefined {
    return this.#ticket;
  }

  /** The client's user, if ACL rules define it. */
  get user(): User | undefined {
    return this.#user;
  }

  get userName(): string {
    return this.#user?.name ?? DEFAULT_USER;
  }

  /** Identifies the login. It changes when the client logs in as someone else. */
  get login(): Ticket | string {
    return this.#ticket ?? this.userName;
  }

  /** Undefined if the client may run every command. */
  get permissions(): Permissions | undefined {
    return this.#ticket?.grant ?? this.#user?.permissions;
  }

  get fastRules(): FastRules | undefined {
    return this.#fastRules;
  }

  /** The commands that the client cannot run, whoever it logs in as. */
  get disabled(): DisabledCommands | undefined {
    return this.#disabled;
  }

  disable(commands: DisabledCommands | undefined): void {
    this.#disabled = commands;
    this.#writeFlags();
  }

  get readableKeys(): ReadableKeys | undefined {
    return this.permissions?.keysIn(this.#database);
  }

  get isRestricted(): boolean {
    return this.permissions?.hasAllKeys === false;
  }

  get scriptPermissions(): string | undefined {
    const { permissions } = this;
    const own =
      permissions?.allowsAnyScript === false ? scriptPermissionsOf(permissions) : undefined;
    return this.#disabled?.scriptPermissions(permissions) ?? own;
  }

  /** Marks the client as authenticated. With undefined, the client may run every command. */
  admit(login: Ticket | User | undefined): void {
    const isTicket = login !== undefined && "grant" in login;
    this.#authenticated = true;
    this.#ticket = isTicket ? login : undefined;
    this.#user = isTicket ? undefined : login;
    const { permissions } = this;
    if (permissions !== undefined) {
      // The new login may grant access to different keys.
      this.follow(undefined);
      this.#dropForbidden(permissions);
    }
    this.noteSubscriptions();
    this.setHostOnly("ticket", isTicket && this.isRestricted);
  }

  /**
   * Applies changed rules of the client's user. Returns false if they forbid a subscription or a
   * command that is still in progress.
   */
  update(user: User | undefined): boolean {
    this.#user = user;
    this.#writeFlags();
    if (user?.permissions === undefined) return true;
    if (this.#dropForbidden(user.permissions)) return false;
    return (
      (this.#following === undefined || this.mayContinue("ringlet|changes", false)) &&
      (this.pageFeed === undefined || this.mayContinue("ringlet|sync", false)) &&
      this.mayContinue("blocking") &&
      this.mayContinue("monitor")
    );
  }

  /** Ends the subscriptions and collections that are not allowed. Returns true for a subscription. */
  #dropForbidden(permissions: Permissions): boolean {
    this.followed?.keepOnly((name) => permissions.meets({ kind: "read", name }, EVERY_DATABASE));
    return this.subscriber?.keepOnly(permissions) === true;
  }

  /** Remembers a command that outlasts its call, so that it can be checked against new rules. */
  remember(kind: LastingCommand, row: CommandRow, args: Arguments): void {
    if (kind === "blocking") this.#blockedBytes = lastingBytes(row, args);
    else this.#lastingBytes = Math.max(this.#lastingBytes, lastingBytes(row, args));
    this.#lasting ??= new Map();
    this.#lasting.set(kind, {
      row,
      args: new ListedArguments(args.copy()),
      database: this.#database,
    });
  }

  /** Remembers a blocking command until its reply is ready. */
  noteBlocked(row: CommandRow, args: Arguments, reply: Promise<unknown>): void {
    const forget = () => {
      this.#lasting!.delete("blocking");
      this.#blockedBytes = 0;
    };
    this.remember("blocking", row, args);
    reply.then(forget, forget);
  }

  /** True while the client is in a blocking command, such as BLPOP. */
  get isBlockedOnKeys(): boolean {
    return this.#lasting?.has("blocking") === true;
  }

  /** Like isBlockedOnKeys, but false for WAIT and WAITAOF, which cannot take an element. */
  get awaitsElement(): boolean {
    return this.#lasting?.get("blocking")?.row.keyspace !== undefined;
  }

  /** The arguments of the blocking command that the client is in, if any. */
  get blockedCommand(): readonly Uint8Array[] | undefined {
    const args = this.#lasting?.get("blocking")?.args;
    return args && Array.from({ length: args.length }, (_, index) => args.bytes(index));
  }

  /**
   * Returns false if the client's permissions forbid its last command of this kind. Returns
   * `otherwise` if there is no such command, which is also the case after hibernation.
   */
  mayContinue(kind: LastingCommand, otherwise = true): boolean {
    const command = this.#lasting?.get(kind);
    if (command === undefined) return otherwise;
    return this.permissions?.check(command.row, command.args, command.database) === undefined;
  }

  /** Marks the client as unauthenticated and ends its subscriptions. */
  dismiss(): void {
    this.tracker?.stop();
    this.follow(undefined);
    this.subscriber?.keepOnly(undefined);
    this.noteSubscriptions();
    this.#authenticated = false;
    this.#ticket = undefined;
    this.#user = undefined;
    this.setHostOnly("ticket", false);
  }

  /** Until the client logs in, limits the bytes of its requests instead of their arguments. */
  limitBeforeLogin(bytes: number): void {
    this.#bytesBeforeLogin = bytes;
    this.#writeFlags();
  }

  /** The limit of a request, if it is not that of the node. */
  get maxRequestBytes(): number | undefined {
    return this.#authenticated ? undefined : this.#bytesBeforeLogin;
  }

  /** True if the client gets MOVED for the keys that this member of a ring does not store. */
  get isRedirected(): boolean {
    return this.#isRedirected;
  }
  set isRedirected(isRedirected: boolean) {
    this.#isRedirected = isRedirected;
    this.#writeFlags();
  }

  /** CLIENT NO-TOUCH: lookups do not update the access time of keys. */
  get noTouch(): boolean {
    return this.#noTouch;
  }
  set noTouch(noTouch: boolean) {
    this.#noTouch = noTouch;
    this.#writeFlags();
  }

  /**
   * True if the client is subscribed in RESP2. Such a client may run only a few commands, because
   * replies could not be distinguished from messages.
   */
  get isSubscribed(): boolean {
    return this.#protocol === 2 && this.subscriber?.isActive === true;
  }

  /** Updates the kernel flags. Call this whenever the client's subscriptions change. */
  noteSubscriptions(): void {
    if (this.subscriber !== undefined) this.setHostOnly("listens", this.isSubscribed);
  }

  /** Records that CLIENT TRACKING was turned on or off. */
  track(tracker: Tracker | undefined): void {
    this.tracker = tracker;
    this.setHostOnly("tracking", tracker !== undefined);
  }

  /** The change stream that the client follows, if any. */
  get following(): Following | undefined {
    return this.#following;
  }

  /** Stops the current change stream and replaces it with `following`. */
  follow(following: Following | undefined): void {
    this.#following?.stop();
    this.#following = following;
  }

  /**
   * The read and write consistency levels. Undefined on a standalone node until the client sets
   * them.
   */
  get levels(): SessionLevels | undefined {
    return this.#levels;
  }
  /** Records the levels on a standalone node, where every level is trivially satisfied. */
  set levels(levels: SessionLevels) {
    this.#levels = levels;
  }

  /** Sets the levels of a ring client, both here and in the kernel. */
  setLevels(levels: SessionLevels): void {
    this.#levels = levels;
    this.#store.kernel.connectionLevels(
      this.kernelConnection,
      LEVELS.indexOf(levels.read),
      LEVELS.indexOf(levels.write),
    );
    this.#writeFlags();
  }

  /**
   * Sets whether the executors of a ring generate the keyspace notifications for the runs that the
   * kernel forwards. A client at the quorum levels then does not need the host for them.
   */
  setExecutorsNotify(notify: boolean): void {
    this.#executorsNotify = notify;
    this.#writeFlags();
  }

  /** Ends the transaction, whether or not it ran, and unwatches all keys. */
  endTransaction(): void {
    this.transaction = undefined;
    this.#watched?.clear();
    this.setHostOnly("transaction", false);
  }

  /** Sets or clears one reason for the kernel to hand all of this client's commands to the host. */
  setHostOnly(reason: HostReason, holds: boolean): void {
    const bit = HOST_REASONS[reason];
    this.#hostReasons = holds ? this.#hostReasons | bit : this.#hostReasons & ~bit;
    if ((this.#hostReasons & OBSERVED) === 0) this.observer = undefined;
    else this.observer ??= this.#strict?.newObserver(this);
    this.#writeFlags();
  }

  #writeFlags(): void {
    let flags = 0;
    const usesRuns = isLocalQuorum(this.#levels?.read) && isLocalQuorum(this.#levels?.write);
    const waived = this.#executorsNotify && usesRuns ? HOST_REASONS.events : 0;
    const reasons = this.#hostReasons & ~waived;
    if (reasons !== 0 || !this.#authenticated) flags |= CONNECTION.host;
    const onlyTracks =
      reasons === HOST_REASONS.tracking && this.tracker?.options.mode === "default";
    if (onlyTracks && usesRuns && this.#authenticated) flags |= CONNECTION.tracked;
    const own = this.#user?.fastRulesIn?.(this.#database);
    this.#fastRules = this.#disabled?.fastRules(own) ?? own;
    if (this.#fastRules !== undefined) flags |= CONNECTION.restricted;
    if (this.#protocol === 3) flags |= CONNECTION.resp3;
    if (this.#noTouch) flags |= CONNECTION.noTouch;
    if (this.#isRedirected) flags |= CONNECTION.redirected;
    if (this.#isOrderedByKey) flags |= CONNECTION.orderedByKey;
    if (!this.#authenticated && this.#bytesBeforeLogin === undefined)
      flags |= CONNECTION.unauthenticated;
    this.#store.memory.words[this.kernelConnection >>> 2] = flags;
  }
}

/** The highest number that fits in CONNECTION_AT.writtenSet. */
const LAST_NUMBER = 255;

const isLocalQuorum = (level: ConsistencyLevel | undefined): boolean =>
  level === "DC_QUORUM" || level === "DC_SAFE_QUORUM";

export interface SessionLevels {
  readonly read: ConsistencyLevel;
  readonly write: ConsistencyLevel;
}

/**
 * A reason why the kernel must hand all of a connection's commands to the host:
 * - transaction: a transaction is open.
 * - replies: replies are turned off, and the connection does not discard them itself.
 * - paused: clients are paused.
 * - queued: a queued command is running, and the host must capture its reply.
 * - state: the serving state does not allow all commands.
 * - tracking: the client uses client-side caching.
 * - disk: the disk does not accept writes.
 * - ticket: the client's ticket does not cover all keys and databases.
 * - slots: this member has lost hash slots, and is finding out whether the client routes by slot.
 * - users: this member may have outdated ACL users.
 * - sentinel: the client is on the Sentinel port, which has no commands on keys.
 * - listens: the client is subscribed in RESP2.
 * - strict: the selected database is strict.
 * - fenced: the selected database is being made strict.
 * - draining: a database is being made strict, and that waits for this client's commands.
 * - busy: a script has been running for too long.
 * - events: keyspace notifications are enabled, and may have a subscriber.
 * - monitors: a client is running MONITOR.
 * - monitoring: this client is running MONITOR, so its output has lines that are not replies.
 * - logged: a command log has the threshold 0, and takes every command.
 */
export type HostReason =
  | "transaction"
  | "replies"
  | "paused"
  | "queued"
  | "state"
  | "tracking"
  | "disk"
  | "container"
  | "ticket"
  | "slots"
  | "users"
  | "sentinel"
  | "listens"
  | "strict"
  | "fenced"
  | "draining"
  | "busy"
  | "events"
  | "monitors"
  | "monitoring"
  | "logged";

const HOST_REASONS: Readonly<Record<HostReason, number>> = {
  transaction: 1,
  replies: 2,
  paused: 4,
  queued: 8,
  state: 16,
  tracking: 8192,
  disk: 32,
  container: 1 << 23,
  ticket: 64,
  slots: 1 << 24,
  users: 16384,
  sentinel: 1 << 27,
  listens: 128,
  strict: 256,
  fenced: 1 << 20,
  draining: 1 << 21,
  busy: 512,
  events: 1024,
  monitors: 2048,
  monitoring: 1 << 22,
  logged: 4096,
};

const OBSERVED = HOST_REASONS.monitors | HOST_REASONS.logged;
/**
 * The reasons that the fast path of strict databases meets by itself. Their state machine produces
 * the keyspace notifications, the client's `observer` sees every command, and the container's limit
 * is checked before the log.
 */
const MET_IN_STRICT = HOST_REASONS.events | HOST_REASONS.container | OBSERVED;
