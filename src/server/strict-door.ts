/** Databases whose commands a majority of the members agrees on, as the door knows them. src/strict/ has them. */
import type { HostPort } from "../base/host-port.ts";
import type { MetricRegistry } from "../base/metrics.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CatalogueRow } from "../engine/catalogue.ts";
import type { FeedClient, KernelDriver, LaterReply } from "../engine/kernel-driver.ts";
import type { Transaction } from "../engine/transaction.ts";
import type { DescribedGroup } from "../group/described-group.ts";
import type { WatchedKey } from "../ring/commands/execute-request.ts";
import type { ScriptMonitors } from "../scripts/script-host.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ChangeStreams } from "../store/changes/streams.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientState, NumberedWrite } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { Redirects, RedirectsParts } from "./clustering/redirects.ts";
import type { Replication, ReplicationParts } from "./clustering/replication.ts";
import type { AddedCounters } from "./statistics.ts";
import type { AgreedDatabases } from "./strict-group.ts";

/** The error of a transaction that has or watches keys of strict databases and of others. */
export const MIXED_KINDS =
  "ERR a transaction cannot have strict databases and others together; nothing was run";

/** A client of the door with what it has chosen. */
export interface SessionClient extends FeedClient {
  readonly session: ClientState;
  /** Nothing more of it runs before answer(). */
  awaitAnswer(): void;
  /** Sends the replies that awaitAnswer() has announced, which are there until this returns, and runs what has come since. */
  answer(replies: Uint8Array): void;
}

/** What takes the requests of clients. */
export interface RequestDriver extends Pick<KernelDriver, "scan" | "hostCommands"> {
  feed(
    client: SessionClient,
    parts: readonly Uint8Array[],
    total: number,
  ): ReturnType<KernelDriver["feed"]>;
}

/** A command as these databases look at it. */
export interface StrictRow extends CatalogueRow {
  /** Undefined for a command on keys. */
  readonly session: unknown;
  readonly denyOom: boolean;
}

export interface StrictSeries {
  /** Has a client go on with a series, or with a new one where nobody remembers it. The reply is its name, or the error. */
  resume(session: ClientState, name: string): LaterReply;
  /** Notes that a command with a number is about to run; false: it was noted before, and may have run. Rejects with RingletError. */
  claim(write: NumberedWrite): Promise<boolean>;
}

/** Who asks what there is to say of them. */
export interface DescribingHost {
  readonly runtime: Pick<Runtime, "now">;
  readonly clustering: {
    readonly serving: {
      peers(): readonly { readonly place: string; readonly address: HostPort }[];
    };
    readonly replication: { lagOf(place: string): number } | undefined;
  };
}

export interface StrictDoor extends AgreedDatabases {
  /** Has the log of this member outlive a loss of power; undefined: it is kept in memory only. */
  readonly disk: { sync(): Promise<void> } | undefined;
  /** How old reads may be that this member answers by itself, in ms; undefined: nobody knows. */
  readonly staleMs: number | undefined;
  /** What operators see of them; undefined: they have not begun. */
  describe(host: DescribingHost): DescribedGroup | undefined;
  /** Has this member decide alone, if `word` accepts what may be lost. Throws CommandError, which says that, and changes nothing. */
  recover(word: string | undefined): void;
  /** `view`: what describe() returns. */
  addMetrics(metrics: MetricRegistry, view: () => DescribedGroup | undefined): void;
  readonly counters: AddedCounters;
  /** What clients of Redis Cluster and of Sentinel need of them. They make it, so that a node without them does not load it. */
  redirects(parts: Omit<RedirectsParts, "strict">): Redirects;
  replication(parts: Omit<ReplicationParts, "group">): Replication;
  /** What changes in them, as this member takes it. */
  readonly changes: ChangeStreams;
  /** The table of a database as this member has it; undefined: it is none of them, or not there yet. */
  storeOf(index: number): EmbeddedStore | undefined;
  /** Stands in front of a feeder: takes the requests that go to these databases as they are. */
  inFrontOf(driver: KernelDriver): RequestDriver;
  /** Throws CommandError where these databases do not have a command, or one would pass over them. */
  check(session: ClientState, row: StrictRow, args: Arguments): void;
  /** The same for a command that a script of the node calls in a database, by its name in lower case. */
  checkOfScript(database: number, fullName: string, args: Arguments): void;
  /** Runs a command on keys of a client whose database is one of them. `clients`: where it is noted that it waits for data. */
  run(
    session: ClientState,
    row: StrictRow,
    args: Arguments,
    clients: Pick<ClientRegistry, "setWaiting" | "get">,
  ): LaterReply;
  /** Series of numbered writes that all members remember; undefined: only some databases are strict, and each member remembers its own. */
  readonly series: StrictSeries | undefined;
  /** Runs one command for who is no client of this door; what goes wrong is the reply. */
  runFor(
    client: Pick<ClientState, "database" | "protocol" | "noTouch" | "reads">,
    words: readonly Uint8Array[],
    isRead: boolean,
  ): Promise<Uint8Array>;
  /** SCRIPT EXISTS, FLUSH, LOAD and SHOW, which are about the scripts that all members know. */
  manageScripts(session: ClientState, args: Arguments): LaterReply;
  /** SCRIPT KILL or FUNCTION KILL. Replies when the script has ended on this member. */
  killScript(isFunction: boolean): LaterReply;
  /** Who wants to know what commands do to the keys of these databases; undefined: nobody. */
  keyWatch: CommandWatch<EmbeddedStore> | undefined;
  /** Calls `hear` with each message that a script of theirs publishes: every member has its own clients hear it. */
  onMessage(hear: (kind: "channel" | "shard", channel: Uint8Array, text: Uint8Array) => void): void;
  /** Has MONITOR show the commands of the scripts that this member runs. */
  showScriptsTo(monitors: ScriptMonitors): void;
  /** A script that these members know, by its digest in lower case. */
  codeOf(digest: string): Uint8Array | undefined;
  /** WATCH for such a client. */
  watch(session: ClientState, args: Arguments): LaterReply;
  /** Whether a transaction has a command on one of them, or depends on a key there. */
  concerns(session: ClientState, transaction: Transaction, watched: readonly WatchedKey[]): boolean;
  /** EXEC of such a transaction; `runHere` runs what has no keys. */
  exec(
    runHere: (command: readonly Uint8Array[], reply: RespWriter) => void,
    session: ClientState,
    transaction: Transaction,
    watched: readonly WatchedKey[],
  ): LaterReply;
}
