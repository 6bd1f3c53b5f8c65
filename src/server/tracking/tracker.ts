// The tracking state of one client: its options, and the keys that its commands read. The kernel
// shows each command of such a client to the host before it runs.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { KeyTracker } from "../../engine/client.ts";
import { type CommandRow, fitsArity } from "../../engine/command-table.ts";
import type { LaterReply, LateWrite } from "../../engine/kernel-driver.ts";
import type { Keyspace, Keyspaces } from "../../engine/keyspace.ts";
import type { Transaction } from "../../engine/transaction.ts";
import { VISIBLE_TO, type Visibility } from "../../ring/changes/visibility.ts";
import { type Arguments, ListedArguments } from "../../store/arguments.ts";
import type { ScriptReads } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { Invalidations, type InvalidationsHost } from "./invalidations.ts";
import type { Levels, TrackedClient } from "./tracked-client.ts";
import type { Tracking } from "./tracking.ts";

export interface TrackerHost extends InvalidationsHost {
  readonly tracking: Tracking;
  readonly store: Pick<EmbeddedStore, "makeRoom">;
  readonly pause: { readonly mode: string | undefined };
  readonly table: { get(fullName: string): CommandRow | undefined };
  readonly keyspaces: Pick<Keyspaces, "of">;
  readonly ring: (Keyspace & { readonly defaultLevels: Levels }) | undefined;
  readonly strict: Keyspace | undefined;
}

export interface TrackingOptions {
  /** Which keys are tracked: all that were read, those chosen by CLIENT CACHING, or prefixes. */
  readonly mode: "default" | "optin" | "optout" | "bcast";
  readonly noLoop: boolean;
}

export class Tracker implements ScriptReads, KeyTracker {
  options: TrackingOptions;
  /** True if CLIENT CACHING applies to the next command or transaction. */
  isChosen = false;
  readonly keys = new Set<string>();
  readonly prefixes = new Set<string>();
  prefixBytes = 0;
  readonly pending: Invalidations;
  readonly #host: TrackerHost;
  readonly #client: TrackedClient;
  readonly #leave: () => void;
  /** The keys that the running command may write in a ring. Undefined if it is no such write. */
  #written: string[] | undefined;
  /** The number of commands whose replies are outstanding. */
  #unanswered = 0;
  /** The keys that those commands may write in a ring. */
  readonly #writing = new Set<string>();
  /** True if the client may have cached one of those keys. */
  #writesCachedKey = false;
  /** True if the next command has just waited in untilReady(). */
  #hasWaited = false;
  #usesOneReplica: boolean;
  /** True while the running command is CLIENT CACHING. */
  #isChoosing = false;
  /** The index of the last command of the running transaction that may write, or -1. */
  #lastWrite = -1;

  /** Throws OutOfMemory. */
  constructor(host: TrackerHost, client: TrackedClient, options: TrackingOptions) {
    this.#host = host;
    this.#client = client;
    this.options = options;
    this.pending = new Invalidations(host, client);
    this.#usesOneReplica = hasOne(host.ring?.defaultLevels);
    host.tracking.add(this);
    this.#leave = client.addPusher({ drained: () => {}, closed: () => this.stop() });
  }

  /**
   * Scripts and transactions read at the write level, and a BCAST client may read through other
   * connections. The result never decreases, because a broadcast may be waiting for it.
   */
  get needed(): Visibility {
    this.#usesOneReplica ||= hasOne(this.#client.session.levels);
    return this.#usesOneReplica ? VISIBLE_TO.allReads : VISIBLE_TO.quorumReads;
  }

