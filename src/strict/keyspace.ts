/**
 * The Keyspace of the strict databases. It runs the commands of this member's clients, through the
 * Raft log or as local reads. Any member accepts any command.
 */

import { toHex } from "../base/hex.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { LOG_VERSION, SHARD_LOG_VERSION } from "../base/log-version.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { joined } from "../codec/concat.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { commands } from "../commands/commands.ts";
import { memcachedCommands } from "../commands/memcached/index.ts";
import type { CodeOf } from "../commands/scripting/by-digest.ts";
import type { BlockedClients, Client, NumberedWrite, RequestDriver } from "../engine/client.ts";
import type { CommandRow } from "../engine/command-table.ts";
import { CrossDatabaseGuard } from "../engine/cross-database-guard.ts";
import { encodeRequest, type LaterReply, laterBytes } from "../engine/kernel-driver.ts";
import type { Keyspace, KeyspaceDisk, ScriptLog } from "../engine/keyspace.ts";
import { followAccessTracking, followReplyLimit } from "../engine/store-settings.ts";
import type { EndedTransaction, RunQueued } from "../engine/transaction.ts";
import { EntropyError } from "../native-snapshot/entropy-error.ts";
import { writeStatistics } from "../scripts/function-replies.ts";
import type { ScriptMonitors } from "../scripts/script-host.ts";
import type { Arguments } from "../store/arguments.ts";
import type { DeviceStep } from "../store/changes/devices.ts";
import { ChangeStreams } from "../store/changes/streams.ts";
import { CommandError } from "../store/command.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import type { ContainerLimit } from "../store/container-limit.ts";
import { DIRECTORY_LOST } from "../store/disk/disk.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { minFreeBytes } from "../store/fullness.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { isStrictIn } from "../store/strict-setting.ts";
import type { BackupReports } from "./backup-reports.ts";
import { BlockedClient } from "./clients/blocked-client.ts";
import { ClientTransactions, MIXED_KINDS } from "./clients/client-transactions.ts";
import type { DatabaseWait } from "./clients/database-wait.ts";
import { FramedRuns } from "./clients/framed-runs.ts";
import type { Freshness } from "./clients/freshness.ts";
import { plainCommandOf } from "./clients/plain-commands.ts";
import { type Done, Proposals } from "./clients/proposals.ts";
import { RequestScanner, type SlotFilter } from "./clients/request-scanner.ts";
import { type ProposalClient, proposalOf, StrictDriver } from "./clients/strict-driver.ts";
import { VersionWait } from "./clients/version-wait.ts";
import type { DescribingHost } from "./describe.ts";
import { describeStrict } from "./describe.ts";
import type { MajoritySpace } from "./disk/majority-space.ts";
import { requireLogVersion } from "./log/command-version.ts";
import type { Proposal } from "./log/entry.ts";
import { decodeReplies, type StrictTransaction } from "./log/transaction.ts";
import { datasetIdOf } from "./machine/archive-source.ts";
import type { StrictMachine } from "./machine/machine.ts";
import { followStrictCompaction } from "./machine/memory-limits.ts";
import { TAKE_RECORDS } from "./machine/records.ts";
import type { SlowRunLog } from "./machine/run-timer.ts";
import { type WaiterId, WaitingLines } from "./machine/waiting-lines.ts";
import type { StrictMember } from "./member.ts";
import { addStrictMetrics } from "./metrics.ts";
import { recoverStrict } from "./recovery.ts";
import { type LogScripts, type PublishMessage, SCRIPT_READS } from "./scripts/scripts.ts";
import type { OwnedSlots } from "./shards/owned-slots.ts";
import type { Shards } from "./shards/shards.ts";
import type { SlotRouter } from "./shards/slot-router.ts";
import { TableCounters } from "./table-counters.ts";

export interface DatabasesParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly runtime: Runtime;
  readonly settings: Settings;
  /** The indexes of the strict databases. */
  readonly databases: ReadonlySet<number>;
  /**
   * Returns the script with a lower-case SHA-1 digest, or undefined if this member does not know
   * it. If omitted, no script is known.
   */
  readonly codeOf?: CodeOf;
  /** Reports how stale this member's local reads can be. */
  readonly freshness?: Pick<Freshness, "ms">;
  /** Where the log is stored. Undefined if it is only in memory. */
  readonly disk?: { readonly isLost: boolean; confirmSync(): Promise<boolean> } | undefined;
  /** Refuses writes before the disks are full. If omitted, they are never refused for that reason. */
  readonly space?: MajoritySpace | undefined;
  readonly shards?: Shards | undefined;
  readonly backups?: BackupReports | undefined;
  readonly databaseWait?: DatabaseWait | undefined;
}

