/** Strict databases for the clients of this member: any member takes any command. */
import { toHex } from "../base/hex.ts";
import { latin1 } from "../base/latin1.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { describeStrict } from "../doors/described-strict.ts";
import { addStrictMetrics } from "../doors/metrics/strict-metrics.ts";
import {
  encodeRequest,
  type KernelDriver,
  type LaterReply,
  laterBytes,
} from "../engine/kernel-driver.ts";
import { followReplyLimit } from "../engine/store-settings.ts";
import { EntropyError } from "../entropy/entropy-error.ts";
import type { ScriptMonitors } from "../scripts/script-host.ts";
import { sizeOf } from "../server/admission.ts";
import type { ClientState, NumberedWrite } from "../server/client-state.ts";
import type { ClientRegistry } from "../server/clients.ts";
import { Redirects } from "../server/clustering/redirects.ts";
import { Replication } from "../server/clustering/replication.ts";
import { recoverStrict } from "../server/commands/ringlet/recovery.ts";
import type {
  DescribingHost,
  RequestDriver,
  StrictDoor,
  StrictRow,
  StrictSeries,
} from "../server/strict-door.ts";
import { isOfAllKeys } from "../server/tickets/grant.ts";
import type { Arguments } from "../store/arguments.ts";
import { ChangeStreams } from "../store/changes/streams.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import { CommandError, type CommandFacts } from "../store/commands/command.ts";
import { commands } from "../store/commands/commands.ts";
import type { CodeOf } from "../store/commands/scripting/by-digest.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { BlockedClient } from "./blocked-client.ts";
import { ClientTransactions, databaseOf } from "./client-transactions.ts";
import { requireLogVersion } from "./command-version.ts";
import { CrossDatabaseGuard } from "./cross-database-guard.ts";
import type { Proposal } from "./entry.ts";
import type { Freshness } from "./freshness.ts";
import { LUA_COMMANDS } from "./lua-commands.ts";
import type { StrictMachine } from "./machine.ts";
import type { StrictMember } from "./member.ts";
import { joined } from "./proposal-runner.ts";
import { type Done, Proposals } from "./proposals.ts";
import { TAKE_RECORDS } from "./records.ts";
import { RequestScanner } from "./request-scanner.ts";
import { type LogScripts, SCRIPT_READS, type TellMessage } from "./scripts.ts";
import { type ProposalClient, proposalOf, StrictDriver } from "./strict-driver.ts";
import { TableCounters } from "./table-counters.ts";
import { decodeReplies } from "./transaction.ts";
import { type WaiterId, WaitingLines } from "./waiting-lines.ts";

export interface DatabasesParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly runtime: Runtime;
  readonly settings: Settings;
  /** Which databases they are. */
  readonly databases: ReadonlySet<number>;
  /** The script with a digest, in lower case; undefined: this member has not heard of it. Left out: it knows none. */
  readonly codeOf?: CodeOf;
  /** How old reads may be that this member answers by itself. */
  readonly freshness?: Pick<Freshness, "ms">;
  /** See StrictDoor. */
  readonly disk?: StrictDoor["disk"];
}

/** Commands of the session on keys that have a way of their own here. */
const OWN_WAY: ReadonlySet<string> = new Set(["migrate", "watch"]);
/** Those that look at the table of the node, though no argument of theirs counts as a key. */
const ON_OWN_TABLE: ReadonlySet<string> = new Set(["debug object", "debug populate"]);
const NOBODY: ProposalClient = { database: 0, protocol: 2, noTouch: true, reads: "newest" };
const NEEDS_ALL_KEYS =
  "NOPERM scripts in strict databases need a ticket for all keys and commands; nothing was run";

