/**
 * The base class of all collections. It connects a collection to its state machine, emits events,
 * and proposes writes in the order of their calls.
 */

import { offAbort, onAbort } from "../base/on-abort.ts";
import { GroupError } from "../group/error.ts";
import type { Done, Hosted, HostedEvent, WaitOptions } from "../group/state/hosted.ts";
import type { Machine } from "../group/state/machine.ts";
import type { Commit, Version } from "../group/state/version.ts";
import type { LogIndex } from "../raft/position.ts";
import { FOLLOW, optionsOf, READ, SUBSCRIBE, WAIT } from "./call-options.ts";
import { CallOrder } from "./call-order.ts";
import {
  abortError,
  ClosedError,
  collectionError,
  collectionErrorOf,
  tooLargeError,
} from "./collection-error.ts";
import { type ChangeOrReset, type Followed, follow, versionFrom } from "./following.ts";
import type { MaybePromise } from "./value-format.ts";
import { Waits } from "./waits.ts";
import { When } from "./when.ts";

/** The state machine of a collection. `C` is the type of a change in its history. */
export interface CollectionMachine<C = unknown> extends Machine {
  /** The log index of the last command that changed the state. */
  readonly changedAt: LogIndex;
  /** Returns the changes after `version`, or undefined if the history no longer has all of them. */
  changesSince(version: Version): readonly Commit<C>[] | undefined;
}

type ChangeOf<M> = M extends CollectionMachine<infer C> ? C : never;

/** The result of every write to a collection. */
export interface Changed {
  /**
   * The position of this change in the group's log. Versions increase, and each change has its own.
   * A node that has reached this version sees the change, and `changes({ from: version })` resumes
   * after it. A version can be fractional if several changes were committed together.
   */
  readonly version: Version;
}

export interface ChangesOptions extends WaitOptions {
  /**
   * Starts after this version. Use 0 to start with the first change. By default, only future
   * changes are yielded.
   */
  readonly from?: Version | undefined;
}

/** An open state machine, and the options that it was opened with. */
export interface Opened<M extends CollectionMachine> {
  readonly name: string;
  readonly hosted: Hosted<M>;
  readonly canWrite: boolean;
  readonly maxEntryBytes: number;
  readonly groupId: string;
}

/**
 * The consistency of a read.
 *
 * - `local` reads this node's copy, which may be stale.
 * - `linearizable` sees every write that was acknowledged on any node before the call. It requires
 *   the group to have a leader.
 */
export type ReadConsistency = "local" | "linearizable";

export interface ReadOptions extends WaitOptions {
  /** The consistency of the read. Default: "local". */
  readonly consistency?: ReadConsistency | undefined;
}

export interface SubscribeOptions {
  /** Unsubscribes when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** If true, the listener is also called immediately with the current state. Default: false. */
  readonly immediate?: boolean | undefined;
}

export type CollectionEvent = "online" | "offline" | "change" | "closed";

/**
 * EventTarget with only its interface type, so that applications compile without the DOM types,
 * which declare the class.
 */
const Events: new () => EventTarget = EventTarget;

/**
 * The base class of all collections. `V` is the type of the value that `when.is()` tests.
 *
 * A collection emits the events `online`, `offline`, `change` and `closed`. One `change` event can
 * cover several changes of the contents.
 */
export abstract class Collection<M extends CollectionMachine, V> extends Events {
  readonly name: string;
  /** The id of the Raft group that replicates this collection. It is the same on all nodes. */
  readonly groupId: string;
  /** Waits for conditions, as in `await collection.when.online()`. */
  readonly when: When<V>;
  readonly #opened: Opened<M>;
  readonly #order = new CallOrder();
  readonly #waits: Waits;
  readonly #unwatch: () => void;
  #isClosed = false;
  /** The machine's `changedAt` at the time of the last `change` event. */
  #notifiedAt: LogIndex;

