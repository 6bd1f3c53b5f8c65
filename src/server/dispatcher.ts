// Runs the commands that the kernel hands to the host. The dispatcher checks that the client may
// run a command, routes it, and converts failures into error replies.

import type { Backend } from "../backend/backend.ts";
import { applicationMs } from "../base/application-time.ts";
import { toHex } from "../base/hex.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { requestWords } from "../codec/resp-lengths.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { parseInteger } from "../commands/parse.ts";
import { CommandTable, fitsArity, unknownCommand } from "../engine/command-table.ts";
import { errorText } from "../engine/error-text.ts";
import {
  ComesAgain,
  encodeRequest,
  type LaterReply,
  type Outcome,
  writeWhole,
} from "../engine/kernel-driver.ts";
import { Keyspaces } from "../engine/keyspace.ts";
import { RequestReader } from "../engine/request-reader.ts";
import { followStoreSettings } from "../engine/store-settings.ts";
import { type EncodedCommand, encodedCommand, type Transaction } from "../engine/transaction.ts";
import type { GroupsOfNode } from "../group/groups.ts";
import type { EntropyChannel } from "../native-snapshot/channel.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ChangeFeed } from "../store/changes/feed.ts";
import { CommandError, wrongArity } from "../store/command.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { replyTooLong } from "../store/reply.ts";
import { Slicer } from "../store/slices/slicer.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import { Access } from "./access.ts";
import { requireAdmission } from "./admission.ts";
import { ClientLimit } from "./client-limit.ts";
import { clientLine } from "./client-line.ts";
import { type ClientState, DEFAULT_USER, type StrictDatabases } from "./client-state.ts";
import { ClientRegistry } from "./clients.ts";
import { Clustering } from "./clustering/clustering.ts";
import type { CommandSet, LazyCommands } from "./command-set.ts";
import { maySelect, selectDatabase } from "./commands/select.ts";
import type { DatabaseFence } from "./conversion/fence.ts";
import { DiskTotals } from "./disk-totals.ts";
import type { DispatcherParts } from "./dispatcher-parts.ts";
import { followRefusals } from "./host-only.ts";
import { KernelShortcuts } from "./kernel-shortcuts.ts";
import { CommandTimings } from "./latency/command-timings.ts";
import { DeferredCommand } from "./latency/deferred-command.ts";
import { listedWords } from "./latency/logged-words.ts";
import { SlowRuns } from "./latency/slow-runs.ts";
import { LocalKeyspace } from "./local-keyspace.ts";
import { Channels } from "./messages/channels.ts";
import { wantedEvents, wantsCommands } from "./messages/event-classes.ts";
import type { Migrate } from "./migration.ts";
import { Monitors } from "./monitors.ts";
import { ObservedCommands } from "./observed-commands.ts";
import type { FeedSources } from "./offline/feed-sources.ts";
import { LASTING_PAUSE_ERROR, watchLastingPause } from "./own-connections.ts";
import { Pause } from "./pause.ts";
import type { ChangePushes } from "./pushes/change-pushes.ts";
import { type ClusterMembers, MembersNews } from "./pushes/members-news.ts";
import { QueuedCommands } from "./queued-commands.ts";
import type { KeyspaceParts, RingKeyspace } from "./ring-keyspace.ts";
import { ServingState } from "./serving-state.ts";
import type {
  CommandHost,
  NodeFacts,
  ServerRow,
  SessionCommand,
  StrictConverter,
} from "./session-command.ts";
import type { Forwarding } from "./shards/forwarding.ts";
import { silently } from "./silent-replies.ts";
import { Statistics } from "./statistics.ts";
import { Tracking } from "./tracking/tracking.ts";
import { rejectRequireHashTags } from "./unchecked-hash-tags.ts";
import { hintForAbsent } from "./users/absent-commands.ts";
import { fromValkeySyntax, runForValkeyLibrary } from "./valkey-libraries.ts";
import type { WholeServer } from "./whole-server/whole-server.ts";
import { WriteSeriesTable } from "./write-series.ts";

/** The commands that monitoring sends all the time. They do not wake an idle follower. */
const PROBES: ReadonlySet<string> = new Set(["ping", "info"]);
/** The commands after which a client sees the strict databases without asking the leader. */
const OBSERVING: ReadonlySet<string> = new Set([
  ...["subscribe", "psubscribe", "ssubscribe", "monitor"],
  ...["readonly", "ringlet|consistency", "ringlet|changes"],
]);

