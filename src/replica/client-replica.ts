/** The replica of one client. It answers reads from the copy, and keeps a feed while it is in use. */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import type { Timer } from "../base/runtime.ts";
import type { Call } from "../client/call.ts";
import { listen } from "../client/listen.ts";
import type { LiveSource } from "../client/live/live-api.ts";
import type { NodeConnection, Waiter } from "../client/pipelined-client.ts";
import type { Replica, ReplicaState } from "../client/replica-api.ts";
import type { ReplicaClient, ReplicaHook } from "../client/replica-hook.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import type { Commands } from "../client/transaction.ts";
import { Backoff } from "../link/backoff.ts";
import {
  type CopyPosition,
  formatPosition,
  parsePosition,
} from "../store/changes/copy-protocol.ts";
import type { KeyCopy } from "../store/changes/key-copy.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { CopyLink } from "./copy-link.ts";
import { HeldConnection } from "./held-connection.ts";
import { LiveReads } from "./live-reads.ts";
import { LocalCopy, UNREAD } from "./local-copy.ts";
import { ReadGate } from "./read-gate.ts";
import { isLasting, refusalOf } from "./refusal.ts";
import type { ReplicaSettings } from "./replica-options.ts";
import { type LocalRead, Routing } from "./routing.ts";

export interface ReplicaPlatform {
  /** Returns a new instance of types.wasm. Rejects with RingletError. */
  readonly loadKernel: () => Promise<KernelExports>;
  readonly warn: (message: string) => void;
}

/** The number of confirmations that are requested within `maxStaleMs`. */
const TICKS = 4;
/** After this many ms without a read, the replica sends no barriers, and does not reconnect. */
const IDLE_MS = 10_000;
/** After this many ms in the idle mode, the feed ends too. The copy stays, for the next catch-up. */
const UNUSED_MS = 60_000;
/** The delays before another feed is requested, in ms. They start again after a stable feed. */
const RETRY_MS = { reconnectMinMs: 100, reconnectMaxMs: 5000 } as const;
const LASTING_RETRY_MS = 60_000;
/** After `ready` has waited for this many ms, it rejects with the next temporary failure. */
const READY_MS = 10_000;
/** The token of a client that does not know its position. No copy has reached it. */
const LATEST = "latest";

