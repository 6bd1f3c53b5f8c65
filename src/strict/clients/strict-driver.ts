/**
 * The fast path for strict databases, which wraps a listener's KernelDriver. The plain commands of
 * an input chunk become one proposal, without being dispatched. So do whole transactions, SELECT,
 * and blocking commands that are likely to find data (see FramedRun). All other requests, such as
 * connection commands, go to the wrapped driver.
 */

import { Copies } from "../../base/copies.ts";
import { joined } from "../../codec/concat.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import {
  type Client,
  type RequestDriver,
  replyProtocolOf,
  type SessionClient,
} from "../../engine/client.ts";
import type { FeedOutcome, KernelDriver, LaterReply } from "../../engine/kernel-driver.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Proposal } from "../log/entry.ts";
import { TransactionEncoder } from "../log/transaction.ts";
import type { OwnedSlots } from "../shards/owned-slots.ts";
import { FramedRun, requestsIn, type Unit } from "./framed-run.ts";
import { MAX_UNLIMITED_COMMANDS, PipelineWindow } from "./pipeline-window.ts";
import { type RequestScanner, type SlotFilter, scanModeOf } from "./request-scanner.ts";
import { UnitScanner } from "./unit-scanner.ts";

/** Runs the proposals that a StrictDriver creates. */
export interface ProposalTaker {
  /** The maximum length of an argument. */
  readonly maxBulkBytes: number;
  /** The maximum size of a transaction. */
  readonly maxRequestBytes: number;
  /** The maximum size of the requests that enter the log together. */
  readonly maxProposalBytes: number;
  /** Returns true if there is enough memory and disk space for writes, which add data if `grows`. */
  admits(bytes: number, grows: boolean): boolean;
  /** The table, unless it is missing or must not be read now. */
  readonly settledStore: EmbeddedStore | undefined;
  /** The slots whose commands may run here. Undefined without shards. */
  readonly slots: OwnedSlots | "none" | undefined;
  /** Runs a proposal of `count` requests. Returns false if the client must wait for the replies. */
  serve(
    client: SessionClient,
    proposal: Proposal,
    count: number,
    share?: WindowShare,
  ): boolean | LongRead;
}

/** Runs the FramedRuns that a StrictDriver creates. */
export interface FramedRunTaker {
  /** Returns true, once, if the client's next unit has been tried and must not be framed again. */
  declines(client: SessionClient): boolean;
  /**
   * Runs the proposal of a run whose body the scanner has just scanned. Returns false if the client
   * must wait for the replies. `append` may add pushes to them.
   */
  serve(
    client: SessionClient,
    run: FramedRun,
    proposal: Proposal,
    share?: WindowShare,
    append?: (replies: RespWriter) => void,
  ): boolean;
}

/** The number of costly commands in a proposal, and the window that admitted them. */
export interface WindowShare {
  readonly window: PipelineWindow;
  readonly commands: number;
}

/**
 * A read that has used up its slice, or whose last reply is still being produced. The requests after
 * it have not run.
 */
export interface LongRead {
  /** The number of bytes of the proposal that were consumed. */
  readonly consumed: number;
  readonly later: LaterReply;
  /** False if `later` writes nothing, and only waits for the next slice. */
  readonly hasReply: boolean;
}

/** The client settings that a proposal carries. */
export type ProposalClient = Pick<
  Client,
  | "database"
  | "protocol"
  | "needsResp2"
  | "noTouch"
  | "reads"
  | "isEncrypted"
  | "onSlotsMoved"
  | "origin"
>;

export const proposalOf = (
  client: ProposalClient,
  bytes: Uint8Array,
  isRead: boolean,
  readsClock = false,
  runsLua?: boolean,
  isTransaction = false,
): Proposal => ({
  database: client.database,
  protocol: replyProtocolOf(client),
  noTouch: client.noTouch,
  isRead,
  isTransaction,
  readsClock,
  runsLua,
  reads: client.reads,
  isEncrypted: client.isEncrypted,
  origin: client.origin,
  // Copies that set these fields keep the shape of the object, which V8 needs for fast access.
  isFull: false,
  slot: undefined,
  routedBy: undefined,
  segments: undefined,
  bytes,
});

