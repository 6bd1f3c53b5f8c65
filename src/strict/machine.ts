/**
 * What the members of strict databases agree on: a table of its own, and which batches of each member are done. What an entry does depends on
 * the log and this state alone, so the limits of a node (memory, CONFIG) are looked at before something comes into the log.
 */
import { Copies } from "../base/copies.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import type { Logger } from "../base/logger.ts";
import type { CommandTable } from "../engine/command-table.ts";
import type { FeedOutcome } from "../engine/kernel-driver.ts";
import { DedupTable, type Turn } from "../group/dedup-table.ts";
import type { LogIndex } from "../raft/position.ts";
import type { Database } from "../store/database.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES, type KernelExports } from "../store/kernel/kernel.ts";
import { ANY_LINK, LATEST_STAMP } from "../store/kernel/kernel-ring.ts";
import { TablePages } from "../store/replication/table-pages.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import {
  type Batch,
  type BatchPlace,
  decodeEntry,
  knownLogVersion,
  type Proposal,
  type StateDigest,
} from "./entry.ts";
import { MovingState } from "./moving-state.ts";
import { ProposalRunner, type TakeReply } from "./proposal-runner.ts";
import type { Replies } from "./replies.ts";
import { keysIn, makeRoomFor } from "./room-for-keys.ts";
import type { RunSteps } from "./script-run.ts";
import { NeedsLog, ScriptTimeLimit } from "./script-time-limit.ts";
import type { EntryScripts } from "./script-writes.ts";
import type { LogScripts } from "./scripts.ts";
import { type StateTaker, takeFrames } from "./state-taker.ts";
import { UnloggedOutcomes } from "./unlogged-outcomes.ts";
import type { Waiting } from "./waiting-lines.ts";
import type { PlacedKey } from "./watches.ts";

export interface MachineParts {
  /** A kernel with all types, for one table. */
  makeKernel(): KernelExports;
  readonly table: CommandTable;
  readonly log: Logger;
  /** Has a table run scripts; left out: it runs none. */
  readonly addScripts?: (store: EmbeddedStore) => void;
  readonly ceilingBytes: number;
  readonly maxBulkBytes: number;
}

/** Who has asked for what is in the log. */
export interface RepliesWanted {
  /** What takes the replies to a batch; undefined: nobody here wants them. */
  repliesTo(batch: BatchPlace): Replies | undefined;
}

/** What became of an entry. */
export interface Applied {
  readonly time: number;
  /** Undefined: it was none. */
  readonly batch: Batch | undefined;
  /** "now": it was done. */
  readonly turn: Turn;
  /** The state here was another one than that of the leader. */
  readonly differs: boolean;
}

/** The same on all members. */
const MAX_SESSIONS = 4096;
/** Entries whose digests are remembered: the leader tells that of a state some entries ago. */
const DIGESTS = 8192;
/** Bytes of a part of the state, unless a single record takes more. */
const PART_BYTES = 256 * 1024;
/** V8 collects all garbage whenever buffers have grown by a few MB, and the system gives no memory for what is not used. */
const CHANGES_BLOCK_BYTES = 32 * 1024 * 1024;
const NOTHING = new Uint8Array(0);

interface Live {
  readonly secret: Uint8Array;
  readonly store: EmbeddedStore;
  readonly runner: ProposalRunner;
  isMoving: boolean;
}

export class StrictMachine {
  readonly #parts: MachineParts;
  #live: Live | undefined;
  #onStore: (store: EmbeddedStore) => void = () => {};
  /** Hears of the clients of all members that wait at keys. */
  waiting: Waiting | undefined;
  /** See ProposalRunner. */
  onError: ProposalRunner["onError"] = () => {};
  readonly timeLimit = new ScriptTimeLimit();
  readonly unlogged = new UnloggedOutcomes();
  #isSettled = true;
  #awaited: { readonly promise: Promise<void>; resolve(): void } | undefined;
  #sessions = new DedupTable(MAX_SESSIONS);
  #index: LogIndex = 0;
  #time = 0;
  #digest = 0;
  readonly #digests = new Float64Array(DIGESTS * 2);

