/** What all collections have in common: a machine of a group, events, waiting, and changes that are made in their order. */
import { GroupError } from "../group/error.ts";
import type { Done, Hosted, HostedEvent, WaitOptions } from "../group/hosted.ts";
import type { Machine } from "../group/machine.ts";
import type { Commit, Version } from "../group/version.ts";
import type { LogIndex } from "../raft/position.ts";
import { FOLLOW, optionsOf, READ, SUBSCRIBE, WAIT } from "./call-options.ts";
import { CallOrder } from "./call-order.ts";
import {
  AbortError,
  ClosedError,
  collectionErrorOf,
  ReadOnlyError,
  TooLargeError,
} from "./collection-error.ts";
import { type ChangeOrReset, type Followed, follow, versionFrom } from "./following.ts";
import type { MaybePromise } from "./value-format.ts";
import { Waits } from "./waits.ts";
import { When } from "./when.ts";

/** `C`: a change, as the machine remembers it. */
export interface CollectionMachine<C = unknown> extends Machine {
  /** Index of the command that changed something last. */
  readonly changedAt: LogIndex;
  /** What has changed behind `version`, undefined where that is not remembered any more. */
  changesSince(version: Version): readonly Commit<C>[] | undefined;
}

type ChangeOf<M> = M extends CollectionMachine<infer C> ? C : never;

/** What everything that changes a collection resolves with. */
export interface Changed {
  /**
   * Version of this change in the group's log, another one for each: a number that grows. Whoever has reached it sees the change, and
   * changes() goes on behind it. Where several changes are made at once, it is not always a whole number.
   */
  readonly version: Version;
}

export interface ChangesOptions extends WaitOptions {
  /** Begins behind this version; 0: with the first change. Default: with what changes from now on. */
  readonly from?: Version | undefined;
}

/** A machine that was opened, and what for. */
export interface Opened<M extends CollectionMachine> {
  readonly name: string;
  readonly hosted: Hosted<M>;
  readonly canWrite: boolean;
  readonly maxEntryBytes: number;
  readonly groupId: string;
}

/** `local`: as this node has it. `linearizable`: with all that was answered anywhere before the call; needs the group's leader. */
export type ReadConsistency = "local" | "linearizable";

export interface ReadOptions extends WaitOptions {
  /** Default: local. */
  readonly consistency?: ReadConsistency | undefined;
}

export interface SubscribeOptions {
  /** Ends the subscription. */
  readonly signal?: AbortSignal | undefined;
  /** Whether the listener is called at once, too, with what there is. */
  readonly immediate?: boolean | undefined;
}

export type CollectionEvent = "online" | "offline" | "change" | "closed";

/** By its type alone, so that programs compile without the types of browsers, which have the class. */
const Events: new () => EventTarget = EventTarget;

/**
 * Events: `online`, `offline`, `change` (of the content; several changes may be one event) and `closed`.
 * `V`: what `when.is()` looks at.
 */
export abstract class Collection<M extends CollectionMachine, V> extends Events {
  readonly name: string;
  /** Names the group that agrees on it: the same on all nodes. */
  readonly groupId: string;
  readonly when: When<V>;
  readonly #opened: Opened<M>;
  readonly #order = new CallOrder();
  readonly #waits = new Waits();
  readonly #unwatch: () => void;
  #isClosed = false;
  /** What the last `change` was about. */
  #told: LogIndex;

  constructor(opened: Opened<M>) {
    super();
    this.name = opened.name;
    this.groupId = opened.groupId;
    this.#opened = opened;
    this.#told = this.machine.changedAt;
    this.when = new When(this.#waits, this, () => this.watched());
    this.#unwatch = opened.hosted.watch((event) => this.#onEvent(event));
  }

  /** What `when.is()` looks at. */
  protected abstract watched(): V;

  protected get machine(): M {
    return this.#opened.hosted.machine;
  }

  /** How far this node is in the log of the group, which other collections may share. */
  get version(): Version {
    return this.#opened.hosted.version;
  }

  /** Whether the group has a leader, and this node what that one had when it was heard of. */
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
   * Resolves when this node has all that was answered anywhere before this call: what is read then is linearizable. Rejects with
   * OfflineError, ClosedError, AbortError.
   */
  async catchUp(options: WaitOptions = {}): Promise<void> {
    optionsOf(WAIT, options);
    if (this.#isClosed) throw new ClosedError("none");
    await this.#ask(undefined, "none", options, () => this.#opened.hosted.catchUp(options));
  }

  /** Has this node be as far as a read is to see. */
  protected async readable(options: ReadOptions): Promise<void> {
    const { consistency, signal } = optionsOf(READ, options);
    if (consistency === "linearizable") await this.catchUp({ signal });
  }

  /** Nothing is heard of it any more, and it takes no changes. What the group holds stays. */
  async close(): Promise<void> {
    this.#close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Has the members do a command, behind those of earlier calls. `given`: what errors get as their `value`. */
  protected async propose(
    given: unknown,
    options: WaitOptions,
    prepare: () => MaybePromise<Uint8Array>,
  ): Promise<Done> {
    const { canWrite, hosted, maxEntryBytes } = this.#opened;
    optionsOf(WAIT, options);
    if (!canWrite) throw new ReadOnlyError({ value: given });
    this.#assertGoesOn(given, options);
    return this.#order.run(prepare(), async (bytes) => {
      this.#assertGoesOn(given, options);
      if (bytes.length > maxEntryBytes) {
        const size = { bytes: bytes.length, maxBytes: maxEntryBytes };
        throw new TooLargeError("collection", size, { value: given });
      }
      return this.#ask(given, "unknown", options, () => hosted.propose(bytes, options));
    });
  }

  #assertGoesOn(given: unknown, { signal }: WaitOptions): void {
    if (this.#isClosed) throw new ClosedError("none", { value: given });
    if (signal?.aborted) throw new AbortError("none", { value: given, cause: signal.reason });
  }

  /** What `read` returns now and whenever the content has changed: the latest, if that was often. Ends when the collection is closed. */
  protected async *latest<R>(read: () => R, options: WaitOptions = {}): AsyncGenerator<R, void> {
    optionsOf(WAIT, options);
    for (;;) {
      const seen = this.machine.changedAt;
      yield read();
      const next = await this.until(() => this.machine.changedAt !== seen, options);
      if (next === "closed") return;
    }
  }

  /** Every change, in order; `freeze`: all that there is at its call, for who cannot be told each. Ends when the collection is closed. */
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
    this.addEventListener("change", call, options.signal ? { signal: options.signal } : {});
    if (options.immediate === true) listener();
    return () => this.removeEventListener("change", call);
  }

  /** Waits for what a group does, and says what its refusal means. */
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
      if (signal?.aborted) throw new AbortError(outcome, { value: given, cause: signal.reason });
      throw error;
    }
  }

  #onEvent({ type }: HostedEvent): void {
    this.#waits.check();
    if (type === "closed") {
      this.#close();
    } else if (type === "online" || type === "offline") {
      this.dispatchEvent(new Event(type));
    } else if (this.#told !== this.machine.changedAt) {
      this.#told = this.machine.changedAt;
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