export class Dispatcher implements CommandHost {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly facts: NodeFacts;
  readonly shutdown: (() => void) | undefined;
  readonly clients = new ClientRegistry();
  readonly table: CommandTable<SessionCommand>;
  readonly access: Access;
  readonly statistics: Statistics;
  readonly timings: CommandTimings;
  readonly pause: Pause;
  readonly state = new ServingState();
  readonly members: ClusterMembers | undefined;
  readonly membersNews: MembersNews;
  readonly writeSeries: WriteSeriesTable;
  readonly keyspaces: Keyspaces<ClientState>;
  readonly ring: RingKeyspace | undefined;
  readonly backend: Backend | undefined;
  readonly entropy: EntropyChannel | undefined;
  readonly groups: GroupsOfNode | undefined;
  readonly persisted: PersistedTable | undefined;
  readonly diskTotals: DiskTotals | undefined;
  readonly clientLimit: ClientLimit;
  readonly changes: ChangePushes;
  readonly tracking: Tracking;
  readonly channels: Channels;
  strict: StrictKeyspace | undefined;
  forwarding: Forwarding | undefined;
  /** Undefined without `--members` and `--one-server`. */
  wholeServer: WholeServer | undefined;
  conversions: StrictConverter | undefined;
  /** Set while a database is being made strict. */
  fence: DatabaseFence | undefined;
  /** Set in a region. Returns a promise while a command must wait for the other regions to wake. */
  untilLinked: ((command: string) => Promise<void> | undefined) | undefined;
  readonly clustering: Clustering;
  readonly keyOwners: CommandHost["keyOwners"];
  readonly monitors: Monitors;
  readonly runId: string;
  readonly startedAt: number;
  /** Schedules long commands in time slices. */
  readonly slicer: Slicer;
  /** Created by the first prefix feed. */
  feedSources: FeedSources | undefined;
  /** The scripting engine. Created when the scripting commands are loaded. */
  scripts: Scripts | undefined;
  readonly hasSearch: boolean;
  readonly migrate: Migrate | undefined;
  /** Undefined in a ring and in proxy mode. */
  readonly shortcuts: KernelShortcuts | undefined;
  readonly #late: LazyCommands | undefined;
  readonly #changeStrictIndex: CommandSet["changeStrictIndex"];
  readonly #repeats: CommandSet["repeatedChanges"];
  readonly #reader: RequestReader;
  readonly #queued: QueuedCommands;
  readonly #onStrict: ((strict: StrictKeyspace) => void)[] = [];
  #inTransaction = false;

