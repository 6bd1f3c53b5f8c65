/** Strict databases for the clients of this member: any member takes any command. */
import { toHex } from "../base/hex.ts";
import { latin1 } from "../base/latin1.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { describeStrict } from "../doors/described-strict.ts";
import { addStrictMetrics } from "../doors/metrics/strict-metrics.ts";
import type { ClientRegistry } from "../doors/resp/clients.ts";
import { recoverStrict } from "../doors/resp/commands/ringlet/recovery.ts";
import { encodeRequest, type Feeder, type LaterReply, laterBytes } from "../doors/resp/feeder.ts";
import type { NumberedWrite, Session } from "../doors/resp/session.ts";
import {
  type DescribingHost,
  type DoorFeeder,
  MIXED_KINDS,
  type StrictDoor,
  type StrictRow,
  type StrictSeries,
} from "../doors/resp/strict-door.ts";
import type { Transaction } from "../doors/resp/transaction.ts";
import { isOfAllKeys } from "../doors/tickets/grant.ts";
import { EntropyError } from "../entropy/entropy-error.ts";
import type { WatchedKey } from "../ring/commands/execute-request.ts";
import type { Arguments } from "../store/arguments.ts";
import { ChangeStreams } from "../store/changes/streams.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import { CommandError, type CommandFacts } from "../store/commands/command.ts";
import { commands } from "../store/commands/commands.ts";
import type { CodeOf } from "../store/commands/scripting/by-digest.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { BlockedClient } from "./blocked-client.ts";
import { Border } from "./border.ts";
import { StrictFeeder, type UnitClient, unitOf } from "./feeder.ts";
import type { Freshness } from "./freshness.ts";
import type { StrictMachine } from "./machine.ts";
import type { StrictMember } from "./member.ts";
import { TAKE_RECORDS } from "./records.ts";
import { RequestScanner } from "./request-scanner.ts";
import { SCRIPT_READS, SCRIPTS_IN_LOG, type TellMessage } from "./scripts.ts";
import { decodeReplies, encodeTransaction, type StrictTransaction } from "./transaction.ts";
import { joined } from "./unit-runner.ts";
import { type Done, errorReplies, Units } from "./units.ts";
import { type WaiterId, WaitingLines } from "./waiting-lines.ts";
import type { PlacedKey } from "./watches.ts";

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
const NOBODY: UnitClient = { database: 0, protocol: 2, noTouch: true, reads: "newest" };
const NEEDS_ALL_KEYS =
  "NOPERM scripts in strict databases need a ticket for all keys and commands; nothing was run";

