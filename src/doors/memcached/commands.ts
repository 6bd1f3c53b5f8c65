// Runs the requests of memcached clients in order, and writes their replies.

import { afterTimeout } from "../../base/application-time.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import { MAY_HAVE_CHANGED } from "../../base/outcome-texts.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { MemcachedInvalid, MemcachedRequest } from "../../codec/memcached-message.ts";
import type { Pause } from "../../server/pause.ts";
import type { ServingState } from "../../server/serving-state.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { ItemOperation, ItemOutcome, StoreMode } from "../../store/items.ts";
import { KernelTrap, TRAP_REPLY } from "../../store/kernel/trap-guard.ts";
import { changesItems, factsOf } from "./command-facts.ts";
import { copyOfRequest } from "./copies.ts";
import { ItemError, type Items } from "./items.ts";
import { faultOf, replacedItem } from "./line-faults.ts";
import { answerMeta, type MetaRequest, readMeta } from "./meta.ts";
import type { ReplyBuffer } from "./reply-buffer.ts";
import type { Ran, Requester } from "./requester.ts";
import { Retrieval } from "./retrieval.ts";
import {
  MEMCACHED_VERSION,
  type Measured,
  type MemcachedStatistics,
  statisticsLines,
} from "./statistics.ts";

export interface MemcachedCommandsParts {
  readonly items: Items;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly pause: Pause;
  readonly state: ServingState;
  readonly statistics: MemcachedStatistics;
  readonly measure: () => Measured;
  readonly port: () => number;
  /** False if flush_all is refused, because --disable-commands has FLUSHALL or FLUSHDB. */
  readonly mayFlush: boolean;
}

export class MemcachedCommands {
  readonly #parts: MemcachedCommandsParts;
  readonly #retrieval: Retrieval;
  #flushTimer: Timer | undefined;

  constructor(parts: MemcachedCommandsParts) {
    this.#parts = parts;
    this.#retrieval = new Retrieval(parts);
  }

  /** Runs a request. The request's bytes only need to be valid during the call. */
  run(request: MemcachedRequest | MemcachedInvalid, client: Requester): Ran | Promise<Ran> {
    const { mode } = this.#parts.pause;
    if (mode === undefined) return this.#answer(request, client);
    const isHeld = mode === "all" ? factsOf(request).does !== "nothing" : changesItems(request);
    return isHeld ? this.#holdBack(copyOfRequest(request), client) : this.#answer(request, client);
  }

