/** WATCH and EXEC of the clients of this member, and all else that comes into the log as a transaction. */
import { latin1 } from "../base/latin1.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { encodeRequest, type LaterReply } from "../engine/kernel-driver.ts";
import type { Transaction } from "../engine/transaction.ts";
import type { WatchedKey } from "../ring/commands/execute-request.ts";
import type { ClientState } from "../server/client-state.ts";
import { MIXED_KINDS } from "../server/strict-door.ts";
import { commands } from "../store/commands/commands.ts";
import type { StrictMachine } from "./machine.ts";
import type { StrictMember } from "./member.ts";
import type { Done, Proposals } from "./proposals.ts";
import { SCRIPTS_IN_LOG } from "./scripts.ts";
import { type ProposalClient, proposalOf } from "./strict-driver.ts";
import { decodeReplies, encodeTransaction, type StrictTransaction } from "./transaction.ts";
import type { PlacedKey } from "./watches.ts";

export interface TransactionsParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
  /** Which databases are strict. */
  readonly databases: ReadonlySet<number>;
}

export class ClientTransactions {
  readonly #parts: TransactionsParts;

  constructor(parts: TransactionsParts) {
    this.#parts = parts;
  }

  async watch(session: ClientState, names: readonly Uint8Array[]): LaterReply {
    const { member, machine } = this.#parts;
    const { database } = session;
    const keys = names.map((key) => ({ database, key }));
    const versions = () => keys.map((key) => ({ ...key, version: machine.versionOf(key) }));
    try {
      let watched = versions();
      if (!member.wasNewest) {
        await this.#parts.proposals.catchUp();
        watched = versions();
      }
      const missing = watched.filter(({ version }) => !isThere(version));
      if (missing.length !== 0) {
        // Every member has to look after them.
        const made = await this.run(session, { watch: missing });
        const text = new TextDecoder();
        const later = missing.map((key, at) => ({ ...key, version: text.decode(made![at]) }));
        watched = [...watched.filter(({ version }) => isThere(version)), ...later];
        session.watched.onceCleared(() => this.#release(session, missing));
      }
      session.watched.addInRing(watched, undefined);
      return (reply) => reply.ok();
    } catch (error) {
      return (reply) => reply.raw(this.#parts.proposals.errorReplies(error, 1));
    }
  }

  concerns(
    { database }: ClientState,
    { commands: queued, names }: Transaction,
    watched: readonly WatchedKey[],
  ): boolean {
    const selects = names.flatMap((name, at) => (name === "select" ? [queued[at]!] : []));
    const all = [database, ...selects.map((args) => selected(args, database))];
    return [...all, ...watched.map((key) => key.database)].some((one) =>
      this.#parts.databases.has(one),
    );
  }

  async exec(
    runHere: (command: readonly Uint8Array[], reply: RespWriter) => void,
    session: ClientState,
    { commands: queued, names }: Transaction,
    watched: readonly WatchedKey[],
  ): LaterReply {
    let { database } = session;
    const onKeys: { database: number; request: Uint8Array }[] = [];
    const places = queued.map((args, index) => {
      const name = names[index]!;
      if (name === "select") database = selected(args, database);
      if (!isOnKeys(name) && !SCRIPTS_IN_LOG.has(name)) return undefined;
      return onKeys.push({ database, request: encodeRequest(args) }) - 1;
    });
    const all = [...onKeys, ...watched];
    if (all.some((one) => !this.#parts.databases.has(one.database))) {
      return (reply) => reply.error(MIXED_KINDS);
    }
    try {
      const replies =
        all.length === 0 ? [] : await this.run(session, { watched, commands: onKeys });
      if (replies === undefined) return (reply) => reply.nullArray();
      return (reply) => {
        reply.array(queued.length);
        for (const [index, place] of places.entries()) {
          if (place === undefined) runHere(queued[index]!, reply);
          else reply.raw(replies[place]!);
        }
      };
    } catch (error) {
      return (reply) => reply.raw(this.#parts.proposals.errorReplies(error, 1));
    }
  }

  /** Nobody waits for that; it comes behind the transaction that the keys were watched for. */
  #release(session: ClientState, release: readonly PlacedKey[]): void {
    Promise.resolve()
      .then(() => this.run(session, { release }))
      .catch(() => undefined);
  }

  /** Undefined: a watched key has changed. Rejects with StrictError. */
  async run(
    session: ProposalClient,
    transaction: Partial<StrictTransaction>,
  ): Promise<readonly Uint8Array[] | undefined> {
    return decodeReplies((await this.propose(session, transaction)).replies);
  }

  propose(session: ProposalClient, transaction: Partial<StrictTransaction>): Promise<Done> {
    const bytes = encodeTransaction(transaction);
    return this.#parts.proposals.propose({
      ...proposalOf(session, bytes, false),
      isTransaction: true,
    });
  }
}

/** Whether a version is that of a key that was there. */
const isThere = (version: string): boolean => /^\d/.test(version);

const KEYSPACE: ReadonlySet<string> = new Set(commands.map(({ name }) => name));
const isOnKeys = (fullName: string): boolean => KEYSPACE.has(fullName.replace(/\|.*/, ""));

/** The database that the next command of a client works on, which a transaction may have queued. */
export function databaseOf({ database, transaction }: ClientState): number {
  const at = transaction?.names.lastIndexOf("select") ?? -1;
  return at < 0 ? database : selected(transaction!.commands[at]!, database);
}

/** The database that SELECT selects; the one before where it will fail. */
function selected(args: readonly Uint8Array[], before: number): number {
  const text = latin1(args[1]!);
  return /^(?:[0-9]|1[0-5])$/.test(text) ? Number(text) : before;
}