export class StrictDatabases implements StrictDoor {
  readonly group: StrictMember;
  readonly changes: ChangeStreams;
  readonly describe = (host: DescribingHost) => describeStrict(this, host);
  readonly recover = (word: string | undefined) => recoverStrict(this.group, word);
  readonly addMetrics = addStrictMetrics;
  readonly #parts: DatabasesParts;
  readonly #border: Border;
  readonly #scanner: RequestScanner;
  readonly #units: Units;
  readonly #lines: WaitingLines;
  #hear: TellMessage = () => {};
  #watch: CommandWatch<EmbeddedStore> | undefined;
  readonly #series: StrictSeries = {
    resume: async (name) => {
      const fresh = toHex(this.#parts.runtime.randomBytes(16));
      const [found] = (await this.#transact(NOBODY, { resume: { name, fresh } }))!;
      return latin1(found!);
    },
    claim: async (once) => (await this.#transact(NOBODY, { once }))!.length === 0,
  };

  constructor(parts: DatabasesParts) {
    this.#parts = parts;
    this.group = parts.member;
    this.#border = new Border(parts.databases);
    this.#units = new Units(parts);
    const { machine, member, runtime, settings } = parts;
    this.changes = new ChangeStreams({
      ...{ store: machine.store, runtime },
      maxBytes: () => settings.get("changesBufferBytes"),
    });
    this.#lines = new WaitingLines({
      self: toHex(runtime.randomBytes(8)),
      runtime,
      hurry: member.hurry,
    });
    machine.waiting = this.#lines;
    machine.onStore((store) => {
      this.#lines.moveTo(store);
      this.changes.moveTo(store);
      store.watch = this.#watch;
    });
    const plain = commands.filter(
      ({ name, subcommands, flags }) =>
        subcommands === undefined && !flags.includes("blocking") && !this.#border.concerns(name),
    );
    this.#scanner = new RequestScanner(
      plain.map((command) => ({
        name: command.name,
        writes: command.flags.includes("write") || keepsResults(command),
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
    client: UnitClient,
    words: readonly Uint8Array[],
    isRead: boolean,
  ): Promise<Uint8Array> {
    return this.#units.perform(unitOf(client, encodeRequest(words), isRead));
  }

  get series(): StrictSeries | undefined {
    return this.#parts.databases.size === DATABASES ? this.#series : undefined;
  }

  catchUp(): Promise<void> {
    return this.#units.catchUp().catch(() => undefined);
  }

  /** See RecordsLog. */
  async takeRecords(frames: Uint8Array): Promise<{ applied: number; refused: number }> {
    const [database] = this.#parts.databases;
    const client = { ...NOBODY, database: database! };
    const words = [new TextEncoder().encode(TAKE_RECORDS), frames];
    const reply = this.#units.hasRoom(frames.length)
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

  inFrontOf(feeder: Feeder): DoorFeeder {
    return new StrictFeeder(this.#units, feeder, this.#scanner);
  }

  check(session: Session, row: StrictRow, args: Arguments): void {
    const { fullName, facts, session: ofSession } = row;
    if (this.#border.concerns(fullName)) this.#border.check(databaseOf(session), fullName, args);
    if (!this.covers(session.database)) return;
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
    if (row.denyOom && !this.#units.hasRoom(sizeOf(args))) {
      throw new CommandError("OOM command not allowed when used memory > 'maxmemory'.");
    }
  }

  checkOfScript(database: number, fullName: string, args: Arguments): void {
    this.#border.checkOfScript(database, fullName, args);
  }

  run(
    session: Session,
    row: StrictRow,
    args: Arguments,
    clients: Pick<ClientRegistry, "setWaiting">,
  ): LaterReply {
    if (row.facts.flags.includes("blocking")) {
      const parts = { lines: this.#lines, runtime: this.#parts.runtime, clients };
      const attempt = this.#attempt.bind(this, session);
      return new BlockedClient({ ...parts, attempt }, session.facts.id, wordsOf(args)).reply;
    }
    const words = wordsOf(args);
    const isRead = !row.write && !keepsResults(row.facts);
    const { numbered } = session;
    session.numbered = undefined;
    return numbered === undefined
      ? this.#runWords(session, words, isRead)
      : this.#runOnce(session, words, numbered);
  }

  /** See BlockedParts. */
  async #attempt(session: Session, waiter: WaiterId, words?: readonly Uint8Array[]): Promise<Done> {
    const commands = words && [{ database: session.database, request: encodeRequest(words) }];
    const { replies, wish } = await this.#propose(session, { waiter, commands: commands ?? [] });
    return { replies: joined(decodeReplies(replies)!), wish };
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

  /** A script has published a message. While this member catches up with the others, its clients have come later than that. */
  tell(...message: Parameters<TellMessage>): void {
    if (this.group.isReady) this.#hear(...message);
  }

  codeOf(digest: string): Uint8Array | undefined {
    return this.#parts.codeOf?.(digest);
  }

  manageScripts(session: Session, args: Arguments): LaterReply {
    const isRead = SCRIPT_READS.has(args.word(1));
    return this.#runWords(session, wordsOf(args), isRead);
  }

  #runWords(session: Session, words: readonly Uint8Array[], isRead: boolean): LaterReply {
    const unit = unitOf(session, encodeRequest(words), isRead);
    return laterBytes(Promise.resolve(this.#units.perform(unit)));
  }

  /** A write that is run if it was not before, and has the same reply then. */
  async #runOnce(session: Session, words: readonly Uint8Array[], once: NumberedWrite): LaterReply {
    try {
      const { database } = session;
      const commands = [{ database, request: encodeRequest(words) }];
      const [answer] = (await this.#transact(session, { once, commands }))!;
      return (reply) => reply.raw(answer!);
    } catch (error) {
      return (reply) => reply.raw(errorReplies(error, 1));
    }
  }

  async watch(session: Session, args: Arguments): LaterReply {
    const { member, machine } = this.#parts;
    const { database } = session;
    const keys = wordsOf(args)
      .slice(1)
      .map((key) => ({ database, key }));
    const versions = () => keys.map((key) => ({ ...key, version: machine.versionOf(key) }));
    try {
      let watched = versions();
      if (!member.wasNewest) {
        await this.#units.catchUp();
        watched = versions();
      }
      const missing = watched.filter(({ version }) => !isThere(version));
      if (missing.length !== 0) {
        // Every member has to look after them.
        const made = await this.#transact(session, { watch: missing });
        const text = new TextDecoder();
        const later = missing.map((key, at) => ({ ...key, version: text.decode(made![at]) }));
        watched = [...watched.filter(({ version }) => isThere(version)), ...later];
        session.watched.onceCleared(() => this.#release(session, missing));
      }
      session.watched.addInRing(watched, undefined);
      return (reply) => reply.ok();
    } catch (error) {
      return (reply) => reply.raw(errorReplies(error, 1));
    }
  }

  concerns(
    { database }: Session,
    { commands: queued, names }: Transaction,
    watched: readonly WatchedKey[],
  ): boolean {
    const selects = names.flatMap((name, at) => (name === "select" ? [queued[at]!] : []));
    const all = [database, ...selects.map((args) => selected(args, database))];
    return [...all, ...watched.map((key) => key.database)].some((one) => this.covers(one));
  }

  async exec(
    runHere: (command: readonly Uint8Array[], reply: RespWriter) => void,
    session: Session,
    { commands: queued, names }: Transaction,
    watched: readonly WatchedKey[],
  ): LaterReply {
    let { database } = session;
    const onKeys: { database: number; request: Uint8Array }[] = [];
    const places = queued.map((args, index) => {
      const name = names[index]!;
      if (name === "select") database = selected(args, database);
      if (!isOnKeys(name) && !SCRIPTS_IN_LOG.has(name)) return undefined;
      return onKeys.push({ database, request: encodeRequest(args) }) - 1;
    });
    const all = [...onKeys, ...watched];
    if (all.some((one) => !this.covers(one.database))) {
      return (reply) => reply.error(MIXED_KINDS);
    }
    try {
      const replies =
        all.length === 0 ? [] : await this.#transact(session, { watched, commands: onKeys });
      if (replies === undefined) return (reply) => reply.nullArray();
      return (reply) => {
        reply.array(queued.length);
        for (const [index, place] of places.entries()) {
          if (place === undefined) runHere(queued[index]!, reply);
          else reply.raw(replies[place]!);
        }
      };
    } catch (error) {
      return (reply) => reply.raw(errorReplies(error, 1));
    }
  }

  /** Nobody waits for that; it comes behind the transaction that the keys were watched for. */
  #release(session: Session, release: readonly PlacedKey[]): void {
    Promise.resolve()
      .then(() => this.#transact(session, { release }))
      .catch(() => undefined);
  }

  /** Undefined: a watched key has changed. Rejects with StrictError. */
  async #transact(
    session: UnitClient,
    transaction: Partial<StrictTransaction>,
  ): Promise<readonly Uint8Array[] | undefined> {
    return decodeReplies((await this.#propose(session, transaction)).replies);
  }

  #propose(session: UnitClient, transaction: Partial<StrictTransaction>): Promise<Done> {
    const bytes = encodeTransaction(transaction);
    return this.#units.propose({ ...unitOf(session, bytes, false), isTransaction: true });
  }
}

/** Whether a read keeps what it has found in the value, as PFCOUNT does: all members do, or none. */
const keepsResults = ({ redisServer }: CommandFacts): boolean => redisServer?.changesValue === true;

/** Whether a version is that of a key that was there. */
const isThere = (version: string): boolean => /^\d/.test(version);

const KEYSPACE: ReadonlySet<string> = new Set(commands.map(({ name }) => name));
const isOnKeys = (fullName: string): boolean => KEYSPACE.has(fullName.replace(/\|.*/, ""));

const wordsOf = (args: Arguments): readonly Uint8Array[] =>
  Array.from({ length: args.length }, (_, index) => args.bytes(index));

function sizeOf(args: Arguments): number {
  let bytes = 0;
  for (let index = 0; index < args.length; index++) bytes += args.size(index);
  return bytes;
}

/** The database that the next command of a client works on, which a transaction may have queued. */
function databaseOf({ database, transaction }: Session): number {
  const at = transaction?.names.lastIndexOf("select") ?? -1;
  return at < 0 ? database : selected(transaction!.commands[at]!, database);
}

/** The database that SELECT selects; the one before where it will fail. */
function selected(args: readonly Uint8Array[], before: number): number {
  const text = latin1(args[1]!);
  return /^(?:[0-9]|1[0-5])$/.test(text) ? Number(text) : before;
}
