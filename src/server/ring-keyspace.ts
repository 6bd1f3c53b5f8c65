// The keyspace of a ring member: routes commands on keys to their replicas.

import { type BufferPool, MIN_POOLED_BYTES } from "../base/buffer-pool.ts";
import { RingletError } from "../base/errors.ts";
import { fromLatin1 } from "../base/latin1.ts";
import { RING_FORMAT } from "../base/ring-format.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { isSameSet } from "../cluster/command-keys.ts";
import type { MemberCapabilities } from "../cluster/peers/member-capabilities.ts";
import type { RingLinks } from "../cluster/peers/ring-links.ts";
import type { Member, ReplicaSet } from "../cluster/placement/topology.ts";
import {
  VotedRecord,
  type VotedRecordParts,
  type VotingRing,
} from "../cluster/replicated-metadata/voted-record.ts";
import type { HintsView } from "../cluster/report/hints-view.ts";
import type { TombstoneReport } from "../cluster/report/view.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { replyProtocolOf } from "../engine/client.ts";
import { type CommandRow, fitsArity } from "../engine/command-table.ts";
import { isError, isNull } from "../engine/encoded-replies.ts";
import type { ForwardedRun, LaterReply, Pipeline } from "../engine/kernel-driver.ts";
import { lateBytes } from "../engine/kernel-driver.ts";
import { markRefusal } from "../engine/refusals.ts";
import { runCommand } from "../engine/run-command.ts";
import type {
  EndedTransaction,
  KeyOwner,
  QueuedCommand,
  RunQueued,
  SplitTransaction,
  Transaction,
  WatchedKey,
} from "../engine/transaction.ts";
import type { LinkHub } from "../link/hub.ts";
import type { AntiEntropy } from "../ring/anti-entropy/anti-entropy.ts";
import { runBlocking } from "../ring/blocking/blocked-client.ts";
import { type BlockingCommand, readBlocking } from "../ring/blocking/blocking-command.ts";
import { ServedKeys } from "../ring/blocking/served-keys.ts";
import { Waiters } from "../ring/blocking/waiters.ts";
import { defineRunCommands } from "../ring/commands/batches/run-commands.ts";
import { runKernelOf } from "../ring/commands/batches/run-kernel.ts";
import { SEVERAL_GROUPS } from "../ring/commands/batches/split-run.ts";
import { keysOfRun } from "../ring/commands/claims/key-lists.ts";
import type { ClientCommand, ClientOptions } from "../ring/commands/client-command.ts";
import { maxChangeBytes } from "../ring/commands/record-size.ts";
import type { ReplicaTransaction, TransactionReplies } from "../ring/commands/requests/own-copy.ts";
import { crossOwnerTransaction, ringErrorText } from "../ring/commands/ring-error.ts";
import { cacheSource, cacheSourcesOfRun } from "../ring/commands/script-sources.ts";
import { FIRST_KEY_OF_SCRIPT, ScriptWords } from "../ring/commands/script-words.ts";
import type { PeerCommandHandler } from "../ring/dynomite/dnode-peers.ts";
import { CrossTagCommands } from "../ring/growth/cross-tag-commands.ts";
import { GrowthSurvey } from "../ring/growth/growth-survey.ts";
import type { Retry } from "../ring/quorum/host-quorums.ts";
import type { ReplyGates } from "../ring/quorum/reply-gate.ts";
import { waitMs } from "../ring/quorum/speculative-retry.ts";
import { RingCommands } from "../ring/ring-commands.ts";
import type { RingCommandsParts } from "../ring/ring-commands-parts.ts";
import type { RingSearch } from "../ring/search/ring-search.ts";
import type { RetryHandler } from "../ring/turns.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, runsScripts } from "../store/command.ts";
import { keyIndexes } from "../store/key-indexes.ts";
import { replyTooLong } from "../store/reply.ts";
import { DECLINED, unlessLongWrite } from "../store/slices/long-removal.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ClientState, SessionLevels } from "./client-state.ts";
import { KeyOwners, type KeyOwnersHost, type PlacedRing } from "./clustering/key-owners.ts";
import type { Shares } from "./clustering/shares.ts";
import { SlotRedirects, type SlotRedirectsParts } from "./clustering/slot-redirects.ts";
import { defaultLevels } from "./default-levels.ts";
import type { LocalKeyspaceParts } from "./local-keyspace.ts";
import { LocalKeyspace } from "./local-keyspace.ts";
import { type ManagedMembers, manageMembers } from "./managing-members.ts";
import { UNSUPPORTED_IN_RING, wantedEvents, wantsCommands } from "./messages/event-classes.ts";
import { isHidden } from "./own-connections.ts";
import { RingPipeline } from "./ring-pipeline.ts";
import { SharedSettings, type SharedSettingsParts } from "./shared-settings.ts";
import { runTracked, type TrackedRun } from "./tracking/tracked-run.ts";
import { type HoldersRing, WriteHolders } from "./write-holders.ts";