  constructor(parts: DispatcherParts) {
    this.store = parts.store;
    this.settings = parts.settings;
    this.runtime = parts.runtime;
    this.log = parts.log;
    const { keyspace, session, late, scripts, search, users } = parts.commands;
    this.hasSearch = search !== undefined || late !== undefined;
    this.table = new CommandTable(keyspace, session, parts.runtime.advice, hintForAbsent);
    this.#late = late?.(this);
    this.#changeStrictIndex = parts.commands.changeStrictIndex;
    this.facts = parts.facts;
    this.shutdown = parts.shutdown;
    this.migrate = parts.migrate;
    this.backend = parts.backend;
    this.entropy = parts.entropy;
    this.groups = parts.groups;
    this.persisted = parts.persisted;
    this.diskTotals = parts.persisted && new DiskTotals(parts.persisted, parts.runtime);
    this.clientLimit = new ClientLimit(parts.runtime, parts.log);
    const { settings, runtime, log, tickets } = parts;
    this.access = new Access({
      settings,
      runtime,
      log,
      clients: this.clients,
      tickets,
      describe: (session) => {
        const client = this.clients.get(session.id);
        return client === undefined ? "" : clientLine({ host: this }, client);
      },
      endMonitor: (session) => this.monitors.leave(session),
    });
    this.changes = parts.changes;
    this.tracking = new Tracking(this);
    const limitBytes = () => settings.get("subscriberLimitBytes") || Number.POSITIVE_INFINITY;
    const notifies = () => wantsCommands(wantedEvents(settings.get("keyspaceEvents")));
    this.channels = new Channels({ runtime, elsewhere: parts.messages, limitBytes, notifies });
    this.strict = parts.strict;
    this.statistics = new Statistics(this);
    this.timings = new CommandTimings({
      runtime,
      settings,
      clients: this.clients,
      table: this.table,
    });
    this.pause = new Pause(parts.runtime, this.clients, (held) =>
      parts.store.kernel.holdExpiry(held ? 1 : 0),
    );
    followRefusals(parts.store, this.state, this.clients);
    this.monitors = new Monitors(this);
    this.startedAt = applicationMs(parts.runtime);
    this.runId = toHex(parts.runtime.randomBytes(20));
    this.members = parts.members;
    const self = parts.members?.ring?.topology.self;
    if (self !== undefined) this.clients.useUniqueIds(this.runId, self.index);
    this.membersNews = new MembersNews(parts.members);
    this.writeSeries = new WriteSeriesTable(parts.runtime);
    this.#queued = new QueuedCommands(parts.store);
    const isStandalone = !parts.store.hasRingKernel && !parts.ring && !parts.backend;
    this.shortcuts = isStandalone ? new KernelShortcuts(this) : undefined;
    this.#reader = new RequestReader(parts.store);
    this.slicer = new Slicer(runtime, parts.store);
    const own = this.#keyspaceParts();
    this.ring = parts.ring?.(own);
    if (this.ring?.crossTag === undefined) rejectRequireHashTags(settings);
    this.keyspaces = new Keyspaces<ClientState>(this.ring ?? new LocalKeyspace(own));
    if (this.strict !== undefined) this.keyspaces.assign([this.strict]);
    followStoreSettings(settings, parts.store);
    settings.onChange("password", () => {
      if (!this.access.isOpen) return;
      for (const { session } of this.clients) {
        if (!session.authenticated) this.access.admitAs(session, DEFAULT_USER);
      }
    });
    this.scripts = scripts?.(this);
    search?.(this);
    this.access.users = users?.(this);
    parts.commands.disable?.(this);
    this.clustering = new Clustering({
      runtime,
      clients: this.clients,
      channels: this.channels,
      newChannels: () => new Channels({ runtime, elsewhere: undefined, limitBytes }),
      runId: this.runId,
      members: parts.members,
      clientAddress: parts.clientAddress,
      name: this.ring?.ring.topology.cluster,
      settings,
      log,
      store: this.store,
      hasBackend: this.backend !== undefined,
      port: () => parts.facts.port(),
      newSlotRedirects: this.ring?.newSlotRedirects,
      followLeader: parts.commands.followLeader,
    });
    const getsBroadcasts = parts.members !== undefined && this.clustering.ports.redirectsAll;
    this.#repeats = getsBroadcasts ? parts.commands.repeatedChanges : undefined;
    this.keyOwners = parts.members?.ring && this.ring?.newKeyOwners(this, parts.members.ring);
    this.onStrict((strict) => {
      const { clients, monitors, channels } = this;
      this.statistics.add(strict.counters);
      this.timings.separatesWaits = true;
      strict.reportSlowRuns(new SlowRuns(this.timings, runtime));
      clients.onAdd(({ session }) => session.keepStrict(this.#strictDatabases));
      strict.attach({ clients, monitors, publish: (...words) => void channels.deliver(...words) });
      strict.group.observers.push(() => this.#hasObservers());
      this.clustering.useStrict(strict);
      strict.machine.onDatabaseCount(() => this.#followDatabaseCount());
    });
  }

  /** The sessions whose SELECT has waited for its database. */
  readonly #awaitedDatabase = new WeakSet<ClientState>();
  #databaseCount: number = DATABASES;

  #followDatabaseCount(): void {
    const { count } = this.keyspaces;
    if (count === this.#databaseCount) return;
    this.#databaseCount = count;
    // The number falls only when this member's state is dropped, or replaced by an earlier one.
    for (const client of this.clients) if (client.session.database >= count) client.kill(false);
    this.tracking.keyspacesChanged();
  }

  readonly #strictDatabases: StrictDatabases = {
    has: (database) => this.strict!.covers(database),
    newObserver: (session) => new ObservedCommands(this, session),
    maySelect: (session, database) =>
      this.strict!.covers(database) && maySelect(this, session, database),
    select: (session, database) => {
      // The number of databases may have fallen since the SELECT was admitted.
      if (database < this.keyspaces.count) selectDatabase(this, session, database);
      else this.clients.get(session.id)?.kill(false);
    },
  };

  /** Calls `listener` once, as soon as the node has strict databases. */
  onStrict(listener: (strict: StrictKeyspace) => void): void {
    if (this.strict === undefined) this.#onStrict.push(listener);
    else listener(this.strict);
  }

  /** Sends the commands on the databases that `strict` covers now to that keyspace. */
  useStrict(strict: StrictKeyspace): void {
    this.strict = strict;
    this.keyspaces.assign([this.forwarding?.keyspace ?? strict]);
    for (const listener of this.#onStrict.splice(0)) listener(strict);
    for (const { session } of this.clients) session.keepStrict(this.#strictDatabases);
    this.tracking.keyspacesChanged();
  }

  /** Puts the keyspace of `forwarding` in the place of the strict databases. */
  useForwarding(forwarding: Forwarding): void {
    this.forwarding = forwarding;
    this.keyspaces.assign([forwarding.keyspace]);
  }

  #keyspaceParts(): KeyspaceParts {
    const { store, settings, runtime, log, clients, slicer, statistics, persisted } = this;
    const parse = (request: Uint8Array) =>
      this.#reader.read(request, (args) => ({ name: this.table.find(args).fullName }));
    const codeOf = (digest: string) => this.scripts?.show(digest) ?? this.strict?.codeOf(digest);
    return {
      store,
      settings,
      runtime,
      log,
      clients,
      slicer,
      statistics,
      strict: () => this.strict,
      persisted,
      state: this.state,
      codeOf,
      parse,
      rowOf: (args) => this.#rowOf(args),
      countScriptFailure: (name, reply) => statistics.countFailure(this.table.get(name)!, reply),
      isPaused: () => this.pause.mode !== undefined,
      queued: this.#queued,
      changes: this.changes.streams,
      shares: () => this.clustering.shares,
    };
  }

  /**
   * Does periodic work: closes clients with expired tickets, samples rates and updates clustering.
   */
  tick(): void {
    this.access.tick();
    this.statistics.sample(this.runtime.monotonic());
    this.clustering.tick();
    this.tracking.tick();
    this.scripts?.ringLibraries?.tick();
    this.writeSeries.forgetUnused();
    this.ring?.commands.tick();
    this.ring?.search?.catalog.tick();
    this.ring?.sharedSettings?.tick();
    this.conversions?.tick();
  }

  /** True while EXEC is running a queued command. */
  get isInTransaction(): boolean {
    return this.#inTransaction;
  }

  /**
   * Runs one client command. Writes the reply or returns a promise of it. Returns ComesAgain if the
   * command has to be loaded first, if this member is about to learn the current users, the log
   * version or a change that the client tracks, or if the database is being made strict.
   */
  execute(session: ClientState, args: Arguments, reply: RespWriter): Outcome {
    // The kernel has left a command to the host in a transaction that runs from the input.
    if (this.#inTransaction) return this.#perform(session, args, reply);
    const missing =
      this.#late?.awaits(args) ??
      this.#untilInformed(session, args) ??
      this.#untilChecked(args) ??
      this.#untilLogVersion(session, args) ??
      this.#untilDatabase(session, args) ??
      this.#untilAwake(args) ??
      (session.isTrusted ? undefined : this.access.untilCurrent()) ??
      (session.authenticated ? this.untilLinked?.(this.#rowOf(args)?.fullName ?? "") : undefined) ??
      this.fence?.hold(session, this.#rowOf(args), args) ??
      session.tracker?.untilReady(() => this.#rowOf(args), args);
    if (missing !== undefined) return new ComesAgain(missing);
    const later =
      session.replies === "on"
        ? this.#perform(session, args, reply)
        : silently(session, reply, () => this.#perform(session, args, reply));
    return session.tracker === undefined ? later : session.tracker.after(later, reply);
  }

  /**
   * Returns a promise if a ring command must wait for this member to hear whether there are users,
   * or whether its database has become strict. Otherwise it would wait for the other members after
   * its admission, and then run unchecked or in the wrong keyspace.
   */
  #untilInformed(session: ClientState, args: Arguments): Promise<void> | undefined {
    const { access, ring } = this;
    if (!ring?.ring.isStarting || this.keyspaces.of(session.database) !== ring) return undefined;
    const lacksUsers = !session.isTrusted && access.users?.isUninformed === true;
    const lacksDocument = this.conversions !== undefined && ring.ring.version === undefined;
    if (!lacksUsers && !lacksDocument) return undefined;
    const row = this.#rowOf(args);
    const isQueued = session.transaction !== undefined && row?.facts.isRunInMulti !== true;
    const needsRing = row?.keyspace !== undefined || row?.fullName === "exec";
    return needsRing && !isQueued ? ring.commands.untilStarted() : undefined;
  }

  /** Delays a command until a starting member has checked whether it must import its backup. */
  #untilChecked(args: Arguments): Promise<void> | undefined {
    const { loading } = this.state;
    const row = loading?.wait && this.#rowOf(args);
    return row !== undefined && loading!.blocks(row) ? loading!.wait : undefined;
  }

  #untilLogVersion(session: ClientState, args: Arguments): Promise<void> | undefined {
    const { strict } = this;
    if (!strict?.covers(session.database)) return undefined;
    return strict.versionWait?.of(() => this.#rowOf(args));
  }

  /** Delays SELECT, once, while the strict databases may be about to get the database. */
  #untilDatabase(session: ClientState, args: Arguments): Promise<void> | undefined {
    const wait = this.strict?.databaseWait;
    if (wait === undefined || args.length !== 2 || args.word(0) !== "select") return undefined;
    if (this.#awaitedDatabase.delete(session)) return undefined;
    // SELECT itself refuses an argument that is not an integer.
    const database = parseInteger(args.word(1));
    const promise = database === undefined ? undefined : wait.until(Number(database));
    if (promise !== undefined) this.#awaitedDatabase.add(session);
    return promise;
  }

  /**
   * Wakes an idle follower. A command that starts to observe the strict databases waits until the
   * follower has caught up, so that it sees neither old data nor the events of earlier writes.
   */
  #untilAwake(args: Arguments): Promise<void> | undefined {
    const idle = this.strict?.group.idle;
    if (idle?.mayLag !== true) return undefined;
    const name = this.#rowOf(args)?.fullName ?? "";
    const awake = PROBES.has(name) ? undefined : idle.attend();
    return OBSERVING.has(name) ? awake : undefined;
  }

  /** Returns true if a client sees writes to the strict databases as soon as this member applies them. */
  #hasObservers(): boolean {
    if (this.channels.counters.subscribers !== 0 || this.monitors.isActive) return true;
    for (const { session } of this.clients) {
      if (session.reads === "here" || session.tracker !== undefined) return true;
    }
    return false;
  }

  /** The table's changes, while a script has writes that a standalone node has yet to store. */
  get unstoredScriptChanges(): ChangeFeed | undefined {
    if (this.scripts?.isWriting !== true || this.ring !== undefined) return undefined;
    return this.keyspaces.all[0]!.disk && this.store.changes;
  }

  /** Returns undefined for an unknown command. */
  #rowOf(args: Arguments): ServerRow | undefined {
    try {
      return this.table.find(args);
    } catch {
      return undefined;
    }
  }

  /** Returns true if the reply may be large, because the command reads values or is EXEC. */
  mayReplyMuch(args: Arguments): boolean {
    const row = this.#rowOf(args);
    return row?.fullName === "exec" || (row?.keyspace !== undefined && !row.write);
  }

  newTransaction(): Transaction {
    return this.#queued.begin();
  }

  runQueued(session: ClientState, command: EncodedCommand, reply: RespWriter): void {
    this.asTransaction(() => this.#runQueuedCommand(session, command, reply));
  }

  /** Returns false, and starts loading, if the code of a command is still missing. */
  isLoaded(args: Arguments): boolean {
    return this.#late?.awaits(args) === undefined;
  }

  /** Calls `run`, during which commands neither wait nor block. */
  asTransaction(run: () => void): void {
    this.#inTransaction = true;
    try {
      run();
    } finally {
      this.#inTransaction = false;
    }
  }

  async runWithin(session: ClientState, command: readonly Uint8Array[]): Promise<Uint8Array> {
    const reply = new RespWriter();
    reply.protocol = session.protocol;
    const later = this.#runQueuedCommand(session, encodedCommand(command), reply);
    if (later !== undefined) await writeWhole(later, reply);
    return reply.view().slice();
  }

  /**
   * Runs a queued command. In a ring the host runs it instead of the kernel, so that the reply can
   * be captured.
   */
  #runQueuedCommand(
    session: ClientState,
    { name, request }: EncodedCommand,
    reply: RespWriter,
  ): LaterReply | undefined {
    const inRing = this.ring !== undefined;
    if (inRing) session.setHostOnly("queued", true);
    const before = reply.length;
    const start = this.runtime.monotonic();
    let isOnHost = false;
    try {
      const later = this.#queued.run(session, request, reply, (args, writer) => {
        isOnHost = true;
        return this.#perform(session, args, writer);
      });
      if (!isOnHost) {
        const ms = this.runtime.monotonic() - start;
        const replyBytes = reply.length - before;
        if (this.timings.isNotable(ms, request.length, replyBytes)) {
          this.timings.record(session, name, listedWords(requestWords(request)), ms, replyBytes);
        } else this.timings.count(name, ms);
      }
      return later;
    } finally {
      if (inRing) session.setHostOnly("queued", false);
    }
  }

  /** Looks up a command, checks that the client may run it, and then runs or queues it. */
  #perform(session: ClientState, args: Arguments, reply: RespWriter): LaterReply | undefined {
    let row: ServerRow | undefined;
    try {
      session.disabled?.require(args);
      row = this.#findAnswered(session, args);
      if (!fitsArity(row, args.length)) {
        const words = fromValkeySyntax(session, row, args);
        if (words === undefined) throw wrongArity(row.fullName);
        const perform = (plain: Arguments) => ({ later: this.#perform(session, plain, reply) });
        return this.#reader.read(encodeRequest(words), perform).later;
      }
      requireAdmission(this, session, row, args);
      if (!this.#inTransaction) session.tracker?.before(row, args, reply);
    } catch (error) {
      if (!this.#inTransaction) session.observer?.wasShown();
      this.#refuse(session, row, error, reply);
      return undefined;
    }
    if (!this.#inTransaction && this.pause.holds(session, row, args, this))
      return this.#holdBack(session, args);
    if (!this.#inTransaction && session.observer?.wasShown() !== true && this.monitors.isActive)
      this.monitors.report(session, row, args);
    if (session.transaction !== undefined && !row.facts.isRunInMulti) {
      session.transaction.add(row, args, this.keyspaces.count);
      reply.simple("QUEUED");
      return undefined;
    }
    return this.#run(session, row, args, reply);
  }

  /** Throws CommandError for an unknown command, or one that the port's kind of server lacks. */
  #findAnswered(session: ClientState, args: Arguments): ServerRow {
    const row = this.#rowOf(args);
    const name = (row ?? this.table.commandOf(args))?.fullName;
    if (name === undefined || this.clustering.ports.answers(session, name))
      return row ?? this.table.find(args);
    this.clustering.refused.note("sentinel", session);
    throw unknownCommand(args);
  }

  /** Replies with an error to a rejected command. An open transaction is aborted as well. */
  #refuse(
    session: ClientState,
    row: ServerRow | undefined,
    error: unknown,
    reply: RespWriter,
  ): void {
    if (row !== undefined) row.counters.rejected.total++;
    const before = reply.length;
    const text = this.#errorTextOf(error, row, reply);
    if (row?.fullName === "exec" && session.transaction !== undefined) {
      session.endTransaction();
      reply.error(`EXECABORT Transaction discarded because of: ${text.replace(/^ERR /, "")}`);
    } else {
      session.transaction?.break();
      reply.error(text);
    }
    this.statistics.countError(reply.view().subarray(before));
  }

  #run(
    session: ClientState,
    row: ServerRow,
    args: Arguments,
    reply: RespWriter,
  ): LaterReply | undefined {
    const before = reply.length;
    const start = this.runtime.monotonic();
    this.statistics.hostCommands.total++;
    row.counters.calls.total++;
    session.lastCommand = row.fullName;
    session.lastCommandAt = this.store.now;
    reply.limitBytes = this.store.replyLimitBytes;
    const { hostMs, awaited } = session;
    const later = this.#mayBeRepeated(session, row)
      ? this.#repeats!.run(
          { host: this, session, reader: this.#reader, run: this.#call.bind(this, session) },
          row,
          args,
        )
      : this.#call(session, row, args, reply);
    const ms = this.runtime.monotonic() - start;
    // The time of a command includes that of the commands that it wraps.
    session.hostMs = hostMs + ms;
    if (later === undefined) {
      this.timings.record(session, row.fullName, args, ms, Math.max(0, reply.length - before));
    } else if (session.awaited === awaited) {
      // If a wrapped command is waiting instead, only that command knows whether it is blocked.
      session.awaited = new DeferredCommand(this, session, row, args, ms);
    }
    if (reply.hasErrorAt(before)) this.statistics.countFailure(row, reply.view(), before);
    if (later !== undefined && row.facts.flags.includes("blocking"))
      session.noteBlocked(row, args, later);
    return later;
  }

  /** Returns true for a change that a Cluster client may also have sent to the other masters. */
  #mayBeRepeated(session: ClientState, row: ServerRow): boolean {
    if (!this.#repeats?.covers(row) || this.#inTransaction) return false;
    return this.clustering.ports.isClusterNode(session);
  }

  #call(session: ClientState, row: ServerRow, args: Arguments, reply: RespWriter) {
    if (session.valkeyLibrary === undefined) return this.#callRow(session, row, args, reply);
    const run = this.#callRow.bind(this, session, row, args, reply);
    return runForValkeyLibrary(session, row, args, reply, run);
  }

  /** Calls the implementation of a command, and turns an exception into an error reply. */
  #callRow(
    session: ClientState,
    row: ServerRow,
    args: Arguments,
    reply: RespWriter,
  ): LaterReply | undefined {
    const before = reply.length;
    const inTransaction = this.#inTransaction;
    try {
      if (this.wholeServer !== undefined && row.facts.scope !== undefined) {
        const call = { host: this, session, args, reply, inTransaction };
        if (this.wholeServer.covers(call, row)) return this.wholeServer.run(call, row);
      }
      return row.session === undefined
        ? this.#runOnKeys(session, row, args, reply)
        : row.session.run({ host: this, session, args, reply, inTransaction });
    } catch (error) {
      reply.errorInstead(before, this.#errorTextOf(error, row, reply));
      return undefined;
    }
  }

  #runOnKeys(session: ClientState, row: ServerRow, args: Arguments, reply: RespWriter) {
    const { strict } = this;
    const keyspace = this.keyspaces.of(session.database);
    return keyspace === strict && session.isRestricted && row.keyspace?.changesIndex
      ? this.#changeStrictIndex!(strict, session, row, args)
      : keyspace.run(session, row, args, reply, this.#inTransaction);
  }

  /** Delays a command until CLIENT PAUSE ends, and then runs it, unless its client has gone. */
  async #holdBack(session: ClientState, args: Arguments): LaterReply {
    const { id } = session.facts;
    const command = args.copy();
    const { clients } = this;
    const row = this.#rowOf(args);
    let isGone = false;
    let isRefused = false;
    let watch = undefined as Timer | undefined;
    await new Promise<void>((resume) => {
      const cancel = this.pause.whenOver(resume);
      const giveUp = (): boolean => {
        // A node that is shutting down still answers the command, if the pause ends in time.
        if (clients.get(id)?.isStopping === true) return false;
        isGone = true;
        cancel();
        resume();
        return true;
      };
      clients.setWaiting(id, () => false, giveUp);
      clients.get(id)?.setBlocked?.(true);
      if (clients.get(id)?.role !== "embedded") return;
      watch = watchLastingPause(this.runtime, this.pause, () => {
        isRefused = true;
        cancel();
        resume();
      });
    });
    watch?.cancel();
    clients.setWaiting(id, undefined);
    if (isGone || clients.get(id)?.session !== session) return () => {};
    if (isRefused) {
      return (reply) => this.#refuse(session, row, new CommandError(LASTING_PAUSE_ERROR), reply);
    }
    this.store.setNow(this.runtime.now());
    const held = await this.runWithin(session, command);
    return (reply) => reply.raw(held);
  }

  #errorTextOf(error: unknown, row: ServerRow | undefined, reply: RespWriter): string {
    const command = row?.fullName ?? "";
    return errorText(error, { command, log: this.log, tooLong: () => replyTooLong(reply) });
  }
}
