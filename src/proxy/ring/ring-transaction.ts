// MULTI, EXEC and WATCH for one client in a ring with Redis backends. The commands run on the
// executor of their keys. Queued messages are published afterwards.

import { latin1 } from "../../base/latin1.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import { arrayOf, errorReply } from "../../engine/encoded-replies.ts";
import type { QueuedCommand } from "../../engine/transaction.ts";
import { transactionTooLong, WatchedKeys } from "../../engine/transaction.ts";
import type { KeyspaceCommand } from "../../ring/commands/local-commands.ts";
import type { RingKeyspace, SessionOptions } from "../../server/ring-keyspace.ts";
import { wrongArity } from "../../store/command.ts";
import type { CommandOrder } from "./ring-order.ts";

export interface RingTransactionParts {
  readonly ring: RingKeyspace;
  readonly session: SessionOptions;
  readonly order: CommandOrder;
  /** Returns the maximum bytes that a client may queue between MULTI and EXEC. */
  readonly maxTransactionBytes: () => number;
}

/** A pending reply and the keys that it concerns. The promise never rejects. */
export interface LaterAnswer {
  readonly keys: readonly string[];
  readonly reply: Promise<Uint8Array>;
}

/** A message to publish after the transaction, with its position among the queued commands. */
interface QueuedMessage {
  readonly at: number;
  readonly name: string;
  readonly args: readonly Uint8Array[];
}

const TEXT = new TextEncoder();
const OK = TEXT.encode("+OK\r\n");
const QUEUED = TEXT.encode("+QUEUED\r\n");
/** The reply to EXEC if a watched key has changed. */
const NOTHING_WAS_RUN = { 2: TEXT.encode("*-1\r\n"), 3: TEXT.encode("_\r\n") } as const;

export class RingTransaction {
  readonly #parts: RingTransactionParts;
  /** The commands queued since MULTI. Undefined outside a transaction. */
  #commands: QueuedCommand[] | undefined;
  #messages: QueuedMessage[] = [];
  /** The keys of the queued commands, and the watched keys. */
  #keys: string[] = [];
  /** The replica set that all of these keys share. Undefined before the first key. */
  #set: ReplicaSet | undefined;
  /** The total bytes of all queued arguments. */
  #bytes = 0;
  /** True if a command was rejected, so that EXEC runs nothing. */
  #isBroken = false;
  #watched = new WatchedKeys();
  /** Resolves once the versions of all watched keys are known. Never rejects. */
  #whenWatched: Promise<void> = Promise.resolve();

  constructor(parts: RingTransactionParts) {
    this.#parts = parts;
  }

  /** True between MULTI and EXEC or DISCARD. */
  get isOpen(): boolean {
    return this.#commands !== undefined;
  }