export class StrictDatabases implements StrictDoor {
  readonly group: StrictMember;
  readonly changes: ChangeStreams;
  readonly counters = new TableCounters(() => this.#lines.counts);
  readonly describe = (host: DescribingHost) => describeStrict(this, host);
  readonly recover = (word: string | undefined) => recoverStrict(this.group, word);
  readonly addMetrics = addStrictMetrics;
  readonly redirects: StrictDoor["redirects"] = (parts) =>
    new Redirects({ ...parts, strict: this });
  readonly replication: StrictDoor["replication"] = (parts) =>
    new Replication({ ...parts, group: this.group });
  readonly order = (proposal: Proposal) => this.#proposals.propose(proposal);
  readonly watch: StrictDoor["watch"] = (session, args) =>
    this.#transactions.watch(session, wordsOf(args).slice(1));
  readonly concerns: StrictDoor["concerns"] = (...all) => this.#transactions.concerns(...all);
  readonly exec: StrictDoor["exec"] = (...all) => this.#transactions.exec(...all);
  readonly #parts: DatabasesParts;
  readonly #guard: CrossDatabaseGuard;
  readonly #scanner: RequestScanner;
  readonly #proposals: Proposals;
  readonly #transactions: ClientTransactions;
  readonly #lines: WaitingLines;
  #hear: TellMessage = () => {};
  #monitors: ScriptMonitors | undefined;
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
    this.#guard = new CrossDatabaseGuard(parts.databases);
    this.#proposals = new Proposals(parts);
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
      hurry: member.hurry,
    });
    machine.waiting = this.#lines;
    machine.onError = this.counters.countError;
    const setReplyLimit = followReplyLimit(settings, () => machine.store);
    machine.onStore((store) => {
      setReplyLimit();
      this.#lines.moveTo(store);
      this.changes.moveTo(store);
      this.counters.moveTo(store);
      store.watch = this.#watch;
      this.#showScripts();
    });
    const plain = commands.filter(
      ({ name, subcommands, flags, logVersion }) =>
        subcommands === undefined &&
        logVersion === undefined &&
        !flags.includes("blocking") &&
        !this.#guard.concerns(name),
    );
    this.#scanner = new RequestScanner(
      plain.map((command) => ({
        name: command.name,
        writes: command.flags.includes("write") || keepsResults(command),
        readsClock: command.readsClock === true,
        runsLua: LUA_COMMANDS.has(command.name),
        calls: this.counters.counterFor(command.name),
      })),
    );
  }

  covers(database: number): boolean {
    return this.#parts.databases.has(database);
  }

  get disk(): StrictDoor["disk"] {
    return this.#parts.disk;
  }

  get staleMs(): number | undefined {
    return this.#parts.freshness?.ms;
  }

  async runFor(
    client: ProposalClient,
    words: readonly Uint8Array[],
    isRead: boolean,
  ): Promise<Uint8Array> {
    return this.#proposals.perform(proposalOf(client, encodeRequest(words), isRead));
  }

  get series(): StrictSeries | undefined {
    return this.#parts.databases.size === DATABASES ? this.#series : undefined;
  }

  catchUp(): Promise<void> {
    return this.#proposals.catchUp().catch(() => undefined);
  }

  /** See RecordsLog. */
  async takeRecords(frames: Uint8Array): Promise<{ applied: number; refused: number }> {
    const [database] = this.#parts.databases;
    const client = { ...NOBODY, database: database! };
    const words = [new TextEncoder().encode(TAKE_RECORDS), frames];
    const reply = this.#proposals.hasRoom(frames.length)
      ? latin1(await this.runFor(client, words, false))
      : "-OOM used memory > 'maxmemory'";
    const counts = /^\*2\r\n:(\d+)\r\n:(\d+)/.exec(reply);
    if (counts !== null) return { applied: Number(counts[1]), refused: Number(counts[2]) };
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      `applying the snapshot broke off: ${reply.slice(1).trimEnd()}. What was applied is right by itself; send the snapshot again when the cause is mended`,
    );
  }

  storeOf(index: number): EmbeddedStore | undefined {
    return this.covers(index) ? this.#parts.machine.store : undefined;
  }

  inFrontOf(driver: KernelDriver): RequestDriver {
    return new StrictDriver(this.#proposals, driver, this.#scanner);
  }

  check(session: ClientState, row: StrictRow, args: Arguments): void {
    const { fullName, facts, session: ofSession } = row;
    if (this.#guard.concerns(fullName)) this.#guard.check(databaseOf(session), fullName, args);
    if (!this.covers(session.database)) return;
    requireLogVersion(row, this.#parts.machine.logVersion);
    if (facts.group === "scripting" && session.ticket !== undefined) {
      if (!isOfAllKeys(session.ticket.grant)) throw new CommandError(NEEDS_ALL_KEYS);
    }
    const name = fullName === "debug" ? `debug ${args.word(1)}` : fullName;
    const isOnKeys = facts.keys.first !== 0 || ON_OWN_TABLE.has(name);
    if (ofSession !== undefined && isOnKeys && !OWN_WAY.has(name)) {
      throw new CommandError(
        `ERR strict databases do not have '${name}' yet; nothing was done. Use a database that is not strict`,
      );
    }
    const queued = fullName === "exec" ? session.transaction : undefined;
    if ((queued ?? row).denyOom && !this.#proposals.hasRoom(queued?.bytes ?? sizeOf(args))) {
      throw new CommandError("OOM command not allowed when used memory > 'maxmemory'.");
    }
  }

  checkOfScript(database: number, fullName: string, args: Arguments): void {
    this.#guard.checkOfScript(database, fullName, args);
  }

  run(
    session: ClientState,
    row: StrictRow,
    args: Arguments,
    clients: Pick<ClientRegistry, "setWaiting" | "get">,
  ): LaterReply {
    if (row.facts.flags.includes("blocking")) {
      const parts = {
        lines: this.#lines,
        runtime: this.#parts.runtime,
        clients,
        proposals: this.#proposals,
        member: this.group,
        failed: (line: Uint8Array) => this.counters.countError(line, row.fullName),
      };
      const attempt = this.#attempt.bind(this, session);
      return new BlockedClient({ ...parts, attempt }, session.facts.id, wordsOf(args)).reply;
    }
    const words = wordsOf(args);
    const isRead = !row.write && !keepsResults(row.facts);
    const { numbered } = session;
    session.numbered = undefined;
    return numbered === undefined
      ? this.#runWords(session, words, isRead, row.facts.readsClock)
      : this.#runOnce(session, words, numbered);
  }

  /** See BlockedParts. */
  async #attempt(
    session: ClientState,
    waiter: WaiterId,
    words?: readonly Uint8Array[],
  ): Promise<Done> {
    const commands = words && [{ database: session.database, request: encodeRequest(words) }];
    const { replies, waitRequest } = await this.#transactions.propose(session, {
      waiter,
      commands: commands ?? [],
    });
    return { replies: joined(decodeReplies(replies)!), waitRequest };
  }

  get keyWatch(): CommandWatch<EmbeddedStore> | undefined {
    return this.#watch;
  }
  set keyWatch(watch: CommandWatch<EmbeddedStore> | undefined) {
    this.#watch = watch;
    const { store } = this.#parts.machine;
    if (store !== undefined) store.watch = watch;
  }

  onMessage(hear: TellMessage): void {
    this.#hear = hear;
  }

  showScriptsTo(monitors: ScriptMonitors): void {
    this.#monitors = monitors;
    this.#showScripts();
  }

  #showScripts(): void {
    const scripts = this.#parts.machine.store?.scripts as LogScripts | undefined;
    if (scripts !== undefined) scripts.lua.rights.monitors = this.#monitors;
  }

  /** A script has published a message. While this member catches up with the others, its clients have come later than that. */
  tell(...message: Parameters<TellMessage>): void {
    if (this.group.isReady) this.#hear(...message);
  }

  codeOf(digest: string): Uint8Array | undefined {
    return this.#parts.codeOf?.(digest);
  }

  manageScripts(session: ClientState, args: Arguments): LaterReply {
    const isRead = SCRIPT_READS.has(args.word(1));
    return this.#runWords(session, wordsOf(args), isRead);
  }

  killScript(isFunction: boolean): LaterReply {
    return this.group.killScript(isFunction).then(
      () => (reply) => reply.ok(),
      (error: unknown) => (reply) => reply.raw(this.#proposals.errorReplies(error, 1)),
    );
  }

  #runWords(
    session: ClientState,
    words: readonly Uint8Array[],
    isRead: boolean,
    readsClock = false,
  ): LaterReply {
    const proposal = proposalOf(session, encodeRequest(words), isRead, readsClock);
    return laterBytes(Promise.resolve(this.#proposals.perform(proposal)));
  }

  /** A write that is run if it was not before, and has the same reply then. */
  async #runOnce(
    session: ClientState,
    words: readonly Uint8Array[],
    once: NumberedWrite,
  ): LaterReply {
    try {
      const { database } = session;
      const commands = [{ database, request: encodeRequest(words) }];
      const [answer] = (await this.#transactions.run(session, { once, commands }))!;
      return (reply) => reply.raw(answer!);
    } catch (error) {
      return (reply) => reply.raw(this.#proposals.errorReplies(error, 1));
    }
  }
}

/** Whether a read keeps what it has found in the value, as PFCOUNT does: all members do, or none. */
const keepsResults = ({ redisServer }: CommandFacts): boolean => redisServer?.changesValue === true;

const wordsOf = (args: Arguments): readonly Uint8Array[] =>
  Array.from({ length: args.length }, (_, index) => args.bytes(index));
