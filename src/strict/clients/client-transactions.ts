/**
 * Runs WATCH and EXEC for this member's clients. Other requests that are encoded as transactions in
 * the Raft log, such as numbered writes and blocking commands, also go through this class.
 */

import { commands } from "../../commands/commands.ts";
import type { Client } from "../../engine/client.ts";
import { encodeRequest, type LaterReply, lateBytes } from "../../engine/kernel-driver.ts";
import type { EndedTransaction, RunQueued, WatchedKey } from "../../engine/transaction.ts";
import { isStrictIn } from "../../store/strict-setting.ts";
import { decodeReplies, encodeTransaction, type StrictTransaction } from "../log/transaction.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { PlacedKey } from "../machine/watches.ts";
import type { StrictMember } from "../member.ts";
import { isLuaRequest } from "../scripts/lua-commands.ts";
import { SCRIPTS_IN_LOG } from "../scripts/scripts.ts";
import type { Done, Proposals } from "./proposals.ts";
import { type ProposalClient, proposalOf } from "./strict-driver.ts";

/** The error of a transaction that uses or watches keys of both strict and other databases. */
export const MIXED_KINDS =
  "ERR a transaction cannot use both strict and non-strict databases; nothing was run";

export interface TransactionsParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
  /** The indexes of the strict databases. */
  readonly databases: ReadonlySet<number>;
}

/** The log that runs the commands on the keys of a transaction. */
interface TransactionLog {
  covers(database: number): boolean;
  /** Resolves to the replies, to undefined if WATCH failed, or to a single error reply. */
  commit(
    transaction: Partial<StrictTransaction>,
  ): Promise<readonly Uint8Array[] | undefined | Uint8Array>;
}

/** Runs EXEC: first the commands on keys through `log`, and then the others on this member. */
export async function execInLog(
  session: Client,
  { queue, watched, afterCommit }: EndedTransaction,
  runQueued: RunQueued,
  log: TransactionLog,
): LaterReply {
  const { onKeys, merge } = queue.split(session.database, isInLog);
  const all = [...onKeys, ...watched];
  if (!all.every(({ database }) => log.covers(database)))
    return (reply) => reply.error(MIXED_KINDS);
  if (all.length === 0) return merge([], runQueued);
  const commands = onKeys.map(({ database, args }) => ({ database, request: encodeRequest(args) }));
  const permissions = queue.runsScripts ? session.scriptPermissions : undefined;
  const replies = await log.commit({ watched, commands, permissions });
  if (replies instanceof Uint8Array) return lateBytes(replies);
  return merge(replies && afterCommit ? await afterCommit(onKeys, replies) : replies, runQueued);
}

export class ClientTransactions {
  readonly #parts: TransactionsParts;

  constructor(parts: TransactionsParts) {
    this.#parts = parts;
  }

  /**
   * Watches existing keys under the leader's lease. Returns false, and watches nothing, if watch()
   * must ask the other members.
   */
  watchNow(session: Client, names: readonly Uint8Array[]): boolean {
    const { member } = this.#parts;
    if (!member.isLinearizable) return false;
    const watched = this.#versionsOf(session.database, names);
    // Check the lease again: the process may have paused, and another member may have become leader.
    if (!watched.every(({ version }) => isUntracked(version)) || !member.isLinearizable)
      return false;
    session.watched.addRemote(watched, undefined);
    return true;
  }

  #versionsOf(database: number, names: readonly Uint8Array[]): WatchedKey[] {
    const { machine } = this.#parts;
    return names.map((key) => ({ database, key, version: machine.versionOf({ database, key }) }));
  }

  async watch(session: Client, names: readonly Uint8Array[], slot?: number): LaterReply {
    const { member } = this.#parts;
    const { database } = session;
    const versions = () => this.#versionsOf(database, names);
    try {
      let watched = versions();
      if (!member.isLinearizable) {
        await this.#parts.proposals.catchUp();
        watched = versions();
      }
      const tracked = watched.filter(({ version }) => !isUntracked(version));
      if (tracked.length !== 0) {
        // Every member must count how often a missing key is created, and observe a stream's groups.
        const made = await this.run(session, { watch: tracked }, slot);
        const text = new TextDecoder();
        const later = tracked.map((key, at) => ({ ...key, version: text.decode(made![at]) }));
        watched = [...watched.filter(({ version }) => isUntracked(version)), ...later];
        session.watched.onceCleared(() => this.#release(session, tracked));
      }
      session.watched.addRemote(watched, undefined);
      return (reply) => reply.ok();
    } catch (error) {
      return (reply) => reply.raw(this.#parts.proposals.errorReplies(error, 1, session));
    }
  }

  async exec(
    session: Client,
    ended: EndedTransaction,
    runQueued: RunQueued,
    slot?: number,
  ): LaterReply {
    try {
      return await execInLog(session, ended, runQueued, {
        covers: (database) => isStrictIn(this.#parts.databases, database),
        commit: (transaction) => this.run(session, transaction, slot),
      });
    } catch (error) {
      return (reply) => reply.raw(this.#parts.proposals.errorReplies(error, 1));
    }
  }

  /**
   * Stops tracking keys, in the background. The release is deferred so that it enters the
   * log after the transaction that watched the keys.
   */
  #release(session: Client, release: readonly PlacedKey[]): void {
    Promise.resolve()
      .then(() => this.run(session, { release }))
      .catch(() => undefined);
  }

  /**
   * Runs a transaction through the log and returns its replies, or undefined if a watched key has
   * changed. For `slot`, see Proposal. Rejects with StrictError.
   */
  async run(
    session: ProposalClient,
    transaction: Partial<StrictTransaction>,
    slot?: number,
  ): Promise<readonly Uint8Array[] | undefined> {
    return decodeReplies((await this.propose(session, transaction, slot)).replies);
  }

  propose(
    session: ProposalClient,
    transaction: Partial<StrictTransaction>,
    slot?: number,
  ): Promise<Done> {
    const bytes = encodeTransaction(transaction);
    const runsLua = transaction.commands?.some(({ request }) => isLuaRequest(request)) === true;
    // Entries that clean up after a client are needed most when that client is gone.
    const hasCommands = (transaction.commands?.length ?? 0) !== 0;
    return this.#parts.proposals.propose({
      ...proposalOf(session, bytes, false, false, runsLua),
      origin: hasCommands ? session.origin : undefined,
      isTransaction: true,
      slot,
    });
  }
}

/** Returns true if a version needs no tracking, unlike that of a missing key or a stream. */
export const isUntracked = (version: string): boolean => /^\d/.test(version);

const KEYSPACE: ReadonlySet<string> = new Set(commands.map(({ name }) => name));
/** Returns true if a queued command runs in the log, and not on the client's member. */
export const isInLog = (fullName: string): boolean =>
  KEYSPACE.has(fullName.replace(/\|.*/, "")) || SCRIPTS_IN_LOG.has(fullName);
