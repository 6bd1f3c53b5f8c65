/** The live queries of one database or page. It runs those whose keys have changed. */
import { callEach } from "../../base/call-each.ts";
import type { RingletError } from "../../base/errors.ts";
import { checkListener } from "../listen.ts";
import type { Reply } from "../plain-reply.ts";
import { type AnyFormat, formatReply } from "../reply-format.ts";
import type { LiveQuery, LiveResult } from "./live-api.ts";
import type { QueryPlan } from "./query-plan.ts";
import { isSameReply } from "./same-reply.ts";

/** A query's command. `prefixes` may change from one run to the next. */
export interface QueryParts extends QueryPlan {
  readonly as: AnyFormat | undefined;
  readonly words: readonly string[];
  /** Runs the command. It may return or throw a RingletError. */
  readonly run: () => Reply | Promise<Reply>;
}

export class LiveQueries {
  /** The queries that have subscribers, and the same queries by key. */
  readonly #active = new Set<Query>();
  readonly #byKey = new Map<string, Set<Query>>();
  readonly #watch: ((isNeeded: boolean) => void) | undefined;
  /** Counts the calls of changed(). */
  #version = 0;

  /**
   * Without `watch`, commands are synchronous and changed() is called for every change, so a query
   * needs no subscriber to be current. Otherwise changes are reported only between watch(true), for
   * the first subscriber, and watch(false), after the last one.
   */
  constructor(watch?: (isNeeded: boolean) => void) {
    this.#watch = watch;
  }

  /** The keys of the queries that have subscribers. */
  get keys(): string[] {
    return [...this.#byKey.keys()];
  }

  create(parts: QueryParts): LiveQuery<unknown> {
    const query = new Query(parts);
    /** The value of #version when the query last ran without a subscriber. */
    let version = -1;
    const getSnapshot = () => {
      if (this.#watch === undefined && query.listeners.size === 0 && version !== this.#version) {
        version = this.#version;
        query.run();
      }
      return query.result;
    };
    const subscribe: LiveQuery<unknown>["subscribe"] = (listener) => {
      checkListener(listener);
      let seen: LiveResult<unknown> | undefined;
      // An earlier listener may have unsubscribed this one, or have caused a newer result.
      const notify = () => {
        if (!query.listeners.has(notify) || seen === query.result) return;
        seen = query.result;
        listener(seen);
      };
      getSnapshot();
      if (query.listeners.add(notify).size === 1) this.#activate(query);
      callEach([notify]);
      return () => {
        if (query.listeners.delete(notify) && query.listeners.size === 0) this.#deactivate(query);
      };
    };
    return { subscribe, getSnapshot };
  }

  /** Reports changed keys, with one character per byte. Without `keys`, any key may have changed. */
  changed(keys?: Iterable<string>): void {
    this.#version++;
    const all = [...(keys ?? [])];
    const stale = new Set<Query>();
    for (const key of all) for (const query of this.#byKey.get(key) ?? []) stale.add(query);
    for (const query of this.#active) {
      const hasKey = (prefix: string) => all.some((key) => key.startsWith(prefix));
      if (keys === undefined || query.parts.prefixes.some(hasKey)) stale.add(query);
    }
    for (const query of stale) query.invalidate();
  }

  #activate(query: Query): void {
    for (const key of query.parts.keys) {
      this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(query));
    }
    if (this.#active.add(query).size === 1) this.#watch?.(true);
    if (this.#watch !== undefined) query.invalidate();
  }

  #deactivate(query: Query): void {
    for (const key of query.parts.keys) {
      const queries = this.#byKey.get(key);
      if (queries?.delete(query) && queries.size === 0) this.#byKey.delete(key);
    }
    this.#active.delete(query);
    if (this.#active.size === 0) this.#watch?.(false);
  }
}

/** The result and the subscribers of one query. At most one run is in progress. */
class Query {
  readonly parts: QueryParts;
  readonly listeners = new Set<() => void>();
  result: LiveResult<unknown> = { status: "loading", data: undefined, error: undefined };
  /** The reply from which `result` was made. */
  #reply: Reply | undefined;
  #isStale = false;
  #isBusy = false;

  constructor(parts: QueryParts) {
    this.parts = parts;
  }

  /**
   * Runs the query in a microtask. If a run is in progress, its reply may precede the change, so
   * one more run follows it.
   */
  async invalidate(): Promise<void> {
    this.#isStale = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    await undefined;
    while (this.#isStale && this.listeners.size !== 0) {
      this.#isStale = false;
      await this.run();
    }
    this.#isBusy = false;
  }

  /** Runs the command. A synchronous command has its result when this method returns. */
  async run(): Promise<void> {
    let reply: Reply;
    try {
      const running = this.parts.run();
      reply = running instanceof Promise ? await running : running;
    } catch (error) {
      reply = error as RingletError;
    }
    if (isSameReply(reply, this.#reply)) return;
    this.#reply = reply;
    try {
      if (reply instanceof Error) throw reply;
      const data = formatReply(reply, this.parts.as ?? "text", this.parts.words);
      this.result = { status: "ready", data, error: undefined };
    } catch (error) {
      this.result = { status: "error", data: undefined, error: error as RingletError };
    }
    callEach(this.listeners);
  }
}