  constructor(parts: MachineParts) {
    this.#parts = parts;
  }

  /** The table; undefined before the log has begun. */
  get store(): EmbeddedStore | undefined {
    return this.#live?.store;
  }

  /** Calls `listener` with each table that takes the place of the one before. */
  onStore(listener: (store: EmbeddedStore) => void): void {
    this.#onStore = listener;
  }

  /** The last entry that was applied. */
  get index(): LogIndex {
    return this.#index;
  }

  /**
   * Whether the table is exactly the state after `index`. It is not while the next entry is applied
   * in part, or has writes of scripts whose outcome is not committed. Nothing may read it then.
   */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Resolves at the next wake(), when the caller has to look at `isSettled` again. */
  nextChance(): Promise<void> {
    if (this.#awaited === undefined) {
      let resolve = (): void => {};
      const promise = new Promise<void>((done) => {
        resolve = done;
      });
      this.#awaited = { promise, resolve };
    }
    return this.#awaited.promise;
  }

  /** To be called when it has settled, and now and then. Returns whether anybody was waiting. */
  wake(): boolean {
    const awaited = this.#awaited;
    this.#awaited = undefined;
    awaited?.resolve();
    return awaited !== undefined;
  }

  /** The version by whose rules the next entry is applied. */
  get logVersion(): number {
    return this.#live?.store.logVersion ?? LOG_VERSION.initial;
  }

  get of(): StateDigest {
    return { index: this.#index, digest: this.#digest };
  }

  /** Whether keys of a database may expire with time. */
  hasVolatile(database: number): boolean {
    const table = this.#live?.store.databases[database];
    return table !== undefined && mayExpire(table);
  }

  get hasAnyVolatile(): boolean {
    return this.#live?.store.databases.some(mayExpire) === true;
  }

  /** Whether a batch was done, or will never be. */
  isDone(session: bigint, number: number): boolean {
    return this.#sessions.turnOf(session, number) === "done";
  }

  /** Nothing was done up to there. */
  beginAt(index: LogIndex): void {
    this.#live = undefined;
    this.#sessions = new DedupTable(MAX_SESSIONS);
    this.#time = 0;
    this.#digest = 0;
    this.unlogged.restore([]);
    this.#noteIndex(index);
  }

  /** An entry of the log that is none of ours (who the members are) passes. */
  pass(index: LogIndex): void {
    this.#noteIndex(index);
  }

  /**
   * Applies an entry that needs no outcome. `scripts`: see ScriptWrites; left out: this member runs
   * them, and tells nobody. Throws RingletError STRICT_BAD_ENTRY, STRICT_ENDLESS_SCRIPT.
   */
  apply(
    bytes: Uint8Array,
    index: LogIndex,
    wanted: RepliesWanted,
    scripts?: EntryScripts,
  ): Applied {
    return this.steps(bytes, index, wanted, scripts).next().value as Applied;
  }

  /** Counts the batch in an entry as done, without running any of its commands. */
  skip(bytes: Uint8Array, index: LogIndex): void {
    const entry = decodeEntry(bytes);
    if (entry.kind === "batch") this.#takeTurn(entry.batch, index);
    this.#noteIndex(index);
  }

  /** As apply(), for any entry. Only `scripts.run` makes it pause. */
  *steps(
    bytes: Uint8Array,
    index: LogIndex,
    wanted: RepliesWanted,
    scripts?: EntryScripts,
  ): RunSteps<Applied> {
    const entry = decodeEntry(bytes);
    this.#isSettled = false;
    const differs = this.#differs(entry.of);
    this.#time = Math.max(this.#time, entry.time);
    let turn: Turn = "now";
    if (entry.kind === "begin" && this.#live === undefined) {
      this.#live = this.#begin(entry.secret);
      this.#onStore(this.#live.store);
    }
    this.#live?.store.setNow(this.#time);
    if (entry.kind === "version") this.#switchTo(entry.version);
    const batch = entry.kind === "batch" ? entry.batch : undefined;
    if (batch !== undefined) turn = this.#takeTurn(batch, index);
    const run = scripts?.run;
    const changes = run && this.#live!.store.changes;
    // Followers of changes hear of the writes of scripts when they are final.
    changes?.hold(true);
    if (batch !== undefined && turn === "now")
      yield* this.#applyBatch(batch, index, wanted, scripts);
    if (run !== undefined) yield* run.end();
    changes?.hold(false);
    this.#noteIndex(index);
    return { time: this.#time, batch, turn, differs };
  }

  #switchTo(version: number): void {
    if (this.#live === undefined || version <= this.logVersion) return;
    this.#live.store.logVersion = version;
    this.#parts.log.info(`The strict databases use log version ${version} from here on.`, {
      entry: this.#index + 1,
    });
  }