/** The parts of the server that strict databases report to. */
export interface ServerHooks {
  readonly clients: BlockedClients;
  /** Reports the commands of scripts that run on this member to MONITOR clients. */
  readonly monitors: ScriptMonitors;
  /** Delivers a message that a script has published to the subscribers of this member. */
  readonly publish: PublishMessage;
}

/** Series of numbered writes that are stored in the log, so that every member knows them. */
export interface StrictSeries {
  /** Resumes a series, or starts a new one if the name is unknown. Replies with its name. */
  resume(session: Client, name: string): LaterReply;
  /** Records that a command is about to run. Resolves to false if it may have run before. */
  claim(write: NumberedWrite, command: readonly Uint8Array[]): Promise<boolean>;
}

/** Server commands with keys that have their own support for strict databases. */
const OWN_WAY: ReadonlySet<string> = new Set(["migrate", "watch"]);
/** Commands that access the node's own table although they declare no key argument. */
const ON_OWN_TABLE: ReadonlySet<string> = new Set(["debug object", "debug populate"]);
/** The commands to recommend in place of unsupported commands. */
const ALTERNATIVES: ReadonlyMap<string, string> = new Map([
  ["debug object", "OBJECT ENCODING and MEMORY USAGE"],
]);
const WRITING_SCRIPTS: ReadonlySet<string> = new Set(["eval", "evalsha", "fcall"]);
const GROWING_ITEM_COMMANDS: ReadonlySet<string> = new Set(
  memcachedCommands.filter(({ flags }) => flags.includes("denyoom")).map(({ name }) => name),
);
const FLUSHES: ReadonlySet<string> = new Set(["flushall", "flushdb"]);
/** The most by which a record grows when it moves to a database above 15. */
const SWAP_GROWTH_BYTES = 16;
const NOBODY: ProposalClient = { database: 0, protocol: 2, noTouch: true, reads: "newest" };
const NEEDS_ALL_KEYS =
  "NOPERM until all members are upgraded, scripts in strict databases need permission for all keys and commands; nothing was run";