/** The parts of the ring that client commands use. */
export interface ClientsRing extends VotingRing, HoldersRing, Pick<RingLinks, "tell"> {
  readonly missedWrites: HoldersRing["missedWrites"] & { readonly isOutOfMemory: boolean };
  /** See Ring.bindsDatabases. */
  readonly bindsDatabases?: "yes" | "no" | "unknown";
  /** The capabilities negotiated with each member. */
  readonly capabilities: Pick<MemberCapabilities, "with">;
  /** Writes stored for unavailable members (hinted handoff). */
  readonly hints: HintsView;
  onRetry: RetryHandler | undefined;
  onPeerCommand: PeerCommandHandler | undefined;
  readonly replies: Pick<ReplyGates, "isGated" | "settled">;
  /** Compares and repairs replicas. A string gives the reason why repair is unavailable. */
  readonly antiEntropy?: Pick<AntiEntropy, "repair"> | string;
  /** The tombstones of removed elements. */
  readonly tombstones?: TombstoneReport;
  /** Manages membership changes. */
  readonly keeper?: ManagedMembers;
  /** The links to the other members. */
  readonly hub?: Pick<LinkHub, "counters" | "sessions">;
}

/** The client state that affects commands on keys. */
export type SessionOptions = Pick<ClientState, "database" | "protocol" | "noTouch" | "levels"> &
  Partial<
    Pick<ClientState, "scriptPermissions" | "watchedInProxy" | "queuedInProxyBytes" | "needsResp2">
  >;

/** The parts that the dispatcher provides for the keyspace of the node's own table. */
export interface KeyspaceParts extends LocalKeyspaceParts {
  readonly settings: Settings;
  readonly state: LocalKeyspaceParts["state"] & SharedSettingsParts["state"];
  readonly strict: () => StrictKeyspace | undefined;
  /** Available after the keyspace has been created. */
  readonly shares: () => Pick<Shares, "keysOf">;
  readonly codeOf: RingCommandsParts["codeOf"];
  /** Returns undefined for an unknown command. */
  readonly rowOf: (args: Arguments) => CommandRow | undefined;
  readonly countScriptFailure: RingCommandsParts["countScriptFailure"];
  /** Returns true during CLIENT PAUSE. */
  readonly isPaused: () => boolean;
  /** Parses a request that the kernel started. The command name is in lower case. */
  readonly parse: (request: Uint8Array) => {
    readonly name: string;
    readonly args: readonly Uint8Array[];
  };
}

export interface RingKeyspaceParts extends KeyspaceParts {
  readonly ring: ClientsRing;
  /** The backend that stores the keys in proxy mode (see RingCommandsParts). */
  readonly server: RingCommandsParts["server"];
  readonly items: RingCommandsParts["items"];
  /** Undefined in proxy mode. */
  readonly search?: RingSearch | undefined;
}

export class RingKeyspace extends LocalKeyspace {
  readonly ring: ClientsRing;
  readonly commands: RingCommands;
  /** Counts the replicas that have a client's writes, for WAIT and WAITAOF. */
  readonly holders: WriteHolders;
  /** The clients of this member that are in a blocking command. */
  readonly waiters: Waiters;
  readonly search: RingSearch | undefined;
  /** Undefined in proxy mode, where the backends have their own settings. */
  readonly sharedSettings: SharedSettings | undefined;
  /** Both are undefined in proxy mode. */
  readonly crossTag: CrossTagCommands | undefined;
  readonly newSlotRedirects = (parts: SlotRedirectsParts) => new SlotRedirects(parts);
  readonly newKeyOwners = (host: KeyOwnersHost, ring: PlacedRing) => new KeyOwners(host, ring);
  readonly growth: GrowthSurvey | undefined;
  readonly #hasBackend: boolean;
  readonly #served: ServedKeys;
  readonly #scriptWords = new ScriptWords();
  readonly #parts: RingKeyspaceParts;