  /** Delays a request until CLIENT PAUSE ends, and then runs it, unless its client has gone. */
  async #holdBack(request: MemcachedRequest | MemcachedInvalid, client: Requester): Promise<Ran> {
    const { pause, measure, runtime } = this.#parts;
    const isGone = await new Promise<boolean>((resolve) => {
      const cancel = pause.whenOver(() => resolve(false));
      client.awaitPause?.(() => {
        cancel();
        resolve(true);
      });
    });
    client.awaitPause?.(undefined);
    if (isGone) return "quit";
    measure().store.setNow(runtime.now());
    return this.run(request, client);
  }

  /** Cancels a delayed flush_all. */
  close(): void {
    this.#flushTimer?.cancel();
    this.#flushTimer = undefined;
  }

  #answer(request: MemcachedRequest | MemcachedInvalid, client: Requester): Ran | Promise<Ran> {
    const { replies } = client;
    const before = replies.length;
    try {
      this.#checkState(request);
      const ran = this.#dispatch(request, client);
      if (!(ran instanceof Promise)) return ran;
      // Copy the key, because the request's bytes are no longer valid when the promise settles.
      const copy = { ...request, ...("key" in request ? { key: request.key.slice() } : {}) };
      return ran.catch((error: unknown) => this.#failStore(error, copy, client, replies.length));
    } catch (error) {
      // Keep the values that a get has already written, because some of them may have been sent.
      const isGet = "keys" in request;
      return this.#failStore(error, request, client, isGet ? replies.length : before);
    }
  }

  #checkState(request: MemcachedRequest | MemcachedInvalid): void {
    const { does } = factsOf(request);
    if (does === "nothing") return;
    const refusal = this.#parts.state.refusal(does === undefined);
    if (refusal !== undefined) throw new ItemError(refusal);
  }

  /**
   * Replies with an error. If a set ran out of memory, the item that it would have replaced is
   * removed.
   */
  #failStore(
    error: unknown,
    request: MemcachedRequest | MemcachedInvalid,
    client: Requester,
    before: number,
  ): Ran | Promise<Ran> {
    const fail = () => this.#fail(error, request, client.replies, before);
    const item = error instanceof OutOfMemory ? replacedItem(request) : undefined;
    return item === undefined ? fail() : this.#remove(item, client, fail);
  }

  #fail(
    error: unknown,
    request: MemcachedRequest | MemcachedInvalid,
    replies: ReplyBuffer,
    before: number,
  ): Ran {
    const text = this.#errorTextOf(error, request.command);
    replies.truncate(before);
    if (!("noreply" in request && request.noreply)) replies.line(`SERVER_ERROR ${text}`);
    return "answered";
  }

  #errorTextOf(error: unknown, command: string): string {
    if (error instanceof OutOfMemory) return "out of memory storing object";
    if (error instanceof ItemError) return error.message;
    if (error instanceof KernelTrap) return TRAP_REPLY;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#parts.log.error(`a memcached command failed because of an internal error: ${detail}`, {
      command,
    });
    return `internal error: ${MAY_HAVE_CHANGED}`;
  }

  #dispatch(request: MemcachedRequest | MemcachedInvalid, client: Requester): Ran | Promise<Ran> {
    const { replies, origin } = client;
    const { statistics } = this.#parts;
    switch (request.command) {
      case "invalid":
        return this.#answerFault(request, client);
      case "get":
      case "gets":
        return this.#retrieval.run(request.keys, READ, request.command === "gets", client);
      case "gat":
      case "gats": {
        const touch = { do: "touch", exptime: request.exptime } as const;
        return this.#retrieval.run(request.keys, touch, request.command === "gats", client);
      }
      case "set":
      case "add":
      case "replace":
      case "append":
      case "prepend":
        return this.#store(request, request.command, undefined, client);
      case "cas":
        return this.#store(request, "set", request.cas, client);
      case "incr":
      case "decr":
        return this.#count(request, client);
      case "touch": {
        const { key, exptime, noreply } = request;
        return this.#item(origin, key, { do: "touch", exptime }, ({ status }) => {
          statistics.count("cmd_touch");
          statistics.count(status === "done" ? "touch_hits" : "touch_misses");
          if (!noreply) replies.line(status === "done" ? "TOUCHED" : "NOT_FOUND");
        });
      }
      case "delete":
        return this.#item(origin, request.key, { do: "delete" }, ({ status }) => {
          statistics.count(status === "done" ? "delete_hits" : "delete_misses");
          if (!request.noreply) replies.line(status === "done" ? "DELETED" : "NOT_FOUND");
        });
      case "flush_all":
        return this.#flush(request, client);
      case "version":
        replies.line(`VERSION ${MEMCACHED_VERSION}`);
        return "answered";
      case "verbosity":
        if (!request.noreply) replies.line("OK");
        return "answered";
      case "stats":
        for (const line of statisticsLines(request.tokens, this.#parts)) replies.line(line);
        return "answered";
      case "quit":
        return "quit";
      case "mn":
        replies.line("MN");
        return "answered";
      case "me":
      case "mg":
      case "ms":
      case "md":
      case "ma":
        return this.#meta(request, client);
    }
  }

  #answerFault(request: MemcachedInvalid, client: Requester): Ran | Promise<Ran> {
    const { reply, removes } = faultOf(request);
    const answer = (): Ran => {
      if (reply !== undefined) client.replies.line(reply);
      return "answered";
    };
    return removes === undefined ? answer() : this.#remove(removes.key, client, answer);
  }

  /** Deletes an item on behalf of the client, then calls `then` whether or not that succeeded. */
  #remove(key: Uint8Array, client: Requester, then: () => Ran): Ran | Promise<Ran> {
    const ran = this.run({ command: "delete", key, noreply: true }, client);
    return ran instanceof Promise ? ran.then(then) : then();
  }

  /** Runs an operation on one item, and calls `answer` to write the reply. */
  #item(
    origin: Requester["origin"],
    key: Uint8Array,
    operation: ItemOperation,
    answer: (outcome: ItemOutcome) => void,
    versions = false,
  ): Ran | Promise<Ran> {
    const outcome = this.#parts.items.run(key, operation, versions, origin);
    if (outcome instanceof Promise) {
      return outcome.then((came) => {
        answer(came);
        return "answered";
      });
    }
    answer(outcome);
    return "answered";
  }

  #store(
    request: Extract<MemcachedRequest, { flags: number }>,
    mode: StoreMode,
    cas: bigint | undefined,
    { replies, origin }: Requester,
  ): Ran | Promise<Ran> {
    const { key, flags, exptime, value, noreply } = request;
    const operation = { do: "store", mode, flags, exptime, value, cas } as const;
    return this.#item(origin, key, operation, ({ status }) => {
      this.#countStore(status, cas);
      if (!noreply) replies.line(STORE_REPLIES[status]);
    });
  }

  #countStore(status: ItemOutcome["status"], cas: bigint | undefined): void {
    const { statistics } = this.#parts;
    statistics.count("cmd_set");
    if (status === "done") statistics.count("total_items");
    if (cas === undefined) return;
    if (status === "done") statistics.count("cas_hits");
    else statistics.count(status === "exists" ? "cas_badval" : "cas_misses");
  }

  #count(
    request: Extract<MemcachedRequest, { command: "incr" | "decr" }>,
    { replies, origin }: Requester,
  ): Ran | Promise<Ran> {
    const { command, key, delta, noreply } = request;
    const operation = { do: "count", down: command === "decr", delta } as const;
    return this.#item(origin, key, operation, ({ status, item }) => {
      this.#parts.statistics.count(`${command}_${status === "missing" ? "misses" : "hits"}`);
      if (!noreply) replies.line(item === undefined ? COUNT_REPLIES[status]! : latin1(item.value));
    });
  }

  #meta(request: MetaRequest, { replies, origin }: Requester): Ran | Promise<Ran> {
    const { statistics, measure } = this.#parts;
    statistics.count("cmd_meta");
    const meta = readMeta(request);
    if (typeof meta === "string") {
      replies.line(meta);
      return "answered";
    }
    const { operation, command } = meta;
    const answer = (outcome: ItemOutcome): void => {
      const isDone = outcome.status === "done";
      if (command === "mg") {
        statistics.count("cmd_get");
        statistics.count(isDone ? "get_hits" : "get_misses");
      } else if (operation.do === "store") this.#countStore(outcome.status, operation.cas);
      else if (command === "md") statistics.count(isDone ? "delete_hits" : "delete_misses");
      else if (operation.do === "count") {
        const missing = outcome.status === "missing";
        statistics.count(`${operation.down ? "decr" : "incr"}_${missing ? "misses" : "hits"}`);
      }
      const answered = answerMeta(meta, outcome, measure().store.now);
      if (answered === undefined) return;
      replies.line(answered.line);
      if (answered.value !== undefined) replies.block(answered.value);
    };
    const versions = meta.flags.some(({ letter }) => letter === "c");
    return this.#item(origin, meta.key, operation, answer, versions);
  }

  #flush(
    { delay, noreply }: Extract<MemcachedRequest, { command: "flush_all" }>,
    { replies, origin }: Requester,
  ): Ran | Promise<Ran> {
    const { items, runtime, statistics, measure, log, pause } = this.#parts;
    statistics.count("cmd_flush");
    if (!this.#parts.mayFlush) {
      // memcached gives this reply if it runs with --disable-flush-all.
      if (!noreply) replies.line("CLIENT_ERROR flush_all not allowed");
      return "answered";
    }
    this.#flushTimer?.cancel();
    this.#flushTimer = undefined;
    const now = measure().store.now;
    const delayMs = delay > MAX_RELATIVE_SECONDS ? delay * 1000 - now : delay * 1000;
    if (delayMs > 0) {
      const flushLater = async () => {
        const timer = this.#flushTimer;
        while (pause.mode !== undefined) await pause.over;
        // Another flush_all, or the end of the node, has cancelled this one meanwhile.
        if (this.#flushTimer !== timer) return;
        this.#flushTimer = undefined;
        try {
          await items.flush();
        } catch (error) {
          log.warn(`flush_all did not reach all nodes: ${this.#errorTextOf(error, "flush_all")}`);
        }
      };
      this.#flushTimer = afterTimeout(runtime, delayMs, () => void flushLater());
      if (!noreply) replies.line("OK");
      return "answered";
    }
    const answer = (): Ran => {
      if (!noreply) replies.line("OK");
      return "answered";
    };
    return items.flush(origin)?.then(answer) ?? answer();
  }
}

const READ: ItemOperation = { do: "read" };
const MAX_RELATIVE_SECONDS = 60 * 60 * 24 * 30;

const STORE_REPLIES: Readonly<Record<ItemOutcome["status"], string>> = {
  done: "STORED",
  exists: "EXISTS",
  missing: "NOT_FOUND",
  refused: "NOT_STORED",
  notANumber: "NOT_STORED",
  tooLarge: "SERVER_ERROR object too large for cache",
};

const COUNT_REPLIES: Readonly<Partial<Record<ItemOutcome["status"], string>>> = {
  missing: "NOT_FOUND",
  notANumber: "CLIENT_ERROR cannot increment or decrement non-numeric value",
};