  constructor(opened: Opened<M>) {
    super();
    this.name = opened.name;
    this.groupId = opened.groupId;
    this.#opened = opened;
    this.#notifiedAt = this.machine.changedAt;
    this.#waits = new Waits(opened.hosted);
    this.when = new When(this.#waits, this, () => this.watched());
    this.#unwatch = opened.hosted.watch((event) => this.#onEvent(event));
  }

  /** Returns the value that `when.is()` tests. */
  protected abstract watched(): V;

  protected get machine(): M {
    return this.#opened.hosted.machine;
  }

  /**
   * The last version that this node has applied. Writes to other collections in the same group also
   * advance it.
   */
  get version(): Version {
    return this.#opened.hosted.version;
  }

  /** True if the group has a leader and this node has completed its initial catch-up. */
  get isOnline(): boolean {
    return !this.#isClosed && this.#opened.hosted.isOnline;
  }

  override addEventListener(
    type: CollectionEvent,
    listener: ((event: Event) => void) | EventListenerObject | null,
    options?: boolean | AddEventListenerOptions,
  ): void {
    super.addEventListener(type, listener, options);
  }

  /**
   * Waits until this node has applied every write that was acknowledged on any node before the
   * call. A local read after that is linearizable. Rejects with COLLECTION_OFFLINE,
   * COLLECTION_CLOSED or COLLECTION_ABORTED.
   */
  async catchUp(options: WaitOptions = {}): Promise<void> {
    optionsOf(WAIT, options);
    if (this.#isClosed) throw new ClosedError("none");
    await this.#ask(undefined, "none", options, () => this.#opened.hosted.catchUp(options));
  }

  /** Waits until the local copy is recent enough for the requested consistency. */
  protected async readable(options: ReadOptions): Promise<void> {
    const { consistency, signal } = optionsOf(READ, options);
    if (consistency === "linearizable") await this.catchUp({ signal });
  }

  /**
   * Closes this handle: it emits no further events and accepts no writes. The data stays in the
   * group.
   */
  async close(): Promise<void> {
    this.#close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Proposes a command, ordered after the commands of earlier calls. `given` becomes the `value` of
   * any error.
   */
  protected async propose(
    given: unknown,
    options: WaitOptions,
    prepare: () => MaybePromise<Uint8Array>,
  ): Promise<Done> {
    const { canWrite, hosted, maxEntryBytes } = this.#opened;
    optionsOf(WAIT, options);
    if (!canWrite) throw collectionError("COLLECTION_READ_ONLY", { value: given });
    this.#assertUsable(given, options);
    return this.#order.run(prepare(), async (bytes) => {
      this.#assertUsable(given, options);
      if (bytes.length > maxEntryBytes) {
        const size = { bytes: bytes.length, maxBytes: maxEntryBytes };
        throw tooLargeError("collection", size, { value: given });
      }
      return this.#ask(given, "unknown", options, () => hosted.propose(bytes, options));
    });
  }

  #assertUsable(given: unknown, { signal }: WaitOptions): void {
    if (this.#isClosed) throw new ClosedError("none", { value: given });
    if (signal?.aborted) throw abortError({ value: given, cause: signal.reason });
  }

  /**
   * Yields the result of `read` now and after each change, skipping states if the consumer is slow.
   * Ends when the collection is closed.
   */
  protected async *latest<R>(read: () => R, options: WaitOptions = {}): AsyncGenerator<R, void> {
    optionsOf(WAIT, options);
    for (;;) {
      const seen = this.machine.changedAt;
      yield read();
      const next = await this.until(() => this.machine.changedAt !== seen, options);
      if (next === "closed") return;
    }
  }

  /**
   * Yields every change in order until the collection is closed. `freeze` takes a snapshot of the
   * contents, which replaces changes that are no longer in the history.
   */
  protected follow<S>(
    options: ChangesOptions,
    freeze: () => S,
    isWanted: (change: ChangeOf<M>) => boolean = () => true,
  ): AsyncGenerator<ChangeOrReset<ChangeOf<M>, S>, void> {
    const { from = this.machine.changedAt, signal } = optionsOf(FOLLOW, options);
    const collection = this;
    const followed: Followed<ChangeOf<M>, S> = {
      get changedAt() {
        return collection.machine.changedAt;
      },
      get version() {
        return collection.#opened.hosted.version;
      },
      get isOnline() {
        return collection.isOnline;
      },
      changesSince: (place) =>
        collection.machine.changesSince(place) as readonly Commit<ChangeOf<M>>[] | undefined,
      freeze,
      isWanted,
      until: (isMet, options) => collection.until(isMet, options),
      catchUp: (options) => collection.catchUp(options),
    };
    return follow(followed, versionFrom(from), { signal });
  }

  protected until(isMet: () => boolean, options: WaitOptions): Promise<"met" | "closed"> {
    return this.#waits.until(isMet, options);
  }

  protected onChange(listener: () => void, options: SubscribeOptions): () => void {
    optionsOf(SUBSCRIBE, options);
    if (options.signal?.aborted) return () => {};
    const call = () => listener();
    const hold = this.#isClosed ? undefined : this.#opened.hosted.holdProcess?.();
    const stop = () => {
      hold?.cancel();
      this.removeEventListener("change", call);
      this.removeEventListener("closed", stop);
      offAbort(options.signal, stop);
    };
    this.addEventListener("change", call);
    if (hold !== undefined) this.addEventListener("closed", stop);
    onAbort(options.signal, stop);
    if (options.immediate === true) listener();
    return stop;
  }

  /** Runs an operation on the group and translates its errors into collection errors. */
  async #ask<R>(
    given: unknown,
    outcome: "none" | "unknown",
    { signal }: WaitOptions,
    work: () => Promise<R>,
  ): Promise<R> {
    try {
      return await work();
    } catch (error) {
      if (error instanceof GroupError) throw collectionErrorOf(error, this.name, given);
      if (signal?.aborted) throw abortError({ outcome, value: given, cause: signal.reason });
      throw error;
    }
  }

  #onEvent({ type }: HostedEvent): void {
    this.#waits.check();
    if (type === "closed") {
      this.#close();
    } else if (type === "online" || type === "offline") {
      this.dispatchEvent(new Event(type));
    } else if (this.#notifiedAt !== this.machine.changedAt) {
      this.#notifiedAt = this.machine.changedAt;
      this.dispatchEvent(new Event("change"));
    }
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#unwatch();
    this.#waits.close();
    this.dispatchEvent(new Event("closed"));
  }
}