  constructor(parts: RingKeyspaceParts) {
    super(parts);
    const { ring, settings } = parts;
    const hasBackend = parts.server !== undefined || parts.items !== undefined;
    this.search = parts.search;
    this.#hasBackend = hasBackend;
    const events = wantedEvents(settings.get("keyspaceEvents"));
    if (hasBackend && parts.strict() === undefined && wantsCommands(events)) {
      throw new SettingError("notifyKeyspaceEvents", UNSUPPORTED_IN_RING);
    }
    this.ring = ring;
    this.#parts = parts;
    this.sharedSettings = hasBackend ? undefined : new SharedSettings(parts);
    this.crossTag = hasBackend ? undefined : new CrossTagCommands(parts);
    this.growth = this.crossTag && new GrowthSurvey(parts, this.crossTag);
    if (ring.keeper !== undefined) ring.keeper.memberRequests.growth = this.growth;
    this.holders = new WriteHolders({
      ...parts,
      executors: () => this.commands.recentExecutors,
    });
    this.commands = new RingCommands({
      port: ring,
      store: parts.store,
      runtime: parts.runtime,
      log: parts.log,
      slicer: parts.slicer,
      codeOf: parts.codeOf,
      countScriptFailure: parts.countScriptFailure,
      requestTimeoutMs: () => settings.get("requestTimeoutMs"),
      waitMs: () => waitMs(settings),
      rememberedWrites: () => settings.get("rememberedWrites"),
      maxFrameBytes: () => settings.get("maxFrameBytes"),
      maxChangeBytes: () => maxChangeBytes(settings),
      server: parts.server,
      items: parts.items,
    });
    const { store, runtime } = parts;
    if (!hasBackend) parts.statistics.kernelNames = defineRunCommands(store);
    this.waiters = new Waiters({ ring, store, runtime, executorOf: (key) => this.executorOf(key) });
    this.#served = new ServedKeys(store);
    ring.keeper?.onChange(() => this.waiters.rearrange());
    ring.slowMembers?.onChange(() => this.waiters.rearrange());
    ring.onRetry = (retry) => this.#runAgain(retry);
    ring.onPeerCommand = (args, isForwarded) => this.commands.runForPeer(args, isForwarded);
    parts.clients.onAdd(({ session, role }) => {
      session.setLevels(this.defaultLevels);
      // Imports and saves need no order across keys, which costs a round trip for most commands.
      const copiesKeys = isHidden(role) && settings.get("members") !== "";
      session.isOrderedByKey = copiesKeys || settings.get("pipelineOrder") === "key";
      session.setExecutorsNotify(this.#executorsNotify);
    });
  }

  override notifyWith(watch: Parameters<LocalKeyspace["notifyWith"]>[0]): void {
    super.notifyWith(watch);
    const notify = this.#executorsNotify;
    runKernelOf(this.store).observeWrites(notify);
    for (const { session } of this.#parts.clients) session.setExecutorsNotify(notify);
  }

  /** True if the executors of runs can generate all of the enabled keyspace notifications. */
  get #executorsNotify(): boolean {
    const { watch, ringFormat } = this.store;
    return watch?.reportsMisses === false && ringFormat >= RING_FORMAT.datacenters;
  }

  /** The consistency levels of new connections. */
  get defaultLevels(): SessionLevels {
    return defaultLevels(this.#parts.settings);
  }

  /** Returns the replica that runs the commands on a key, or undefined if none is connected. */
  executorOf(key: Uint8Array): Member | undefined {
    return this.commands.executorOf(this.ring.replicasOf(key));
  }

  /** Creates the record that holds the cluster's ACL users. Returns undefined in proxy mode. */
  votedRecord<T>(owner: Pick<VotedRecordParts<T>, "save" | "changed" | "veto">) {
    if (this.#hasBackend) return undefined;
    const { ring, runtime, settings } = this.#parts;
    const timeoutMs = () => settings.get("requestTimeoutMs");
    return new VotedRecord({ ...owner, ring, runtime, timeoutMs });
  }

  /** Runs RINGLET MEMBER. */
  manageMembers(call: Parameters<typeof manageMembers>[0]): LaterReply | undefined {
    return manageMembers(call, this.ring.keeper);
  }

  /** The memory for a command on keys is checked by the member that runs the command. */
  override admit(client: ClientState, row: CommandRow, args: Arguments): void {
    const isChecked = runsScripts(row.facts) && client.scriptPermissions !== undefined;
    if (
      isChecked &&
      this.store.replicated &&
      !this.store.tryRingFormat(RING_FORMAT.jsonAndSearch)
    ) {
      throw new CommandError(
        "NOPERM until all members are upgraded, scripts in a ring need permission for all keys and commands; nothing was run",
      );
    }
    this.requireDisk(client, row);
    this.requireContainerMemory(client, row, args);
    const { transaction, watched } = client;
    if (row.denyOom && row.keyspace === undefined) super.admit(client, row, args);
    if (transaction === undefined || row.facts.isRunInMulti) return;
    try {
      const command = { name: row.fullName, args: args.copy() };
      this.crossTag?.checkQueued(transaction, watched, row.keyspace, command.args);
      let before = transaction.owner ?? watched.owner;
      if (this.#isOutdated(before)) before = this.#routeAgain(watched.remote, transaction);
      transaction.owner = this.#ownerWith(before, command, watched.size === 0);
    } catch (error) {
      if (error instanceof RingletError) throw new CommandError(ringErrorText(error));
      throw error;
    }
  }

  /** Returns the owner of a transaction after a command has been queued. Throws like join(). */
  #ownerWith(
    before: KeyOwner | undefined,
    command: Pick<ClientCommand, "name" | "args">,
    canSplit: boolean,
  ): KeyOwner | undefined {
    const set = this.commands.join(undefined, command);
    if (before === undefined || set === undefined) return before ?? set;
    if (before === SEVERAL_OWNERS || isSameSet(before as ReplicaSet, set)) return before;
    if (canSplit && this.#parts.settings.get("splitTransactions")) return SEVERAL_OWNERS;
    throw crossOwnerTransaction(this.ring.topology.hashTag !== undefined, canSplit);
  }

  /** Returns true if a membership change has replaced the replica set of a transaction. */
  #isOutdated(owner: KeyOwner | undefined): boolean {
    if (owner === undefined || owner === SEVERAL_OWNERS) return false;
    return !this.ring.sets.includes(owner as ReplicaSet);
  }

  /** Returns the current owner of the watched keys and the queued commands. Throws like join(). */
  #routeAgain(watched: readonly WatchedKey[], queue?: Transaction): KeyOwner | undefined {
    const keys = watched.map(({ key }) => key);
    let owner: KeyOwner | undefined = this.commands.joinKeys(undefined, keys);
    for (const [index, args] of queue?.commands.entries() ?? []) {
      owner = this.#ownerWith(owner, { name: queue!.names[index]!, args }, keys.length === 0);
    }
    return owner;
  }

  override run(
    client: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
    inTransaction: boolean,
  ): LaterReply | undefined {
    if (!inTransaction && this.#answersOverAll(client, row, args, reply)) return undefined;
    const soleKeys = inTransaction ? undefined : this.#soleKeysOf(client, row, args);
    const blocking = inTransaction || this.#hasBackend ? undefined : readBlocking(row, args);
    if (soleKeys !== undefined) {
      if (soleKeys.length > 1) this.crossTag!.checkCommand(row.keyspace!, args.views());
      if (blocking === undefined) {
        const later = this.#runAsSole(client, row, args, reply, soleKeys);
        if (later !== DECLINED) return later;
      } else if (this.#popsAsSole(client, row, args, reply, soleKeys)) return undefined;
    }
    const isScript = runsScripts(row.facts);
    const pool = isScript || blocking !== undefined ? undefined : this.#poolFor(row, args);
    const words = isScript ? this.#scriptWords.of(args) : args.copy(pool);
    if (soleKeys === undefined) this.crossTag?.checkCommand(row.keyspace!, words);
    const waitsForPops = !row.write && !this.#served.isEmpty;
    const queue = waitsForPops ? undefined : client.entryQueue;
    const after = queue === undefined ? this.#earlier(client) : undefined;
    if (row.write && blocking === undefined) {
      const firstKey = row.facts.keys.first || FIRST_KEY_OF_SCRIPT;
      const isOfOneSet = isScript || row.facts.keys.last === firstKey;
      this.#noteWritten(
        client,
        isOfOneSet ? words.slice(firstKey, firstKey + 1) : keysOf(row, words),
      );
    }
    if (blocking !== undefined) return this.#block(client, row, words, blocking, after);
    const routed = this.commands.run({
      name: row.fullName,
      args: words,
      client: this.#optionsOf(client, isScript),
      origin: client.origin,
      after: waitsForPops ? this.#afterPops(client, row, words, after) : after,
      queue,
      share: () => this.#parts.shares().keysOf(client),
      readableKeys: client.readableKeys,
    });
    // A command without keys runs as on a standalone node.
    if (routed === undefined) return super.run(client, row, args, reply, inTransaction);
    if (isScript) {
      client.routedWords = words;
      cacheSource(this.store, words);
    }
    return routed.then((whole) => {
      // After an error, such as a timeout, an attempt to run the command may still hold the words.
      if (pool !== undefined && !isError(whole)) for (const word of words) pool.finish(word);
      return lateBytes(this.#counted(row, whole), this.store.buffers);
    });
  }

  /** Returns the pool for the long values of a write whose words are not needed after its reply. */
  #poolFor({ write, facts: { keys } }: CommandRow, args: Arguments): BufferPool | undefined {
    const hasOneShortKey = keys.first === 1 && keys.last === 1 && args.size(1) < MIN_POOLED_BYTES;
    const mayBorrow = write && hasOneShortKey && this.store.ordersWrites && !this.#hasBackend;
    return mayBorrow ? this.store.buffers : undefined;
  }

  /** Answers a read of all keys at once if this member can. Returns false if it must be routed. */
  #answersOverAll(
    client: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
  ): boolean {
    if (!row.keyspace!.ring?.overAll || this.#hasBackend || !this.#served.isEmpty) return false;
    if (client.entryQueue !== undefined || this.ring.replies.isGated(client.kernelConnection))
      return false;
    if (this.#parts.shares().keysOf(client) !== undefined) return false;
    return this.commands.ownKeys.answers(row.fullName, args, this.#optionsOf(client), reply);
  }

  /**
   * Returns true if a client's next command may run at once on a sole replica. The invalidations of
   * a tracking client are ordered by its deferred replies.
   */
  #mayRunAtOnce({ entryQueue, tracker, kernelConnection }: ClientState): boolean {
    if (this.commands.sole.set === undefined || entryQueue !== undefined) return false;
    if (this.ring.claims?.locks.isEmpty === false) return false;
    return tracker === undefined && !this.ring.replies.isGated(kernelConnection);
  }

  /** Returns the indexes of a command's keys if this member runs it at once, as their sole replica. */
  #soleKeysOf(client: ClientState, row: CommandRow, args: Arguments): number[] | undefined {
    const { facts, keyspace } = row;
    if (!this.#mayRunAtOnce(client)) return undefined;
    if (!row.write && !this.#served.isEmpty) return undefined;
    // A script may be only in the cache of the strict databases.
    if (runsScripts(facts) && this.#parts.strict() !== undefined) return undefined;
    return this.commands.sole.keysOf(keyspace!, args);
  }

  /** Tries a blocking command at once. Returns false, without a reply, if the client has to queue. */
  #popsAsSole(
    client: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
    indexes: readonly number[],
  ): boolean {
    if (!row.write || this.commands.sole.hasWaiters(args, indexes)) return false;
    const before = reply.length;
    if (this.#runAsSole(client, row, args, reply, indexes) === DECLINED) return false;
    if (!isNull(reply.view().subarray(before))) return true;
    reply.truncate(before);
    return false;
  }

  #runAsSole(
    client: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
    indexes: readonly number[],
  ): LaterReply | undefined | typeof DECLINED {
    const { commands, store } = this;
    const isScript = runsScripts(row.facts);
    // Only a read may take several turns. A range could begin to move in the middle of a write.
    if (!row.write && !isScript) return super.run(client, row, args, reply, false);
    super.admit(client, row, args);
    client.noteWrite(this.ring.sets.indexOf(commands.sole.set!));
    const { database, noTouch } = client;
    const keys = isScript ? indexes.map((index) => args.bytes(index)) : undefined;
    return commands.runAsSole(keys, this.#optionsOf(client, isScript), (reach) =>
      unlessLongWrite(store, row.fullName, () =>
        runCommand(store, row, args, reply, { database, noTouch, client: reach, notifies: true }),
      ),
    );
  }

  /** Sends a run that the kernel has gathered to its executor. */
  forward(
    client: TrackedRun["client"] & { readonly session: ClientState },
    run: ForwardedRun,
    tracking: TrackedRun["tracking"],
  ): LaterReply {
    // Sending the run or loading Lua may invalidate the view of the requests.
    const copy = runKernelOf(this.store).hasScriptSources() ? run.requests.slice() : undefined;
    const reply = this.#sendRun(client, run, tracking);
    if (copy !== undefined) cacheSourcesOfRun(this.store, copy);
    return reply;
  }

  #sendRun(
    client: TrackedRun["client"] & { readonly session: ClientState },
    run: ForwardedRun,
    tracking: TrackedRun["tracking"],
  ): LaterReply {
    const { commands, store } = this;
    const { session } = client;
    const { tracker } = session;
    const after = this.#earlier(session);
    if (run.writes) session.noteWrite(run.group === SEVERAL_GROUPS ? -1 : run.group);
    const start = run.requests.byteOffset;
    const end = start + run.requests.length;
    if (tracker === undefined) {
      // Only the host holds back a script's messages until its reply, or finds a replica with Lua.
      const needsHost = session.subscriber !== undefined || store.scripts === undefined;
      if (needsHost && commands.runs.excludeScripts(run.connection)) {
        return commands.runs.decline(run, run.requests.slice());
      }
      return runKernelOf(store).isWatchedRun(run.connection, start, end)
        ? commands.runs.addWatched(run, session.watched, after)
        : commands.runs.add(run, after);
    }
    const keys = keysOfRun(store, start, end);
    // Tracking may have grown the kernel's memory, which invalidates its views.
    const requests = () => store.memory.bytes.subarray(start, end);
    const send = (ready?: Promise<void>) =>
      commands.runs.add({ ...run, requests: requests() }, after?.then(() => ready) ?? ready);
    if (!run.writes) return runTracked({ tracking, tracker, client, keys, send });
    // Only the host puts the invalidation of a client's own write directly after its reply.
    const isCached = keys.some((key) => tracker.mayHaveCached(key));
    return isCached ? commands.runs.decline(run, requests().slice()) : send();
  }

  /**
   * Returns a pipeline that starts with a command, if later commands may start before it has been
   * answered.
   */
  openPipeline(session: ClientState, args: Arguments): Pipeline | undefined {
    const { batched } = this.commands;
    const isPlain = session.replies !== "skip-next" && session.subscriber === undefined;
    if (!batched.isOn || !isPlain || this.#parts.strict()?.covers(session.database))
      return undefined;
    if (this.#parts.isPaused() || this.commands.untilStarted() !== undefined) return undefined;
    if (this.#roleInPipeline(session, args) !== "entry") return undefined;
    if (this.#runsAtOnce(session, args)) return undefined;
    const queue = batched.newQueue(session.isOrderedByKey, this.#earlier(session));
    return new RingPipeline(
      session,
      queue,
      (next) => this.#roleInPipeline(session, next) !== "none",
    );
  }

  /** Returns true if a client's keys can have different owners, and its pipeline order is `all`. */
  ordersOwners(session: ClientState): boolean {
    if (session.isOrderedByKey || this.#parts.strict()?.covers(session.database)) return false;
    const { datacenters } = this.ring.topology;
    return datacenters.some(({ racks }) => racks.some(({ members }) => members.length > 1));
  }

  /** Returns true if an entry of a pipeline needs none, because this member is its sole replica. */
  #runsAtOnce(session: ClientState, args: Arguments): boolean {
    if (!this.#mayRunAtOnce(session)) return false;
    const { transaction } = session;
    if (transaction !== undefined) return transaction.owner === this.commands.sole.set;
    const row = this.#parts.rowOf(args)!;
    return fitsArity(row.facts, args.length) && this.#soleKeysOf(session, row, args) !== undefined;
  }

  /**
   * Returns "entry" for a command that runs at the replicas of its keys, and "local" for one that only
   * prepares a later command. Other commands could notice that earlier commands have not run yet.
   */
  #roleInPipeline(session: ClientState, args: Arguments): "entry" | "local" | "none" {
    const row = this.#parts.rowOf(args);
    const { transaction } = session;
    if (row === undefined || session.tracker?.mayOverlap(row, args) === false) return "none";
    if (row.fullName === "multi" || row.fullName === "client|caching") return "local";
    if (transaction === undefined) {
      const { keyspace } = row;
      if (keyspace === undefined || keyspace.ring?.overAll) return "none";
      if (fitsArity(row.facts, args.length) && readBlocking(row, args) !== undefined) return "none";
      return keyspace.keys.first !== 0 || keyspace.findKeys !== undefined ? "entry" : "none";
    }
    if (!row.facts.isRunInMulti) return "local";
    const { commands, names, owner } = transaction;
    const isEntry =
      row.fullName === "exec" &&
      owner !== undefined &&
      owner !== SEVERAL_OWNERS &&
      !session.watched.hasLocal &&
      commands.every((args, i) => this.commands.hasKeys({ name: names[i]!, args }));
    return isEntry ? "entry" : "none";
  }

  /** Delays a read until the woken clients of this member have popped from its keys. */
  async #afterPops(
    { database }: ClientState,
    row: CommandRow,
    args: readonly Uint8Array[],
    after: Promise<void> | undefined,
  ): Promise<void> {
    await after;
    await this.#served.settled(database, keysOf(row, args));
  }

  /** Runs a blocking command. The time that the client is blocked does not count as its duration. */
  async #block(
    client: ClientState,
    row: CommandRow,
    args: readonly Uint8Array[],
    blocking: BlockingCommand,
    after: Promise<void> | undefined,
  ): LaterReply {
    const { clients, runtime, statistics } = this.#parts;
    const writtenKeys = row.write ? keysOf(row, args) : [];
    if (after !== undefined) await after;
    const reply = await runBlocking(
      { waiters: this.waiters, served: this.#served, clients, runtime },
      {
        ...blocking,
        clientId: client.id,
        database: client.database,
        name: row.fullName,
        args,
        writtenKeys,
        probePeer: client.facts.probePeer,
        onBlocked: client.onBlocked,
        run: (name, words) => {
          if (row.write) this.#noteWritten(client, writtenKeys);
          return this.runFor(client, name, words, undefined)!.then((whole) => this.#limited(whole));
        },
      },
    );
    if (reply === undefined) return (writer) => writer.nullArray();
    statistics.countFailure(row, reply);
    return lateBytes(reply);
  }

  /** Applies the reply limit, and counts the failure of a routed command. */
  #counted(row: CommandRow, whole: Uint8Array): Uint8Array {
    const bytes = this.#limited(whole);
    this.#parts.statistics.countFailure(row, bytes);
    return bytes;
  }

  /** Applies the reply limit to a routed command. */
  #limited(whole: Uint8Array): Uint8Array {
    // Each owner limits only its own part. A single value is sent whatever its length.
    const limitBytes = this.store.replyLimitBytes;
    const isTooLong = whole.length > limitBytes && whole[0] !== DOLLAR;
    return isTooLong ? fromLatin1(`-${replyTooLong({ limitBytes })}\r\n`) : whole;
  }

  /** Records the replica set of a write, for WAIT. It is unknown if the keys have several. */
  #noteWritten(session: ClientState, keys: readonly Uint8Array[]): void {
    const { ring } = this;
    const set = keys[0] && ring.replicasOf(keys[0]);
    const isOne = set && keys.every((key, i) => i === 0 || isSameSet(set, ring.replicasOf(key)));
    session.noteWrite(isOne ? ring.sets.indexOf(set) : -1);
  }

  /**
   * Routes a command for a client that bypasses the kernel, as in proxy mode. `after` resolves when
   * the client's earlier commands have been answered.
   */
  runFor(
    session: SessionOptions,
    name: string,
    args: readonly Uint8Array[],
    after: Promise<void> | undefined,
  ): Promise<Uint8Array> | undefined {
    return this.commands.run({ name, args, client: this.#optionsOf(session), after });
  }

  /**
   * Implements WATCH for a client that bypasses the kernel. Resolves to the versions of the keys,
   * which must share a replica set. Rejects with RingletError.
   */
  versionsFor(
    session: SessionOptions,
    keys: readonly Uint8Array[],
    after: Promise<void> | undefined,
  ): Promise<readonly WatchedKey[]> {
    return this.commands.versions(keys, this.#optionsOf(session), after);
  }

  /** Implements EXEC for a client that bypasses the kernel. Rejects with RingletError. */
  transactionFor(
    session: SessionOptions,
    set: ReplicaSet,
    {
      commands,
      watched,
    }: Pick<ReplicaTransaction, "watched"> & { commands: readonly QueuedCommand[] },
    after: Promise<void> | undefined,
  ): Promise<TransactionReplies> {
    return this.commands.transaction(set, commands, watched, this.#optionsOf(session), after);
  }

  /** Records the keys' versions, which their executor reads at the client's read level. */
  override async watch(session: ClientState, args: Arguments): LaterReply {
    const keys = args.copy().slice(1);
    try {
      this.crossTag?.checkWatch(keys, session.watched);
      let before = session.watched.owner;
      if (this.#isOutdated(before)) before = this.#routeAgain(session.watched.remote);
      const set = this.commands.joinKeys(before as ReplicaSet | undefined, keys);
      const after = this.#earlier(session);
      const watched = await this.commands.versions(keys, this.#optionsOf(session), after);
      session.watched.addRemote(watched, set);
      session.readFromExecutor();
      return (reply) => reply.ok();
    } catch (error) {
      const text = this.commands.errorTextOf(error, "watch");
      return (reply) => reply.error(text);
    }
  }

  /** The commands on keys run atomically at their executor. The others then run on this node. */
  override exec(
    session: ClientState,
    ended: EndedTransaction,
    runQueued: RunQueued,
    reply: RespWriter,
  ): LaterReply | undefined {
    const { commands } = this;
    const { queue, watched, owner } = ended;
    const split = queue.split(session.database, (name, args) => commands.hasKeys({ name, args }));
    const run =
      this.#mayRunAtOnce(session) && owner === commands.sole.set
        ? commands.soleTransaction(
            split.onKeys,
            watched,
            this.#optionsOf(session, queue.runsScripts),
          )
        : undefined;
    if (run === undefined) return this.#execAtExecutor(session, ended, split, runQueued);
    session.noteWrite(this.ring.sets.indexOf(owner as ReplicaSet));
    split.merge(run(), runQueued)(reply);
    return undefined;
  }

  async #execAtExecutor(
    session: ClientState,
    { queue, watched, owner: queuedOwner }: EndedTransaction,
    { onKeys, merge }: SplitTransaction,
    runQueued: RunQueued,
  ): LaterReply {
    const { commands } = this;
    try {
      const owner = this.#isOutdated(queuedOwner) ? this.#routeAgain(watched, queue) : queuedOwner;
      const set = owner as ReplicaSet | undefined;
      if (set === undefined) return merge([], runQueued);
      const client = this.#optionsOf(session, queue.runsScripts);
      if (queue.runsScripts) for (const { args } of onKeys) cacheSource(this.store, args);
      const entries = owner === SEVERAL_OWNERS ? undefined : session.entryQueue;
      const after = entries === undefined ? this.#earlier(session) : undefined;
      session.noteWrite(this.ring.sets.indexOf(set));
      const replies = await (owner === SEVERAL_OWNERS
        ? commands.splitTransaction(onKeys, client, after)
        : commands.transaction(set, onKeys, watched, client, after, entries, session.origin));
      return merge(replies, runQueued);
    } catch (error) {
      const text = commands.errorTextOf(error, "exec");
      return (reply) => reply.error(text);
    }
  }

  /**
   * Retries a read that the kernel started but could not finish, because its replica was lost or
   * because the kernel cannot perform the required read repair.
   */
  async #runAgain({ connection, request, database }: Retry): Promise<Uint8Array> {
    const session = this.#sessionOf(connection);
    const { name, args } = this.#parts.parse(request);
    const client: ClientOptions = {
      ...(session === undefined ? this.#optionsOfNobody() : this.#optionsOf(session)),
      database,
    };
    const reply = this.commands.run({ name, args, client });
    if (reply === undefined) throw new Error(`'${name}' is not run for other nodes`);
    markRefusal(session?.origin, await reply);
    return reply;
  }

  /**
   * Returns a promise that resolves when the client's earlier commands have been answered. Undefined
   * if none are pending.
   */
  #earlier({ kernelConnection, entryQueue }: ClientState): Promise<void> | undefined {
    if (entryQueue !== undefined) return entryQueue.end();
    const { replies } = this.ring;
    return replies.isGated(kernelConnection) ? replies.settled(kernelConnection) : undefined;
  }

  #sessionOf(kernelConnection: number): ClientState | undefined {
    for (const { session } of this.#parts.clients) {
      if (session.kernelConnection === kernelConnection) return session;
    }
    return undefined;
  }

  #optionsOf(session: SessionOptions, runsScripts = false): ClientOptions {
    const { database, noTouch } = session;
    const protocol = replyProtocolOf(session);
    const { read, write } = session.levels ?? this.defaultLevels;
    const permissions = runsScripts ? session.scriptPermissions : undefined;
    return { database, protocol, noTouch, readLevel: read, writeLevel: write, permissions };
  }

  /** Returns the options to use for a client that has disconnected. */
  #optionsOfNobody(): ClientOptions {
    const { read, write } = this.defaultLevels;
    return { database: 0, protocol: 2, noTouch: false, readLevel: read, writeLevel: write };
  }
}

const keysOf = (row: CommandRow, args: readonly Uint8Array[]): Uint8Array[] =>
  keyIndexes(row.keyspace!, args).map((index) => args[index]!);

const DOLLAR = 36;
/** The owner of a transaction that will be split by replica set. */
const SEVERAL_OWNERS: KeyOwner = Object.freeze({});
