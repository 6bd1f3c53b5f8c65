// Queues and sends the invalidation messages of one client.
//
//   RESP3   push: invalidate, keys
//   RESP2   Pub/Sub message: __redis__:invalidate, keys. Only a REDIRECT target can receive it.
//
// A null in place of the keys tells the client to flush its whole cache.

import { fromLatin1 } from "../../base/latin1.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { TrackedClient } from "./tracked-client.ts";

export interface InvalidationsHost {
  readonly clients: { get(id: number): TrackedClient | undefined };
  readonly runtime: Pick<Runtime, "endOfTurn" | "after">;
}

/** A target of REDIRECT that is connected to another member. */
export interface RemoteTarget {
  readonly isClosed: boolean;
  readonly unsentBytes: number;
  /** Calls `write` once for each protocol, and later `onClosed` if it finds the target gone. */
  push(write: (to: RespWriter) => void, onClosed: () => void): void;
}

/** Messages are queued here while the recipient has more than this many unread bytes. */
const MAX_UNSENT_BYTES = 256 * 1024;
/** A longer queue is replaced by one message that flushes the client's cache. */
const MAX_QUEUED_BYTES = 4 * 1024 * 1024;
/** The size of a queued key apart from its name, in memory and at most in a message. */
const KEY_BYTES = 48;
/** The time after which a recipient that reads slowly is tried again, in ms. */
const RETRY_MS = 50;
/** The longest time that a message waits for the reply to a write that may have caused it, in ms. */
const MAX_WRITE_WAIT_MS = 250;

export class Invalidations {
  readonly #host: InvalidationsHost;
  readonly #client: TrackedClient;
  /** The ID of the client that receives the messages, or 0 for the client itself. */
  redirect = 0;
  remoteTarget: RemoteTarget | undefined;
  /** Set when the target of REDIRECT was found to have disconnected. */
  isBroken = false;
  /**
   * True while a read is in progress. Its reply may hold the old value of an invalidated key, so
   * the messages must follow that reply.
   */
  isHeld = false;
  /** The number of earlier commands that hold the messages like `isHeld`, until their replies. */
  heldBy = 0;
  /**
   * The keys of each write in progress. Their messages follow its reply, as in Redis, unless the
   * write blocks. A write without keys is a flush.
   */
  readonly writes = new Set<readonly string[]>();
  /** The keys by BCAST prefix. Each key without a prefix has its own message, as in Redis. */
  readonly #keys = new Map<string | undefined, Set<string>>();
  #bytes = 0;
  #isFlush = false;
  #isScheduled = false;
  /** Runs while the messages wait for the reply to a write. */
  #writeTimer: Timer | undefined;
  /** Set while the queue counts as output of a recipient that does not read. Ends that. */
  #uncount: (() => void) | undefined;

  constructor(host: InvalidationsHost, client: TrackedClient) {
    this.#host = host;
    this.#client = client;
  }