export class ClientReplica implements Replica, ReplicaHook {
  error: RingletError | undefined;
  localReads = 0;
  remoteReads = 0;
  readonly live: LiveSource["live"];
  readonly #client: ReplicaClient;
  readonly #platform: ReplicaPlatform;
  readonly #settings: ReplicaSettings;
  readonly #routing: Routing;
  readonly #gate: ReadGate;
  readonly #live: LiveReads;
  readonly #backoff = new Backoff(RETRY_MS);
  readonly #resetListeners = new Set<() => void>();
  readonly #warned = new Set<string>();
  /** The main connection, without the gate. */
  #main: NodeConnection | undefined;
  #copy: LocalCopy | undefined;
  #link: CopyLink | undefined;
  #links = 0;
  #known: CopyPosition | undefined;
  #denied: ReadonlySet<string> = new Set();
  #ready:
    | { since: number; promise: Promise<void>; settle: (error?: RingletError) => void }
    | undefined;
  /** Undefined while the replica is idle. */
  #ticker: Timer | undefined;
  /** Requests the next feed or, in the idle mode, ends the present one. */
  #timer: Timer | undefined;
  #idleTicks = 0;
  /** When the feed delivered its first commit, and when the next may start, in monotonic ms. */
  #loadedAt = Number.POSITIVE_INFINITY;
  #notBefore = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(client: ReplicaClient, platform: ReplicaPlatform, settings: ReplicaSettings) {
    this.#client = client;
    this.#platform = platform;
    this.#settings = settings;
    this.#routing = new Routing(settings.prefixes);
    this.#gate = new ReadGate({
      runtime: client.runtime,
      maxStaleMs: settings.maxStaleMs,
      ask: (isLatest, ended) =>
        this.#link!.ask(isLatest, (reply) => {
          this.#known = reply?.position ?? this.#known;
          ended(reply);
        }),
      freshened: () => this.#freshened(),
    });
    this.#live = new LiveReads({
      routing: this.#routing,
      main: () => {
        if (this.#isClosed) throw closed();
        return client.main();
      },
      read: (read) => this.#readAll([read], "bytes")?.[0],
      mayHaveExpired: (keys) => this.#mayHaveExpired(keys),
    });
    this.live = this.#live.create as LiveSource["live"];
  }

  get state(): ReplicaState {
    if (this.#isClosed) return "closed";
    if (this.error !== undefined) return "refused";
    if (this.#ticker === undefined) return "idle";
    if (this.#gate.isFresh) return "fresh";
    return this.#link?.isLoaded ? "stale" : "loading";
  }

  get ready(): Promise<void> {
    this.#use();
    const error = this.#isClosed ? closed() : this.error;
    if (error !== undefined) return Promise.reject(error);
    if (this.#gate.isFresh) return Promise.resolve();
    if (this.#ready === undefined) {
      let settle!: (error?: RingletError) => void;
      const promise = new Promise<void>((resolve, reject) => {
        settle = (error) => (error === undefined ? resolve() : reject(error));
      });
      this.#ready = { since: this.#client.runtime.monotonic(), promise, settle };
    }
    return this.#ready.promise;
  }

  get token(): string {
    const { position } = this.#gate;
    return position === undefined ? LATEST : formatPosition(position);
  }

  sync(token?: string | null): Promise<void> {
    const wanted = typeof token === "string" ? parsePosition(token) : undefined;
    const own = this.#gate.position;
    // An index alone is not enough: after a restore, it belongs to other writes.
    const isComparable = own && own.history === wanted?.history && own.term === wanted.term;
    if (isComparable && own.index >= wanted.index) return Promise.resolve();
    return new Promise((resolve) => this.#gate.hold(false, resolve));
  }

  onReset(listener: () => void): () => void {
    return listen(this.#resetListeners, listener);
  }

  wrap(connection: NodeConnection, isMain: boolean): NodeConnection {
    if (isMain) {
      // The feed moves to the new connection at the next tick.
      this.#stop();
      this.#main = connection;
    }
    const isStillMain = () => connection === this.#main;
    return new HeldConnection(connection, {
      hold: (deliver) => this.#gate.hold(isStillMain(), deliver),
      readLocally: (commands, call) => isStillMain() && this.#answer(commands, call),
      sending: (commands) => {
        if (!isStillMain()) return undefined;
        this.#gate.beforeCommand();
        return this.#routing.track(commands);
      },
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#rest();
    this.#stop();
    this.#copy = undefined;
    this.#settleReady(closed());
    this.#live.changed();
  }

  /** Answers a command, or a transaction of reads, from the copy. Returns false if it cannot. */
  #answer(commands: Commands, waiter: Waiter): boolean {
    const call = waiter as Call;
    const isSingle = commands.length === 1;
    const reads: LocalRead[] = [];
    for (const command of isSingle ? commands : commands.slice(1, -1)) {
      const read = this.#routing.plan(command);
      if (read === undefined) return false;
      reads.push(read);
    }
    const replies = reads.length === 0 ? undefined : this.#readAll(reads, call.format);
    if (replies === undefined) return false;
    if (isSingle) call.take(replies[0], this.#copy!.isNull);
    else {
      for (const reply of ["OK", ...reads.map(() => "QUEUED"), replies]) call.take(reply, false);
    }
    return true;
  }

  /** Returns the replies from the copy, or undefined if the server must run the reads. */
  #readAll(reads: readonly LocalRead[], format: AnyFormat): unknown[] | undefined {
    this.#use();
    const replies: unknown[] = [];
    for (const read of reads) {
      const reply = this.#mayRead(read) ? this.#copy!.read(read, format) : UNREAD;
      if (reply === UNREAD) {
        this.remoteReads += reads.length;
        return undefined;
      }
      replies.push(reply);
    }
    this.localReads += reads.length;
    return replies;
  }

  #mayRead(read: LocalRead): boolean {
    if (!this.#gate.isFresh || this.#routing.isAfterWrite(read)) return false;
    return !this.#denied.has(read.row.fullName) && !this.#mayHaveExpired(read.keys);
  }

  /** The copy never expires a key, because another client may just have extended its time. */
  #mayHaveExpired(keys: readonly string[]): boolean {
    return this.#gate.mayHavePassed(this.#copy!.expiryOf(keys));
  }

  /** Records a use of the copy, and activates an idle replica. */
  #use(): void {
    this.#idleTicks = 0;
    if (this.#ticker !== undefined || this.#isClosed) return;
    const { runtime } = this.#client;
    this.#timer?.cancel();
    this.#ticker = runtime.every(this.#settings.maxStaleMs / TICKS, () => this.#tick());
    if (this.#link?.isLoaded) this.#gate.open();
    else this.#connect();
  }

  #tick(): void {
    if (this.#live.isWatched || this.#ready !== undefined) this.#idleTicks = 0;
    if (++this.#idleTicks * (this.#settings.maxStaleMs / TICKS) > IDLE_MS) {
      this.#rest();
      this.#timer = this.#client.runtime.after(UNUSED_MS, () => this.#stop());
      return;
    }
    if (this.#link?.isLoaded) this.#gate.tick();
    else this.#connect();
    this.#live.tick(this.#gate.isFresh);
  }

  #rest(): void {
    this.#ticker?.cancel();
    this.#timer?.cancel();
    this.#ticker = undefined;
    this.#gate.close();
  }

  /** Requests a feed, unless there is one or it is too early. */
  #connect(): void {
    const { runtime, main } = this.#client;
    if (this.#link !== undefined || runtime.monotonic() < this.#notBefore) return;
    // This calls wrap() if the client has no open main connection.
    main();
    const link: CopyLink = new CopyLink({
      id: ++this.#links,
      connection: this.#main!,
      settings: this.#settings,
      known: this.#known,
      load: () => this.#load(link),
      isIdle: () => this.#ticker === undefined,
      changed: (key) => this.#live.note(key),
      committed: (commit, term, index) => this.#committed(commit, term, index),
      reset: () => {
        this.#known = undefined;
        this.#live.changed();
        callEach(this.#resetListeners);
      },
      denied: (names) => {
        this.#denied = names;
        this.#live.changed();
      },
      ended: (error) => this.#ended(error),
    });
    this.#link = link;
    link.start();
  }

  async #load(link: CopyLink): Promise<KeyCopy> {
    if (this.#copy !== undefined) return this.#copy.keys;
    const { runtime, codec } = this.#client;
    const copy = new LocalCopy(await this.#platform.loadKernel(), runtime.randomBytes(16), codec);
    if (link === this.#link) this.#copy = copy;
    return copy.keys;
  }

  #committed(commit: number, term: string, index: number): void {
    this.#live.flush();
    this.#gate.committed(commit, term, index);
    // The first commit may come from a member that lags, so it confirms nothing.
    if (commit > 1 && this.#known !== undefined && index > this.#known.index) {
      this.#known = { history: this.#known.history, term, index };
    }
    if (commit !== 1) return;
    this.error = undefined;
    this.#loadedAt = this.#client.runtime.monotonic();
    if (this.#ticker !== undefined) this.#gate.open();
  }

  #freshened(): void {
    this.#settleReady();
    this.#live.changed();
  }

  #ended(cause: RingletError): void {
    const { runtime } = this.#client;
    const now = runtime.monotonic();
    this.#backoff.resetIfStable(now - this.#loadedAt);
    const refusal = refusalOf(cause, this.#settings);
    const delayMs = refusal && isLasting(refusal) ? LASTING_RETRY_MS : this.#backoff.next(runtime);
    this.#notBefore = now + delayMs;
    if (refusal !== undefined) this.#refuse(refusal);
    else if (now - (this.#ready?.since ?? now) > READY_MS) this.#settleReady(cause);
    this.#timer?.cancel();
    if (this.#ticker !== undefined) this.#timer = runtime.after(delayMs, () => this.#connect());
    this.#stop();
  }

  /** Discards the copy, which the client may no longer be allowed to have. */
  #refuse(error: RingletError): void {
    this.error = error;
    this.#copy = undefined;
    this.#settleReady(error);
    if (this.#warned.has(error.code)) return;
    this.#warned.add(error.code);
    this.#platform.warn(`ringlet: ${error.message}`);
  }

  /** Ends the feed. Reads go to the server until a new feed has been confirmed. */
  #stop(): void {
    this.#link?.stop();
    this.#link = undefined;
    this.#loadedAt = Number.POSITIVE_INFINITY;
    this.#gate.close();
  }

  #settleReady(error?: RingletError): void {
    this.#ready?.settle(error);
    this.#ready = undefined;
  }
}

const closed = (): RingletError =>
  new RingletError("CLOSED", "the client is closed, so its replica has no copy; nothing was sent");