  /** Marks an open transaction as failed and discards its commands. */
  break(): void {
    if (this.#commands === undefined) return;
    this.#isBroken = true;
    this.#commands = [];
    this.#messages = [];
    this.#bytes = this.#parts.session.queuedInProxyBytes = 0;
  }

  /** Discards the queued commands and the watched keys. */
  clear(): void {
    this.#commands = undefined;
    this.#messages = [];
    this.#keys = [];
    this.#set = undefined;
    this.#bytes = this.#parts.session.queuedInProxyBytes = 0;
    this.#isBroken = false;
    this.#watched = new WatchedKeys();
    this.#parts.session.watchedInProxy = undefined;
    this.#whenWatched = Promise.resolve();
  }

  /** Implements MULTI. */
  begin(args: readonly Uint8Array[]): Uint8Array {
    if (args.length !== 1) return errorReply(wrongArity("multi").message);
    if (this.isOpen) return errorReply("ERR MULTI calls can not be nested");
    this.#commands = [];
    return OK;
  }

  /** Queues a command. If the command is rejected, the whole transaction fails. */
  queue(
    { name, command }: KeyspaceCommand,
    args: readonly Uint8Array[],
    keys: readonly string[],
  ): Uint8Array {
    const commands = this.#commands!;
    const isMessage = command.redisServer?.runsOnAll === true;
    const refusal =
      keys.length === 0 && !isMessage ? notInTransaction(name) : this.#refusal(name, args);
    if (refusal !== undefined) {
      this.break();
      return errorReply(refusal);
    }
    if (this.#isBroken) return QUEUED;
    if (isMessage) this.#messages.push({ at: commands.length + this.#messages.length, name, args });
    else commands.push({ database: 0, args });
    this.#keys.push(...keys);
    return QUEUED;
  }

  /** Implements WATCH. */
  watch(args: readonly Uint8Array[]): Uint8Array | LaterAnswer {
    if (this.isOpen) return errorReply("ERR WATCH inside MULTI is not allowed");
    if (args.length < 2) return errorReply(wrongArity("watch").message);
    const { order, ring, session } = this.#parts;
    // Copy the keys, because they outlive this call.
    const keys = args.slice(1).map((key) => key.slice());
    const names = keys.map((key) => latin1(key));
    try {
      this.#set = ring.commands.joinKeys(this.#set, keys);
    } catch (error) {
      return errorReply(ring.commands.errorTextOf(error, "watch"));
    }
    this.#keys.push(...names);
    const set = this.#set;
    const watched = this.#watched;
    session.watchedInProxy = watched;
    const reply = ring.versionsFor(session, keys, order.before(names)).then(
      (versions) => {
        watched.addRemote(versions, set);
        return OK;
      },
      (error: unknown) => errorReply(ring.commands.errorTextOf(error, "watch")),
    );
    const before = this.#whenWatched;
    this.#whenWatched = reply.then(() => before);
    return { keys: names, reply };
  }

  /** Implements EXEC. */
  run(): Uint8Array | LaterAnswer {
    const commands = this.#commands;
    if (commands === undefined) return errorReply("ERR EXEC without MULTI");
    const isBroken = this.#isBroken;
    const [messages, keys, set] = [this.#messages, this.#keys, this.#set];
    const [watched, whenWatched] = [this.#watched, this.#whenWatched];
    this.clear();
    if (isBroken) {
      return errorReply("EXECABORT Transaction discarded because of previous errors.");
    }
    const { order, ring, session } = this.#parts;
    const { protocol } = session;
    const earlier = order.before(keys);
    const reply = async (): Promise<Uint8Array> => {
      await whenWatched;
      const transaction = { commands, watched: watched.remote };
      const replies =
        set === undefined ? [] : await ring.transactionFor(session, set, transaction, earlier);
      if (replies === undefined) return NOTHING_WAS_RUN[protocol];
      const all = [...replies];
      for (const { at, name, args } of messages) {
        all.splice(at, 0, await ring.runFor(session, name, args, undefined)!);
      }
      return arrayOf(all);
    };
    const failed = (error: unknown) => errorReply(ring.commands.errorTextOf(error, "exec"));
    return { keys, reply: reply().catch(failed) };
  }

  /** Implements DISCARD. */
  discard(): Uint8Array {
    if (!this.isOpen) return errorReply("ERR DISCARD without MULTI");
    this.clear();
    return OK;
  }

  /**
   * Adds a command to the transaction's replica set and size. Returns an error if it does not fit.
   */
  #refusal(name: string, args: readonly Uint8Array[]): string | undefined {
    const { ring, maxTransactionBytes } = this.#parts;
    const limit = maxTransactionBytes();
    for (const argument of args) this.#bytes += argument.length;
    this.#parts.session.queuedInProxyBytes = this.#bytes;
    try {
      this.#set = ring.commands.join(this.#set, { name, args });
    } catch (error) {
      return ring.commands.errorTextOf(error, name);
    }
    return this.#bytes > limit ? transactionTooLong(limit).message : undefined;
  }
}

/** Returns the error for a command without keys inside a transaction. */
export const notInTransaction = (name: string): string =>
  `ERR '${name}' cannot be part of a transaction in a ring: use only commands on keys, or send it before MULTI`;
