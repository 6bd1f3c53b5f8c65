/**
 * Runs WATCH, EXEC and the series of RINGLET ONCE in shards. The client's member stores the versions
 * of the watched keys. They are the same on all members of a shard, and stay valid in a split.
 */
import { toHex } from "../../base/hex.ts";
import { keySlot } from "../../base/key-slot.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Client, NumberedWrite } from "../../engine/client.ts";
import { type CommandRow, type CommandTable, fitsArity } from "../../engine/command-table.ts";
import { isError } from "../../engine/encoded-replies.ts";
import { encodeRequest, type LaterReply, lateBytes } from "../../engine/kernel-driver.ts";
import type { EndedTransaction, RunQueued } from "../../engine/transaction.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { execInLog, isUntracked } from "../../strict/clients/client-transactions.ts";
import { StrictError } from "../../strict/error.ts";
import type { StrictSeries } from "../../strict/keyspace.ts";
import {
  decodeReplies,
  encodeTransaction,
  type StrictTransaction,
} from "../../strict/log/transaction.ts";
import { type Call, type Caller, callerOf, NOBODY } from "./calls.ts";
import { errorReplyText } from "./errors.ts";
import { firstError, type Router } from "./router.ts";
import { rowOf } from "./stand-in.ts";

export interface ForwardedTransactionsParts {
  readonly router: Router;
  readonly runtime: Pick<Runtime, "randomBytes">;
  readonly table: Pick<CommandTable, "get">;
  /** Returns true for a strict database. */
  readonly covers: (database: number) => boolean;
}

const callOf = (caller: Caller, transaction: Partial<StrictTransaction>, slot?: number): Call => ({
  kind: "transaction",
  caller: callerOf(caller),
  body: encodeTransaction(transaction),
  writes: true,
  slot,
});

export class ForwardedTransactions implements StrictSeries {
  readonly #parts: ForwardedTransactionsParts;
  /** The last EXEC of each client that has watched keys. */
  readonly #execs = new WeakMap<Client, Promise<unknown>>();

  constructor(parts: ForwardedTransactionsParts) {
    this.#parts = parts;
  }

  /** `isOpen` returns false once the client has disconnected. */
  async watch(
    session: Client,
    slot: number,
    words: readonly Uint8Array[],
    isOpen: () => boolean,
  ): LaterReply {
    const { router } = this.#parts;
    const caller = callerOf(session);
    const body = encodeRequest(words);
    const result = await router.call({ kind: "watch", caller, body, writes: false, slot });
    if (isError(result)) return lateBytes(result);
    const watched = decodeReplies(result)!.map((version, at) => ({
      database: caller.database,
      key: words[at + 1]!,
      version: latin1(version),
    }));
    session.watched.addRemote(watched, undefined);
    const release = watched.filter(({ version }) => !isUntracked(version));
    if (release.length !== 0) {
      // EXEC clears the keys before it is sent, and must reach the shard before their release.
      session.watched.onceCleared(async () => {
        await Promise.resolve();
        await this.#execs.get(session);
        await router.call(callOf(caller, { release }, slot));
      });
    }
    if (!isOpen()) session.watched.clear();
    return (reply) => reply.ok();
  }

  /** `slot` is undefined if the transaction has no keys. It is sent once `prepared` resolves. */
  exec(
    session: Client,
    ended: EndedTransaction,
    { slot, prepared }: { slot: number | undefined; prepared: Promise<unknown> },
    runQueued: RunQueued,
  ): LaterReply {
    const { router, covers } = this.#parts;
    const commit = async (transaction: Partial<StrictTransaction>) => {
      const call = callOf(session, transaction, slot);
      const sent = prepared.then(() => router.call({ ...call, writes: ended.queue.writes }));
      if (ended.watched.length !== 0) this.#execs.set(session, sent.then(nothing));
      const result = await sent;
      return isError(result) ? result : decodeReplies(result);
    };
    return execInLog(session, ended, runQueued, { covers, commit });
  }

  /** Every shard has its own record of a series. A series continues only if all still know it. */
  async resume(session: Client, name: string): LaterReply {
    const { router, runtime } = this.#parts;
    const fresh = toHex(runtime.randomBytes(16));
    for (const wanted of [name, fresh]) {
      const call = callOf(NOBODY, { resume: { name: wanted, fresh } });
      const results = await router.callAll({ ...call, writes: false });
      const failure = firstError(results);
      if (failure !== undefined) return lateBytes(failure);
      const names = new Set(results.map(({ bytes }) => latin1(decodeReplies(bytes)![0]!)));
      session.strictSeries = names.size === 1 ? [...names][0]! : fresh;
      if (names.size === 1) break;
    }
    return (reply) => reply.bulk(session.strictSeries!);
  }

  /** Every member must choose the same shard: that of the first key, or else that of slot 0. */
  async claim(once: NumberedWrite, command: readonly Uint8Array[]): Promise<boolean> {
    const { router, table } = this.#parts;
    const key = firstKeyOf(rowOf(table, command), command);
    const result = await router.call(callOf(NOBODY, { once }, key ? keySlot(key) : 0));
    if (isError(result)) throw new StrictError("STRICT_OFFLINE", errorReplyText(result));
    return decodeReplies(result)!.length === 0;
  }
}

function firstKeyOf(row: CommandRow | undefined, words: readonly Uint8Array[]) {
  if (row?.keyspace === undefined || !fitsArity(row.facts, words.length)) return undefined;
  const [index] = keyIndexes(row.keyspace, words);
  return index === undefined ? undefined : words[index];
}

const nothing = (): void => {};