export class StrictDriver implements RequestDriver {
  readonly #databases: ProposalTaker;
  readonly #driver: RequestDriver;
  readonly #narrow: ((slots: OwnedSlots) => SlotFilter) | undefined;
  readonly #scanner: RequestScanner;
  readonly #framed: FramedRunTaker | undefined;
  readonly #units: UnitScanner;
  readonly #outcome: FeedOutcome = {
    consumed: 0,
    later: undefined,
    wanted: 0,
    stopped: false,
    again: undefined,
    broken: false,
  };
  readonly #windows = new WeakMap<SessionClient, PipelineWindow>();
  readonly #copies = new Copies();
  readonly #encoder = new TransactionEncoder();
  #requests = 0;

  /**
   * `narrow` can leave more commands of a shard to the wrapped driver. Without `framed`, that driver
   * gets all transactions, SELECT and blocking commands.
   */
  constructor(
    databases: ProposalTaker,
    driver: RequestDriver,
    scanner: RequestScanner,
    narrow?: (slots: OwnedSlots) => SlotFilter,
    framed?: FramedRunTaker,
  ) {
    this.#framed = framed;
    this.#units = new UnitScanner(scanner, databases);
    this.#narrow = narrow;
    this.#databases = databases;
    this.#driver = driver;
    this.#scanner = scanner;
  }

  get hostCommands(): number {
    return this.#driver.hostCommands + this.#requests;
  }

  get bytesAfterCommand(): number {
    return this.#driver.bytesAfterCommand;
  }

  scan(...args: Parameters<KernelDriver["scan"]>): number {
    return this.#driver.scan(...args);
  }

  feed(client: SessionClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    const { session } = client;
    // Commands that may be redirected with MOVED must be dispatched one by one.
    const { isMoved } = session;
    if (isMoved && session.reads !== "here") return this.#driver.feed(client, parts, total);
    if (session.strictTracker !== undefined) return this.#feedTracked(client, joined(parts));
    if (!session.isPlainAndStrict) return this.#driver.feed(client, parts, total);
    const databases = this.#databases;
    const scanner = this.#scanner;
    const bytes = joined(parts);
    const mode = scanModeOf(session);
    let at = 0;
    while (!client.mustWait?.()) {
      const { slots } = databases;
      if (slots === "none") break;
      const filter = slots && (this.#narrow?.(slots) ?? slots);
      scanner.scan(bytes, at, databases.maxBulkBytes, session, filter, mode);
      if (this.#units.isAtUnit(bytes) && this.#framed?.declines(client) === false) {
        const units = this.#units.scan(session, bytes, at, filter);
        const isPlain = units.every(({ kind }) => kind === "plain");
        const framed = isPlain ? undefined : this.#serveUnits(client, bytes, units);
        if (framed !== undefined) {
          at = framed.end;
          if (framed.isAnswered && at !== total) continue;
          this.#outcome.consumed = at;
          return this.#outcome;
        }
        scanner.scan(bytes, at, databases.maxBulkBytes, session, filter, mode);
      }
      const isLogged = !this.#isRead(session) || session.reads === "logged";
      const share =
        isLogged && scanner.costly !== 0 && scanner.count > 1
          ? this.#fit(client, bytes, at, () => session.database)
          : undefined;
      const { end, count, writes } = scanner;
      if (end === at || (writes && (isMoved || !databases.admits(end - at, scanner.grows)))) break;
      // The host proposes the requests one by one, so that only those that are too long fail.
      if (isLogged && count > 1 && end - at > databases.maxProposalBytes) break;
      if (writes) session.hasStrictWrite = true;
      const proposal = proposalOf(
        session,
        at === 0 && end === total ? bytes : bytes.subarray(at, end),
        this.#isRead(session),
        scanner.readsClock,
        scanner.runsLua,
      );
      session.observer?.starting(proposal.bytes);
      const served = databases.serve(client, proposal, count, share);
      // The requests after a long read will be fed again, so do not count them now.
      if (typeof served === "object") {
        scanner.rescan(proposal.bytes.subarray(0, served.consumed));
      }
      scanner.tally();
      this.#count(client, scanner.count, scanner.lastName);
      if (typeof served === "object") {
        return { ...this.#outcome, consumed: at + served.consumed, later: served.later };
      }
      at = end;
      if (served && at !== total) continue;
      this.#outcome.consumed = at;
      return this.#outcome;
    }
    const outcome = this.#driver.feed(client, at === 0 ? parts : [bytes.subarray(at)], total - at);
    outcome.consumed += at;
    return outcome;
  }

  /**
   * Returns true if the commands of the last scan can run as a read. SORT without STORE can, unless
   * the read may be stale.
   */
  #isRead({ reads }: Client): boolean {
    return !(reads === "newest" ? this.#scanner.changesData : this.#scanner.writes);
  }

  /** Serves consecutive reads or writes of a client with CLIENT TRACKING together, except in shards. */
  #feedTracked(client: SessionClient, bytes: Uint8Array): FeedOutcome {
    const { session } = client;
    const { slots } = this.#databases;
    const mayServe =
      slots === undefined && session.reads !== "logged" && this.#framed?.declines(client) === false;
    let at = 0;
    while (mayServe && !client.mustWait?.()) {
      const tracker = session.strictTracker;
      if (tracker === undefined) break;
      const { units, readKeys } = this.#units.scanTracked(session, tracker, bytes, at);
      if (units.length === 0) break;
      const served = this.#serveUnits(client, bytes, units, () =>
        readKeys === undefined ? (to) => tracker.afterWrites(to) : tracker.beforeReads(readKeys),
      );
      if (served === undefined) break;
      at = served.end;
      if (served.isAnswered && at !== bytes.length) continue;
      return { ...this.#outcome, consumed: at };
    }
    const outcome = this.#driver.feed(client, [bytes.subarray(at)], bytes.length - at);
    outcome.consumed += at;
    return outcome;
  }

  /**
   * Runs as many of the units as fit into one proposal. Returns undefined if they must take another
   * path. `track` is called before they run, and returns the `append` of FramedRunTaker.serve().
   */
  #serveUnits(
    client: SessionClient,
    bytes: Uint8Array,
    units: readonly Unit[],
    track?: () => (replies: RespWriter) => void,
  ): { readonly end: number; readonly isAnswered: boolean } | undefined {
    const { session } = client;
    const databases = this.#databases;
    const scanner = this.#scanner;
    let run = new FramedRun(bytes, units, this.#copies);
    scanner.rescan(run.body);
    let share: WindowShare | undefined;
    const isWatched = run.watched !== undefined;
    // The log limits the replies of a transaction after WATCH one by one, so it needs no window.
    const isLogged = !this.#isRead(session) || session.reads === "logged";
    if (isLogged && !isWatched && scanner.costly !== 0) {
      const { end } = scanner;
      const { window } = this.#fit(client, run.body, 0, (offset) => run.databaseAt(offset));
      // A shortened scan may omit the writes although it still has all costly commands.
      if (scanner.end < end) {
        const fitting = scanner.end;
        run = new FramedRun(bytes, run.unitsWithin(fitting, scanner.count), this.#copies);
        scanner.rescan(run.body);
        // The replies of a transaction beyond the window could be cut off, also those of its writes.
        if (scanner.end > fitting && scanner.costly > MAX_UNLIMITED_COMMANDS) return undefined;
      }
      if (scanner.costly !== 0) share = { window, commands: scanner.costly };
    }
    const { writes, readsClock, runsLua } = scanner;
    // READONLY allows stale reads, but a transaction always sees the newest data.
    if (!writes && session.reads === "here" && track === undefined) return undefined;
    if (writes && (session.isMoved || !databases.admits(run.body.length, scanner.grows)))
      return undefined;
    for (const unit of run.units) {
      const requests = requestsIn(unit);
      if (unit.kind === "transaction") this.#count(client, requests + 2, "exec");
      else this.#count(client, requests, unit.kind === "select" ? "select" : scanner.lastName);
    }
    if (writes) session.hasStrictWrite = true;
    const watched = isWatched && run.encodeWatched(session.database, this.#encoder);
    const { segments } = run;
    let proposal = watched
      ? proposalOf(session, this.#copies.of(watched), false, false, runsLua, true)
      : proposalOf(session, run.body, this.#isRead(session), readsClock, runsLua);
    const { database } = segments[0]!;
    if (segments.length > 1) proposal = { ...proposal, database, segments };
    else if (database !== proposal.database) proposal = { ...proposal, database };
    session.observer?.starting(run.requestsFrom(0));
    const isAnswered = this.#framed!.serve(client, run, proposal, share, track?.());
    return { end: run.inputEnd, isAnswered };
  }

  #count(client: SessionClient, requests: number, last: string): void {
    this.#requests += requests;
    if (requests !== 0) client.countCommands?.(requests, last);
  }

  /** Shortens the last scan, which began at `from`, to the client's window. */
  #fit(
    client: SessionClient,
    bytes: Uint8Array,
    from: number,
    databaseAt: (offset: number) => number,
  ): WindowShare {
    const scanner = this.#scanner;
    const { settledStore, maxBulkBytes } = this.#databases;
    let window = this.#windows.get(client);
    if (window === undefined) {
      window = new PipelineWindow();
      this.#windows.set(client, window);
    }
    const size = window.sizeFor(scanner, bytes, settledStore, databaseAt);
    if (size < scanner.costly) {
      const end = scanner.endOfCostly(size, client.session.reads === "logged");
      scanner.scan(bytes.subarray(0, end), from, maxBulkBytes, undefined, undefined, "atomic");
    }
    return { window, commands: scanner.costly };
  }
}