export class StrictKeyspace implements Keyspace {
  readonly group: StrictMember;
  /** Undefined without --strict-shards. */
  readonly shards: Shards | undefined;
  readonly changes: ChangeStreams;
  readonly scanner: RequestScanner;
  /** Undefined with shards, whose logs begin in a version that has all commands. */
  readonly versionWait: VersionWait | undefined;
  /** Undefined unless all databases are strict, because there are then always 16. */
  readonly databaseWait: DatabaseWait | undefined;
  readonly counters = new TableCounters(() => this.#lines.counts);
  readonly describe = (host: DescribingHost) => describeStrict(this, host);
  readonly recover = (word: string | undefined) =>
    recoverStrict(this.group, word, this.shards?.splits.isCopy);
  readonly addMetrics = addStrictMetrics;
  readonly order = (proposal: Proposal) => this.#proposals.propose(proposal);
  readonly disk: KeyspaceDisk | undefined;
  /** Set on a server whose limit follows from its container. */
  containerLimit: ContainerLimit | undefined;
  readonly scriptLog: ScriptLog = {
    manage: (session, args) =>
      this.#busyStatistics(session, args) ??
      this.#runWords(session, args.copy(), SCRIPT_READS.has(args.word(1))),
    kill: (isFunction) =>
      this.group.killScript(isFunction).then(
        () => (reply) => reply.ok(),
        (error: unknown) => (reply) => reply.raw(this.#proposals.errorReplies(error, 1)),
      ),
  };
  readonly #parts: DatabasesParts;
  readonly #router: SlotRouter | undefined;
  readonly #proposals: Proposals;
  readonly #transactions: ClientTransactions;
  readonly #framed: FramedRuns;
  readonly #lines: WaitingLines;
  #server: ServerHooks | undefined;
  #dataset: { secret: Uint8Array | undefined; id: string | undefined } | undefined;
  #watch: CommandWatch<EmbeddedStore> | undefined;
  readonly #series: StrictSeries = {
    resume: async (session, name) => {
      const fresh = toHex(this.#parts.runtime.randomBytes(16));
      try {
        const [found] = (await this.#transactions.run(NOBODY, { resume: { name, fresh } }))!;
        const series = latin1(found!);
        session.strictSeries = series;
        return (reply) => reply.bulk(series);
      } catch (error) {
        return (reply) => reply.raw(this.#proposals.errorReplies(error, 1));
      }
    },
    claim: async (once) => (await this.#transactions.run(NOBODY, { once }))!.length === 0,
  };

  constructor(parts: DatabasesParts) {
    this.#parts = parts;
    this.group = parts.member;
    this.versionWait = parts.shards === undefined ? new VersionWait(parts) : undefined;
    this.databaseWait = parts.databaseWait;
    this.shards = parts.shards;
    const { disk } = parts;
    this.disk = disk && { isSaved: undefined, sync: () => disk.confirmSync() };
    this.#router = parts.shards?.router;
    const containerLimit = () => this.containerLimit;
    this.#proposals = new Proposals({ ...parts, router: this.#router, containerLimit });
    this.#transactions = new ClientTransactions({ ...parts, proposals: this.#proposals });
    const { machine, member, runtime, settings } = parts;
    this.changes = new ChangeStreams({
      store: machine.store,
      runtime,
      maxBytes: () => settings.get("changesBufferBytes"),
    });
    this.#lines = new WaitingLines({
      self: toHex(runtime.randomBytes(8)),
      runtime,
      hurry: () => member.hurry(false),
    });
    machine.waiting = this.#lines;
    member.observers.push(() => this.#lines.hasOwnClients || this.changes.isListening);
    machine.onSlots(() => this.#lines.callAll());
    machine.onError = this.counters.countError;
    const setReplyLimit = followReplyLimit(settings, () => machine.store);
    const setAccessTracking = followAccessTracking(settings, () => machine.store);
    const setCompaction = followStrictCompaction(settings, () => machine.store);
    machine.onStore((store) => {
      setReplyLimit();
      setCompaction();
      setAccessTracking();
      this.#lines.moveTo(store);
      this.changes.moveTo(store);
      this.counters.moveTo(store);
      store.watch = this.#watch;
      this.#showScripts();
    });
    const guard = new CrossDatabaseGuard(parts.databases);
    const plain = commands.filter(
      ({ name, group, keys }) =>
        // Commands on indexes have no keys. They are dispatched, so that queries run in slices.
        (group !== "search" || keys.first !== 0) &&
        // Only admit() knows how much memory SWAPDB needs.
        name !== "swapdb" &&
        !guard.concerns(name),
    );
    const { counters } = this;
    const scanner = new RequestScanner(
      plain.map((one) => plainCommandOf(one, { machine, counters })),
    );
    this.scanner = scanner;
    this.#framed = new FramedRuns({ proposals: this.#proposals, scanner, counters, runtime });
  }

  covers(database: number): boolean {
    return isStrictIn(this.#parts.databases, database);
  }

  get coversAll(): boolean {
    return this.#parts.databases.size === DATABASES;
  }

  get databaseCount(): number {
    return this.databaseWait?.count ?? this.#parts.machine.databaseCount;
  }

  /** The backup status that each member has reported. Undefined with shards. */
  get backups(): BackupReports | undefined {
    return this.#parts.backups;
  }

  get space(): MajoritySpace | undefined {
    return this.#parts.space;
  }

  get machine(): DatabasesParts["machine"] {
    return this.#parts.machine;
  }

  /** See datasetIdOf(). */
  get datasetId(): string | undefined {
    const { machine } = this.#parts;
    if (this.#dataset?.secret !== machine.secret) {
      this.#dataset = { secret: machine.secret, id: datasetIdOf(machine) };
    }
    return this.#dataset?.id;
  }

  get store(): EmbeddedStore | undefined {
    return this.#parts.machine.store;
  }

  /** True if this member refuses its clients' writes for lack of memory. It still applies the log. */
  get isFull(): boolean {
    const bytes = minFreeBytes(this.#parts.settings.memoryLimitBytes);
    return this.#proposals.memoryError(bytes) !== undefined;
  }

  get staleMs(): number | undefined {
    return this.#parts.freshness?.ms;
  }

  async runFor(
    client: ProposalClient,
    words: readonly Uint8Array[],
    isRead: boolean,
  ): Promise<Uint8Array> {
    // The commands of memcached clients have not passed admit().
    const grows = !isRead && GROWING_ITEM_COMMANDS.has(latin1(words[0]!));
    const bytes = words.reduce((sum, { length }) => sum + length, 0);
    const refusal = grows ? this.#proposals.growthError(bytes) : undefined;
    if (refusal !== undefined) return fromLatin1(`-${refusal}\r\n`);
    return this.#perform(client, words, isRead);
  }

  /**
   * Runs a step of an offline page's device through the log, with the commands of its write.
   * Resolves to the reply once this member has applied the step.
   */
  async runForDevice(
    client: ProposalClient,
    device: DeviceStep,
    words: readonly (readonly Uint8Array[])[],
  ): Promise<Uint8Array> {
    const { database } = device;
    const commands = words.map((args) => ({ database, request: encodeRequest(args) }));
    try {
      const slot = this.#router?.slotFor(client, ...words);
      return joined((await this.#transactions.run(client, { device, commands }, slot))!);
    } catch (error) {
      if (error instanceof CommandError) return fromLatin1(`-${error.message}\r\n`);
      return this.#proposals.errorReplies(error, 1);
    }
  }

  get series(): StrictSeries | undefined {
    return this.coversAll ? this.#series : undefined;
  }

  catchUp(): Promise<void> {
    return this.#proposals.catchUp().catch(() => undefined);
  }

  /** Like catchUp(), but resolves to false if this member cannot catch up. */
  isCaughtUp(): Promise<boolean> {
    return this.#proposals.catchUp().then(
      () => true,
      () => false,
    );
  }

  /** See RecordsLog. */
  async takeRecords(frames: Uint8Array): Promise<{ applied: number; refused: number }> {
    const [database] = this.#parts.databases;
    const client = { ...NOBODY, database: database! };
    const words = [new TextEncoder().encode(TAKE_RECORDS), frames];
    this.#router?.requireOwnRecords(frames);
    const refusal = this.#proposals.growthError(frames.length);
    const reply =
      refusal === undefined
        ? latin1(await this.#proposals.perform(proposalOf(client, encodeRequest(words), false)))
        : `-${refusal.slice(0, -1)}`;
    const counts = /^\*2\r\n:(\d+)\r\n:(\d+)/.exec(reply);
    if (counts !== null) return { applied: Number(counts[1]), refused: Number(counts[2]) };
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      `the snapshot import failed: ${reply.slice(1).trimEnd()}. The records imported so far are valid. Fix the cause and send the snapshot again`,
    );
  }

  inFrontOf(driver: RequestDriver, narrow?: (slots: OwnedSlots) => SlotFilter): RequestDriver {
    return new StrictDriver(this.#proposals, driver, this.scanner, narrow, this.#framed);
  }

  /** Like inFrontOf(), but `driver` gets all transactions and blocking commands. */
  plainInFrontOf(driver: RequestDriver): RequestDriver {
    return new StrictDriver(this.#proposals, driver, this.scanner);
  }

  /** Returns true if the log is known to remain below a version until a member changes. */
  withholds(logVersion: number): boolean {
    const { machine, member } = this.#parts;
    return (
      machine.store !== undefined && machine.logVersion < logVersion && !member.isVersionPending
    );
  }

  admit(session: Client, row: CommandRow, args: Arguments): void {
    const { fullName, facts, session: ofSession } = row;
    this.#requireNotBusy(session, row);
    // A member without a shard's state, such as a spare member, still knows where shards begin.
    const logVersion = Math.max(
      this.#parts.machine.logVersion,
      this.shards ? SHARD_LOG_VERSION : 0,
    );
    requireLogVersion(row, logVersion);
    const isChecked = facts.group === "scripting" && session.scriptPermissions !== undefined;
    if (isChecked && logVersion < LOG_VERSION.jsonAndSearch) {
      throw new CommandError(NEEDS_ALL_KEYS);
    }
    const name = fullName === "debug" ? `debug ${args.word(1)}` : fullName;
    const isOnKeys = facts.keys.first !== 0 || ON_OWN_TABLE.has(name);
    if (ofSession !== undefined && isOnKeys && !OWN_WAY.has(name)) {
      const advice = ALTERNATIVES.get(name) ?? (!this.coversAll && "a database that is not strict");
      throw new CommandError(
        `ERR strict databases do not support '${name}' yet; nothing was done${advice ? `. Use ${advice}` : ""}`,
      );
    }
    if (fullName === "swapdb" && this.shards !== undefined) {
      throw new CommandError(
        "ERR SWAPDB is not available in strict shards, because it cannot be atomic across shards; nothing was changed",
      );
    }
    if (fullName === "swapdb") this.#requireSpaceToSwap(args);
    const queued = fullName === "exec" ? session.transaction : undefined;
    if (this.#parts.disk?.isLost && (queued?.writes ?? row.write)) {
      throw new CommandError(DIRECTORY_LOST);
    }
    const runsScripts = queued?.runsScripts ?? WRITING_SCRIPTS.has(fullName);
    const writes = runsScripts || (queued?.writes ?? row.write);
    const refusal = (queued ?? row).denyOom
      ? this.#proposals.growthError(queued?.bytes ?? args.totalBytes)
      : writes && !FLUSHES.has(fullName)
        ? this.#parts.space?.writeError(runsScripts)
        : undefined;
    if (refusal !== undefined) throw new CommandError(refusal);
  }

  /** Records grow when they move above database 15, and no member may run out of memory for that. */
  #requireSpaceToSwap(args: Arguments): void {
    const indexes = [Number(args.text(1)), Number(args.text(2))];
    if (!(Math.max(...indexes) >= DATABASES)) return;
    const low = Math.min(...indexes);
    const keys = low < DATABASES ? (this.store?.databases[low]?.size ?? 0) : 0;
    const refusal = keys === 0 ? undefined : this.#proposals.growthError(keys * SWAP_GROWTH_BYTES);
    if (refusal !== undefined) throw new CommandError(refusal);
  }

  /**
   * Refuses PING and the commands of a transaction during a long script, as Redis does. The log
   * refuses commands on keys. Commands about the node keep working, so that it can be inspected.
   */
  #requireNotBusy(session: Client, { fullName, facts }: CommandRow): void {
    if (session.transaction === undefined && fullName !== "ping") return;
    const { busy } = this.group;
    if (busy === undefined || facts.flags.includes("allow_busy")) return;
    // A plain client can still use the other shards.
    if (this.shards?.isForwarded(session) !== true) throw new CommandError(busy.message);
  }

  /** Answers FUNCTION STATS without the log, if this member is running a long script. */
  #busyStatistics({ protocol }: Client, args: Arguments): LaterReply | undefined {
    if (args.word(1) !== "stats" || this.group.busy === undefined) return undefined;
    const scripts = this.store?.scripts as LogScripts | undefined;
    if (scripts?.busyWith === undefined) return undefined;
    const reply = new RespWriter();
    reply.protocol = protocol;
    writeStatistics(scripts, reply);
    return laterBytes(Promise.resolve(reply.view()));
  }

  run(session: Client, row: CommandRow, args: Arguments): LaterReply {
    const words = args.copy();
    if (row.write) session.hasStrictWrite = true;
    if (row.facts.flags.includes("blocking")) {
      const parts = {
        lines: this.#lines,
        runtime: this.#parts.runtime,
        clients: this.#server!.clients,
        errorReply: (error: unknown) => this.#proposals.errorReplies(error, 1, session),
        member: this.group,
        blocked: session.onBlocked,
        failed: (line: Uint8Array) => this.counters.countError(line, row.fullName),
      };
      const attempt = this.#attempt.bind(this, session, this.#router?.slotFor(session, words));
      return new BlockedClient({ ...parts, attempt }, session.id, words).reply;
    }
    const isRead = !row.write && row.facts.changesValue !== true;
    const { numbered } = session;
    session.numbered = undefined;
    if (isRead && row.facts.group === "search") {
      const { readableKeys } = session;
      const query = proposalOf(session, encodeRequest(words), true);
      const slot = this.#router?.slotFor(session, words);
      return this.#proposals.readInSlices({ ...query, slot, readableKeys }, session);
    }
    const permissions = row.facts.group === "scripting" ? session.scriptPermissions : undefined;
    return numbered === undefined && permissions === undefined
      ? this.#runWords(session, words, isRead, row.facts.readsClock)
      : this.#runAsTransaction(
          session,
          words,
          { once: numbered, permissions },
          this.#router?.slotFor(session, words),
        );
  }

  /** See BlockedParts.attempt(). */
  async #attempt(
    session: Client,
    slot: number | undefined,
    waiter: WaiterId,
    words?: readonly Uint8Array[],
  ): Promise<Done> {
    const commands = words && [{ database: session.database, request: encodeRequest(words) }];
    const attempt = { waiter, commands: commands ?? [] };
    // The end of a wait is announced to this shard, even if the key has moved to another.
    const { replies, waitRequest } = await this.#transactions.propose(
      session,
      attempt,
      words && slot,
    );
    return { replies: joined(decodeReplies(replies)!), waitRequest };
  }

  /** Without `reply`, the reply is always deferred. */
  watch(session: Client, args: Arguments, reply?: RespWriter): LaterReply | undefined {
    const keys = args.copy().slice(1);
    const slot = this.#router?.slotForKeys(session, keys);
    if (reply === undefined || !this.#transactions.watchNow(session, keys)) {
      return this.#transactions.watch(session, keys, slot);
    }
    reply.ok();
    return undefined;
  }

  exec(session: Client, transaction: EndedTransaction, runQueued: RunQueued): LaterReply {
    // A key in this node's own table could change before the transaction is committed.
    if (transaction.watchesLocalKeys) throw new CommandError(MIXED_KINDS);
    if (transaction.queue.writes) session.hasStrictWrite = true;
    const slot = this.#router?.slotForExec(session, transaction);
    return this.#transactions.exec(session, transaction, runQueued, slot);
  }

  notifyWith(watch: CommandWatch<EmbeddedStore> | undefined): void {
    this.#watch = watch;
    const { store } = this.#parts.machine;
    if (store !== undefined) store.watch = watch;
  }

  /** Reports the commands that run slowly on this member's table, unless it is catching up. */
  reportSlowRuns(log: SlowRunLog): void {
    const { timer } = this.#parts.machine;
    timer.log = log;
    timer.isCurrent = () => this.group.appliesNewEntry;
  }

  /** Must be called before the first command. */
  attach(server: ServerHooks): void {
    this.#server = server;
    this.#showScripts();
  }

  #showScripts(): void {
    const scripts = this.#parts.machine.store?.scripts as LogScripts | undefined;
    if (scripts !== undefined) scripts.lua.rights.monitors = this.#server?.monitors;
  }

  /**
   * Delivers a message that a script has published. Messages are dropped while this member catches
   * up, because its clients subscribed after they were published.
   */
  publish(...message: Parameters<PublishMessage>): void {
    if (this.group.appliesNewEntry) this.#server?.publish(...message);
  }

  codeOf(digest: string): Uint8Array | undefined {
    return this.#parts.codeOf?.(digest);
  }

  #runWords(
    session: Client,
    words: readonly Uint8Array[],
    isRead: boolean,
    readsClock = false,
  ): LaterReply {
    return laterBytes(Promise.resolve(this.#perform(session, words, isRead, readsClock)));
  }

  /** Runs one command. Throws CommandError CROSSSLOT. */
  #perform(
    client: ProposalClient,
    words: readonly Uint8Array[],
    isRead: boolean,
    readsClock = false,
  ) {
    const proposal = proposalOf(client, encodeRequest(words), isRead, readsClock);
    const slot = this.#router?.slotFor(client, words);
    return this.#proposals.perform(slot === undefined ? proposal : { ...proposal, slot }, client);
  }

  /**
   * Runs a command that carries more than a plain proposal can: the number of a write that runs at
   * most once, or the permissions for a script.
   */
  async #runAsTransaction(
    session: Client,
    words: readonly Uint8Array[],
    extra: Pick<StrictTransaction, "once" | "permissions">,
    slot: number | undefined,
  ): LaterReply {
    try {
      const { database } = session;
      const commands = [{ database, request: encodeRequest(words) }];
      const [answer] = (await this.#transactions.run(session, { ...extra, commands }, slot))!;
      return (reply) => reply.raw(answer!);
    } catch (error) {
      return (reply) => reply.raw(this.#proposals.errorReplies(error, 1, session));
    }
  }
}