  add(key: string, prefix?: string): void {
    if (this.#isFlush) return;
    const keys = this.#keys.get(prefix) ?? new Set();
    if (keys.has(key)) return;
    this.#keys.set(prefix, keys.add(key));
    this.#bytes += KEY_BYTES + key.length;
    if (this.#bytes > MAX_QUEUED_BYTES) this.addAll();
    else this.#schedule();
  }

  /** Invalidates the client's whole cache. */
  addAll(): void {
    this.clear();
    this.#isFlush = true;
    this.#bytes = KEY_BYTES;
    this.#schedule();
  }

  clear(): void {
    this.#uncount?.();
    this.#uncount = undefined;
    this.#keys.clear();
    this.#bytes = 0;
    this.#isFlush = false;
    this.#writeTimer?.cancel();
    this.#writeTimer = undefined;
  }

  /**
   * Ends the hold. The messages are appended to `reply` if possible, so that a client never reads
   * from its cache between the reply to its write and the invalidation.
   */
  release(reply: RespWriter | undefined): void {
    this.isHeld = false;
    if (!this.#maySend || this.#awaitsWrite()) return;
    const isAppended = this.redirect === 0 && this.#client.protocol === 3 && reply !== undefined;
    if (isAppended && reply.length + this.#bytes < reply.limitBytes) {
      this.#write(reply);
      this.clear();
    } else this.#schedule();
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0 && !this.#isFlush;
  }

  get #maySend(): boolean {
    return !this.isHeld && this.heldBy === 0 && !this.isEmpty;
  }

  /** Returns true if the messages wait for the reply to a write, and limits that wait. */
  #awaitsWrite(): boolean {
    if (this.writes.size === 0 || this.redirect !== 0) return false;
    const queued = [...this.#keys.values()];
    const isQueued = (key: string) => queued.some((keys) => keys.has(key));
    const isCause = (keys: readonly string[]) =>
      keys.length === 0 ? this.#isFlush : keys.some(isQueued);
    if (![...this.writes].some(isCause)) return false;
    this.#writeTimer ??= this.#host.runtime.after(MAX_WRITE_WAIT_MS, () => {
      this.#writeTimer = undefined;
      this.writes.clear();
      this.#schedule();
    });
    return true;
  }

  #schedule(delayMs?: number): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const send = () => {
      this.#isScheduled = false;
      if (this.#maySend && !this.#awaitsWrite()) this.#send();
    };
    if (delayMs === undefined) this.#host.runtime.endOfTurn(send);
    else this.#host.runtime.after(delayMs, send);
  }

  #send(): void {
    const target = this.#target();
    if (target === undefined) this.#reportBroken();
    else if (target.unsentBytes > MAX_UNSENT_BYTES) {
      if ("session" in target) this.#uncount ??= target.addQueue?.(() => this.#bytes);
      this.#schedule(RETRY_MS);
      return;
    } else if (!("session" in target)) {
      const onClosed = () => {
        if (this.remoteTarget === target) this.#reportBroken();
      };
      target.push((push) => this.#write(push), onClosed);
    } else if (target.protocol === 3 || (this.redirect !== 0 && target.session.isSubscribed)) {
      target.push((push) => this.#write(push));
    }
    this.clear();
  }

  /** Returns the recipient, or undefined if it has disconnected. */
  #target(): TrackedClient | RemoteTarget | undefined {
    if (this.redirect === 0) return this.#client;
    const { remoteTarget } = this;
    if (remoteTarget !== undefined) return remoteTarget.isClosed ? undefined : remoteTarget;
    const target = this.#host.clients.get(this.redirect);
    return target?.session.closing ? undefined : target;
  }

  #reportBroken(): void {
    this.isBroken = true;
    if (this.#client.protocol !== 3) return;
    this.#client.push((push) => {
      push.push(2);
      push.bulk("tracking-redir-broken");
      push.integer(this.redirect);
    });
  }

  #write(to: RespWriter): void {
    if (this.#isFlush) writeMessage(to, undefined);
    const { permissions } = this.#client.session;
    for (const [prefix, queued] of this.#keys) {
      // A client must not learn the names of keys that it cannot read. Tracking checks the database.
      const keys = [...queued].filter(
        (name) =>
          permissions?.selectors.some((one) => one.covers({ kind: "read", name })) !== false,
      );
      if (prefix === undefined) for (const key of keys) writeMessage(to, [key]);
      else if (keys.length !== 0) writeMessage(to, keys);
    }
  }
}

function writeMessage(to: RespWriter, keys: readonly string[] | undefined): void {
  if (to.protocol === 3) {
    to.push(2);
    to.bulk("invalidate");
  } else {
    to.array(3);
    to.bulk("message");
    to.bulk("__redis__:invalidate");
  }
  if (keys === undefined) {
    to.null();
    return;
  }
  to.array(keys.length);
  for (const key of keys) to.bulk(fromLatin1(key));
}