  /** Replies to the first CLIENT TRACKING ON in a ring, when the other members report changes. */
  async start(): LaterReply {
    const { tracking } = this.#host;
    this.pending.isHeld = true;
    await tracking.started;
    await tracking.reports?.untilVisible((key) => this.#hasPrefixOf(key), this.needed);
    return (reply) => {
      // The client has cached nothing yet.
      this.pending.clear();
      reply.ok();
    };
  }

  stop(): void {
    this.#host.tracking.remove(this);
    this.pending.clear();
    this.pending.remoteTarget = undefined;
    this.#leave();
    this.#client.session.track(undefined);
  }

  /** Runs CLIENT CACHING. */
  choose(): void {
    this.isChosen = true;
    this.#isChoosing = true;
  }

  /**
   * Returns a promise if a command should wait for the replicas of a ring to report a change. A read
   * then returns a value that those reports do not invalidate, and a broadcast precedes the reply.
   */
  untilReady(rowOf: () => CommandRow | undefined, args: Arguments): Promise<void> | undefined {
    const { tracking, runtime } = this.#host;
    const { reports } = tracking;
    if (reports === undefined) return undefined;
    tracking.catchUp();
    if (this.#hasWaited) {
      // The rest of a pipeline does not wait either, or busy keys would delay each of its commands.
      runtime.endOfTurn(() => {
        this.#hasWaited = false;
      });
      return undefined;
    }
    if (!reports.isSpreading) return undefined;
    const keys =
      this.options.mode === "bcast"
        ? (key: string) => this.#hasPrefixOf(key)
        : this.#keysToRead(rowOf(), args);
    return reports.untilVisible(keys, this.needed)?.then(() => {
      this.#hasWaited = true;
    });
  }

  /**
   * Returns true if a command may start before the earlier commands of its pipeline are answered.
   * The invalidation of a client's own write must directly follow that reply, so such a write ends
   * the pipeline. A read after a write of its key waits, or that write would invalidate the read.
   */
  mayOverlap(row: CommandRow, args: Arguments): boolean {
    if (this.#writing.size === 0) return true;
    if (this.#writesCachedKey) return false;
    return !this.#keysToRead(row, args).some((key) => this.#writing.has(key));
  }

  /**
   * Tracks the keys of a command that has been admitted. This precedes the read, so that no change
   * can fall between the two. The commands of a transaction are tracked at EXEC.
   */
  before(row: CommandRow, args: Arguments, reply: RespWriter): void {
    const { transaction, replies } = this.#client.session;
    const { store, pause, tracking } = this.#host;
    // Evict before a read, so that the client does not cache a key that is about to be evicted.
    if (this.#isStandalone && row.reads && pause.mode === undefined) store.makeRoom(0);
    tracking.catchUp();
    // Earlier invalidations precede the reply, so that they do not discard the value in it.
    const isNext = this.#isStandalone || (!this.#isInShards && this.#unanswered === 0);
    if (isNext && replies === "on" && !this.pending.isHeld) this.pending.release(reply);
    if (transaction === undefined) this.#track(row, args);
    else if (row.fullName === "exec") this.#beforeExec(transaction);
  }

  /** A cluster member tracks all queued commands now. A standalone node uses beforeQueued(). */
  #beforeExec(transaction: Transaction): void {
    const { names } = transaction;
    if (this.#isStandalone) {
      this.#lastWrite = names.findLastIndex((name) => this.#host.table.get(name)!.write);
      return;
    }
    this.pending.isHeld = true;
    for (const index of names.keys()) this.#trackQueued(transaction, index);
  }

  /**
   * On a standalone node, tracks a command of a transaction just before it runs. A key that is read
   * after the last write is then not invalidated by that transaction. The changes are not processed
   * earlier, because their other readers must receive those of a transaction together.
   */
  beforeQueued(transaction: Transaction, index: number): void {
    if (!this.#isStandalone) return;
    if (index === this.#lastWrite + 1) this.#host.tracking.catchUp(this);
    this.#trackQueued(transaction, index);
  }

  beforeReads(keys: readonly string[]): (replies: RespWriter) => void {
    const { tracking } = this.#host;
    const { pending } = this;
    tracking.catchUp();
    if (this.#tracksReads) for (const key of keys) tracking.addKey(this, key);
    pending.heldBy++;
    return (replies) => {
      tracking.catchUp();
      pending.heldBy--;
      pending.release(replies);
    };
  }

  afterWrites(replies: RespWriter): void {
    this.#host.tracking.catchUp();
    this.pending.release(replies);
  }

  beforeScriptRead(fullName: string, args: Arguments): void {
    this.#track(this.#host.table.get(fullName)!, args);
  }

  /**
   * Sends the invalidations after a command's reply. Returns the replacement for `later`. In a
   * cluster, further commands may start before that reply.
   */
  after(later: LaterReply | undefined, reply: RespWriter): LaterReply | undefined {
    const { tracking, pause } = this.#host;
    const { pending } = this;
    const written = this.#written;
    this.#written = undefined;
    if (later === undefined) {
      tracking.catchUp(this);
      this.#endChoice();
      pending.release(reply);
      return undefined;
    }
    // A standalone node tracks keys while the command runs, and a paused command has not started.
    const usesChoice = this.#isStandalone || pause.mode !== undefined;
    if (!usesChoice) this.#endChoice();
    const holds = pending.isHeld;
    pending.isHeld = false;
    if (holds) pending.heldBy++;
    if (written !== undefined) {
      pending.writes.add(written);
      for (const key of written) this.#writing.add(key);
      this.#writesCachedKey ||= written.some((key) => this.mayHaveCached(key));
    }
    this.#unanswered++;
    const finish = (to: RespWriter | undefined) => {
      tracking.catchUp();
      if (usesChoice) this.#endChoice();
      if (holds) pending.heldBy--;
      if (written !== undefined) pending.writes.delete(written);
      if (--this.#unanswered === 0) {
        this.#writing.clear();
        this.#writesCachedKey = false;
      }
      pending.release(to);
    };
    const answered = (write: LateWrite): LateWrite => {
      const finishing = (to: RespWriter) => {
        write(to);
        finish(write.rest === undefined ? to : undefined);
      };
      return Object.assign(finishing, write);
    };
    return later.then(
      (write) =>
        (written && this.#untilInvalidated(written)?.then(() => answered(write))) ??
        answered(write),
      (error: unknown) => {
        finish(undefined);
        throw error;
      },
    );
  }

  /**
   * A ring may acknowledge a write before a replica has reported the change to this member. Returns
   * a promise if the invalidations that must accompany the reply may not be queued yet.
   */
  #untilInvalidated(written: readonly string[]): Promise<void> | undefined {
    const { tracking } = this.#host;
    const { reports } = tracking;
    const isBroadcast = this.options.mode === "bcast";
    tracking.catchUp();
    const keys = written.filter((key) => this.mayHaveCached(key));
    if (this.#isInShards) for (const key of keys) tracking.invalidateFor(this, key);
    if (reports === undefined || this.#isInShards) return undefined;
    const broadcast = () => (isBroadcast ? reports.untilVisible(keys, this.needed) : undefined);
    if (keys.length === 0) return broadcast()?.then(() => {});
    return reports.untilReported(keys.map(fromLatin1), this.needed).then(async (isReported) => {
      if (isReported && (await broadcast()) !== false) return;
      for (const key of keys) tracking.invalidateFor(this, key);
    });
  }

  /** In a cluster, scripts and transactions may run at another member, or after a delay. */
  get #isStandalone(): boolean {
    return this.#host.ring === undefined && this.#host.strict === undefined;
  }

  get #tracksReads(): boolean {
    const { mode } = this.options;
    return mode !== "bcast" && this.isChosen === (mode === "optin");
  }

  get #isInRing(): boolean {
    return this.#host.keyspaces.of(this.#client.session.database) === this.#host.ring;
  }

  get #isInShards(): boolean {
    return this.#host.keyspaces.of(this.#client.session.database).fetchChanges !== undefined;
  }

  maySee(key: string | undefined, database: number): boolean {
    const { permissions } = this.#client.session;
    if (!permissions?.isBound) return true;
    if (key === undefined) return permissions.selectorsIn(database).length !== 0;
    return permissions.meets({ kind: "read", name: key }, database);
  }

  mayHaveCached(key: string): boolean {
    return this.keys.has(key) || this.#hasPrefixOf(key);
  }

  #hasPrefixOf(key: string): boolean {
    for (const prefix of this.prefixes) if (key.startsWith(prefix)) return true;
    return false;
  }

  /** Ends the effect of CLIENT CACHING after the next command or transaction. */
  #endChoice(): void {
    if (this.#client.session.transaction === undefined && !this.#isChoosing) this.isChosen = false;
    this.#isChoosing = false;
  }

  /** Returns the keys that a command is about to read, which has not been checked yet. */
  #keysToRead(row: CommandRow | undefined, args: Arguments): string[] {
    const { transaction } = this.#client.session;
    const keysOf = ({ facts }: CommandRow, words: readonly Uint8Array[]) =>
      facts.flags.includes("readonly") || facts.group === "scripting"
        ? keyIndexes(facts, words).map((index) => latin1(words[index]!))
        : [];
    if (row === undefined || !fitsArity(row.facts, args.length)) return [];
    if (transaction === undefined) return keysOf(row, args.views());
    if (row.fullName !== "exec") return [];
    const { names, commands } = transaction;
    return names.flatMap((name, index) => keysOf(this.#host.table.get(name)!, commands[index]!));
  }

  #trackQueued({ names, commands }: Transaction, index: number): void {
    const name = names[index]!;
    if (name === "client|caching" && this.options.mode === "optin") this.isChosen = true;
    this.#track(this.#host.table.get(name)!, new ListedArguments(commands[index]!));
  }

  #track({ facts, write, reads: isReadOnly }: CommandRow, args: Arguments | ListedArguments): void {
    const { tracking } = this.#host;
    const isScript = facts.group === "scripting";
    // A standalone node reports the reads of a script. Otherwise the declared keys stand for them.
    const readsKeys = isScript ? !this.#isStandalone : isReadOnly;
    const isTracked = readsKeys && this.#tracksReads;
    // Other members report the changes of such a write, possibly after its reply.
    const isRemoteWrite =
      (write || (isScript && !isReadOnly)) && (this.#isInRing || this.#isInShards);
    if (isRemoteWrite) this.#written ??= [];
    if ((isReadOnly || isScript) && !facts.flags.includes("blocking")) this.pending.isHeld = true;
    if (!isTracked && !isRemoteWrite) return;
    const indexes = keyIndexes(facts, args);
    for (const index of indexes) {
      const key = args.text(index);
      if (isTracked) tracking.addKey(this, key);
      if (isRemoteWrite) this.#written!.push(key);
    }
  }
}

const hasOne = (levels: Levels | undefined): boolean =>
  levels?.read === "DC_ONE" || levels?.write === "DC_ONE";