  /** The work of a quiet moment, see EmbeddedStore. */
  keepHouse(): void {
    const store = this.#isSettled ? this.store : undefined;
    // What expires now is told, though no entry may come for long.
    store?.changes.expect();
    store?.tick();
    store?.free();
  }

  /**
   * Runs what changes nothing; the machine must be settled. `slicer`: see ProposalRunner.read(); left
   * out: all of it at once. Throws NeedsLog.
   */
  read(proposal: Proposal, take: TakeReply, slicer?: Slicer): FeedOutcome | undefined {
    const mayUseLog = this.logVersion !== LOG_VERSION.initial;
    this.timeLimit.begin(mayUseLog ? "local" : "read");
    const outcome = this.#live?.runner.read(proposal, take, slicer);
    if (!mayUseLog || !this.timeLimit.isExceeded) return outcome;
    outcome?.later?.then((write) => write.rest?.abandon());
    throw new NeedsLog();
  }

  /** See ProposalRunner. */
  versionOf(placed: PlacedKey): string {
    return this.#live?.runner.versionOf(placed) ?? "";
  }

  // ---- The whole state -----------------------------------------------------------------------------------------------

  /** The state in parts. Nothing may be applied until the last one was taken, or the generator was returned. */
  *parts(): Generator<Uint8Array, void, void> {
    const live = this.#live;
    yield this.#head(live);
    if (live === undefined) return;
    const { store } = live;
    const pages = new TablePages(store, PART_BYTES);
    const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PART_BYTES };
    try {
      for (let place = { database: 0, cursor: 0 }; place.database < DATABASES; ) {
        const page = pages.read(place, { ...pageOptions, isForDisk: true });
        place = page.next;
        for (const part of page.parts) if (part.length !== 0) yield part;
      }
    } finally {
      pages.release();
    }
  }

  /** The state while entries are applied; undefined: there is none yet, or it is read already. Throws OutOfMemory. */
  moving(): MovingState | undefined {
    const live = this.#live;
    if (live === undefined || live.isMoving) return undefined;
    const head = () => (this.#live === live ? this.#head(live) : undefined);
    const state = new MovingState(live.store, head, () => {
      live.isMoving = false;
    });
    live.isMoving = true;
    return state;
  }

  /** What a member must know before it takes pages of this state. */
  get beginning(): Uint8Array {
    const live = this.#live;
    const writer = new FieldWriter().integer(this.#time).bytes(live?.secret ?? NOTHING);
    for (const { size } of live?.store.databases ?? []) writer.integer(size);
    if (this.logVersion !== LOG_VERSION.initial) writer.integer(this.logVersion);
    return writer.done();
  }

  #head(live: Live | undefined): Uint8Array {
    const head = new FieldWriter().integer(this.#time).u32(this.#digest);
    head.bytes(this.#sessions.encode()).bytes(live?.secret ?? NOTHING);
    if (live === undefined) return head.done();
    const { store, runner } = live;
    head.u64(BigInt.asUintN(64, store.kernel.lastStampSeen())).bytes(runner.watches.encode());
    const scripts = scriptsOf(store);
    head.list(scripts?.remembered ?? []).list(scripts?.libraries.codes ?? []);
    head.bytes(runner.numbered.encode());
    if (store.logVersion === LOG_VERSION.initial) return head.done();
    return head.u32(store.logVersion).list(this.unlogged.encode(this.#index)).done();
  }

  /** Goes on with a state that was kept; no parts: nothing was done up to `index`. */
  resume(parts: readonly Uint8Array[], index: LogIndex): void {
    if (parts.length === 0) {
      this.beginAt(index);
      return;
    }
    const taker = this.restore(parts);
    for (const part of parts) taker.take(part);
    taker.finish(index);
  }

  /** Makes the state of its parts, and puts it in the place of what is here with finish(). `parts`: what will be taken, where that is known. */
  restore(parts: readonly Uint8Array[] = []): StateTaker {
    let hasHead = false;
    const changes: Uint8Array[] = [];
    const copies = new Copies(CHANGES_BLOCK_BYTES);
    let lastHead: Uint8Array | undefined;
    let live: Live | undefined;
    let time = 0;
    let digest = 0;
    let sessions = new DedupTable(MAX_SESSIONS);
    let stamp = 0n;
    let watches = NOTHING;
    let unlogged: Uint8Array[] = [];
    const takeHead = (part: Uint8Array): void => {
      hasHead = true;
      // What is read of it stays.
      const head = new FieldReader(part.slice());
      time = head.integer();
      digest = head.u32();
      sessions = DedupTable.decode(new FieldReader(head.bytes()), MAX_SESSIONS);
      const secret = head.bytes().slice();
      if (secret.length === 0) return;
      live ??= this.#begin(secret, keysIn(parts.slice(1)));
      live.store.setNow(time);
      stamp = head.u64();
      watches = head.bytes().slice();
      const scripts = scriptsOf(live.store);
      const remembered = head.list();
      scripts?.remember(remembered);
      // Earlier releases had neither functions nor numbered writes.
      if (head.isAtEnd) return;
      const libraries = head.list();
      scripts?.libraries.remember(libraries);
      live.runner.numbered.restore(head.bytes());
      if (head.isAtEnd) return;
      live.store.logVersion = knownLogVersion(head.u32());
      unlogged = head.list();
    };
    return {
      take: (part) => {
        if (hasHead) takeFrames(live!.store, part);
        else takeHead(part);
      },
      begin: (beginning) => {
        const reader = new FieldReader(beginning);
        time = reader.integer();
        const secret = reader.bytes().slice();
        const sizes: number[] = [];
        // The first release does not tell them.
        while (!reader.isAtEnd && sizes.length < DATABASES) sizes.push(reader.integer());
        live = this.#begin(secret, sizes);
        if (!reader.isAtEnd) live.store.logVersion = knownLogVersion(reader.integer());
        live.store.setNow(time);
      },
      takeMoving: ({ kind, bytes }) => {
        if (kind === "page") takeFrames(live!.store, bytes);
        else if (kind === "change") changes.push(copies.of(bytes));
        else lastHead = bytes.slice();
      },
      takeChange: () => {
        const change = changes.shift();
        if (change === undefined) takeHead(lastHead!);
        else takeFrames(live!.store, change);
        return change !== undefined;
      },
      finish: (index) => {
        live?.store.types?.followStamp(stamp);
        // Now that all keys are there, none of them counts as made.
        if (watches.length !== 0) live?.runner.watches.restore(watches);
        this.#live = live;
        this.#sessions = sessions;
        this.#time = time;
        this.#digest = digest;
        this.#digests.fill(0);
        this.unlogged.restore(unlogged);
        this.#noteIndex(index);
        if (live !== undefined) this.#onStore(live.store);
      },
    };
  }

  #begin(secret: Uint8Array, counts: readonly number[] = []): Live {
    const { makeKernel, table, log, ceilingBytes, maxBulkBytes, addScripts } = this.#parts;
    const store = new EmbeddedStore(makeKernel(), secret, { ceilingBytes, maxBulkBytes });
    store.logVersion = LOG_VERSION.initial;
    // The member that was asked has looked at their length, by a limit of its own.
    store.types!.readAnyLength();
    // Cursors of SCAN go on at every member.
    store.types!.randomSeed(0n);
    void store.walker;
    makeRoomFor(store, counts);
    addScripts?.(store);
    const scripts = scriptsOf(store);
    if (scripts !== undefined) scripts.supervisor.limit = this.timeLimit;
    const runner = new ProposalRunner(store, table, log);
    runner.onAttempt = (waiter, wanted) => this.waiting?.hear(waiter, wanted);
    runner.onError = (line, command) => this.onError(line, command);
    return { secret, store, runner, isMoving: false };
  }

  /** Counts a batch as done if it is its turn. */
  #takeTurn({ session, since, floor, number }: Batch, index: LogIndex): Turn {
    if (!this.#sessions.meet(session, since, floor, index)) return "forgotten";
    const turn = this.#sessions.turnOf(session, number);
    if (turn === "now" && this.#live !== undefined) this.#sessions.done(session, NOTHING);
    return turn;
  }

  *#applyBatch(
    batch: Batch,
    index: LogIndex,
    wanted: RepliesWanted,
    scripts: EntryScripts | undefined,
  ): RunSteps<void> {
    const live = this.#live;
    if (live === undefined) return;
    const { runner, store } = live;
    const { timeLimit } = this;
    store.types!.randomSeed(BigInt(index));
    const replies = wanted.repliesTo(batch);
    runner.setScripts(replies === undefined ? scripts : scripts && { ...scripts, told: undefined });
    if (replies !== undefined) this.waiting?.forgetWrites();
    // Replies wait for the clients that their unit serves.
    const form = replies === undefined ? "writes" : store.waits.isEmpty ? "joined" : "each";
    for (const proposal of batch.proposals(form)) {
      // The others do not run what only reads, so what that draws must not change what comes next.
      const drawn = proposal.isRead ? store.types!.randomState() : undefined;
      timeLimit.begin(proposal.isRead ? "read" : "entry");
      const waitRequest = yield* runner.steps(proposal, replies?.take);
      if (timeLimit.isExceeded && !proposal.isRead) throw timeLimit.error;
      replies?.end(waitRequest, this.waiting?.whenServed(), proposal.ends);
      if (drawn !== undefined) store.types!.randomSeed(drawn);
    }
    runner.setScripts(undefined);
    // Stamps count the writes: where one member has written something else, its next ones differ.
    this.#digest = mixed(this.#digest, Number(live.store.kernel.lastStampSeen() & 0xffffffffn));
  }

  #noteIndex(index: LogIndex): void {
    this.#index = index;
    this.#isSettled = true;
    const at = (index % DIGESTS) * 2;
    this.#digests[at] = index;
    this.#digests[at + 1] = this.#digest;
  }

  #differs({ index, digest }: StateDigest): boolean {
    const at = (index % DIGESTS) * 2;
    return index !== 0 && this.#digests[at] === index && this.#digests[at + 1] !== digest;
  }
}

const mayExpire = ({ volatileSize, withFieldsSize }: Database): boolean =>
  volatileSize + withFieldsSize !== 0;

const scriptsOf = ({ scripts }: EmbeddedStore): LogScripts | undefined =>
  scripts as LogScripts | undefined;

const mixed = (digest: number, word: number): number => {
  const product = Math.imul(digest ^ word, 0x9e3779b1);
  return (product ^ (product >>> 15)) >>> 0;
};
