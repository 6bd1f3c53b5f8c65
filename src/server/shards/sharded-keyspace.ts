/**
 * The Keyspace of strict databases that have shards. It forwards the commands of plain clients to
 * their shards. The commands on keys of Redis Cluster clients run in this member's shard.
 */
import { keySlot } from "../../base/key-slot.ts";
import { keywordOf } from "../../base/latin1.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { Client } from "../../engine/client.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import { errorReply, isError } from "../../engine/encoded-replies.ts";
import { type LaterReply, laterBytes, writeWhole } from "../../engine/kernel-driver.ts";
import type { Keyspace, ScriptLog } from "../../engine/keyspace.ts";
import type { EndedTransaction, QueuedCommand, RunQueued } from "../../engine/transaction.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { MIXED_KINDS } from "../../strict/clients/client-transactions.ts";
import { StrictError } from "../../strict/error.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import { SCRIPT_READS, SCRIPTS_IN_LOG } from "../../strict/scripts/scripts.ts";
import { sameSlot, slotOf } from "../../strict/shards/command-slot.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost } from "../session-command.ts";
import { commandCall, countAll, listAll, randomOfAll, scanAll } from "./all-shards.ts";
import { type Call, callerOf } from "./calls.ts";
import type { ClusterHosts } from "./cluster-hosts.ts";
import { writeInOrder } from "./definition-coordinator.ts";
import { notInTransaction } from "./errors.ts";
import type { ForwardedTransactions } from "./forwarded-transactions.ts";
import { ForwardedWait } from "./forwarded-wait.ts";
import type { Router } from "./router.ts";
import type { ShardChanges } from "./shard-changes.ts";
import { completeFlush, isFlush } from "./shard-flush.ts";
import { isByDigest, type ShardScripts } from "./shard-scripts.ts";
import { ShardSearch } from "./shard-search.ts";
import { isSplittable, runSplit } from "./split-command.ts";
import { rowOf } from "./stand-in.ts";

export interface ShardedKeyspaceParts {
  readonly host: CommandHost;
  readonly strict: StrictKeyspace;
  readonly router: Router;
  readonly scripts: ShardScripts;
  readonly transactions: ForwardedTransactions;
  readonly changes: ShardChanges;
  readonly isRouted: (session: Client) => boolean;
  readonly hosts: ClusterHosts;
  /** Records that a client has sent a key of another shard. */
  readonly noteForeignKey: (session: ClientState, slot: number) => void;
  /** Returns true if commands such as DBSIZE cover all shards for a client. */
  readonly seesAllShards: (session: ClientState) => boolean;
}

/** Returns true for a command that reads or deletes all keys. */
const isOnAllKeys = ({ facts }: CommandRow): boolean =>
  facts.ring?.overAll === true && facts.group !== "search";

const isOnIndexes = ({ facts, keyspace }: CommandRow): boolean =>
  keyspace !== undefined && facts.group === "search" && facts.keys.first === 0;

const changesScripts = ({ fullName, facts }: CommandRow): boolean =>
  SCRIPTS_IN_LOG.has(fullName) && !SCRIPT_READS.has(facts.name);

export class ShardedKeyspace implements Keyspace<ClientState> {
  readonly group: Keyspace["group"] & {};
  readonly disk: Keyspace["disk"];
  readonly changes: Keyspace["changes"];
  readonly fetchChanges: ShardChanges["follow"];
  readonly scriptLog: ScriptLog;
  readonly #parts: ShardedKeyspaceParts;
  readonly #search: ShardSearch;
  /** The clients whose last SCAN covered all shards. */
  readonly #scansAll = new WeakSet<ClientState>();

  constructor(parts: ShardedKeyspaceParts) {
    const { strict, scripts, changes } = parts;
    this.#parts = parts;
    this.#search = new ShardSearch(parts.host, parts.router);
    this.group = strict.group;
    this.disk = strict.disk;
    this.changes = changes.streams;
    this.fetchChanges = (followed) => changes.follow(followed);
    this.scriptLog = {
      manage: (session, args) => laterBytes(scripts.manage(callerOf(session), args.copy())),
      kill: (isFunction) => laterBytes(scripts.kill(isFunction)),
    };
  }

  get store(): Keyspace["store"] {
    return this.#parts.strict.store;
  }

  get databaseCount(): number {
    return this.#parts.strict.databaseCount;
  }

  covers(database: number): boolean {
    return this.#parts.strict.covers(database);
  }

  notifyWith(...watch: Parameters<Keyspace["notifyWith"]>): void {
    this.#parts.strict.notifyWith(...watch);
  }

  admit(session: ClientState, row: CommandRow, args: Arguments): void {
    const { strict, isRouted } = this.#parts;
    const { fullName, facts } = row;
    const isQueued = session.transaction !== undefined;
    if (this.#spansShards(session, row, args)) {
      if (isQueued && !this.#mayQueue(session, row)) throw notInTransaction(fullName);
      return;
    }
    // The memory and the log version of this member say nothing about the shard of the command.
    const dependsOnShard =
      row.keyspace === undefined
        ? facts.group === "scripting" || fullName === "exec" || facts.logVersion !== undefined
        : fullName !== "swapdb";
    if (!isRouted(session) || !dependsOnShard) {
      strict.admit(session, row, args);
    } else if (isQueued && row.keyspace !== undefined) slotOf(row, args.views());
  }

  run(
    session: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
  ): LaterReply | undefined {
    const { host, strict, router, isRouted } = this.#parts;
    if (row.write) session.hasStrictWrite = true;
    if (isOnIndexes(row)) return this.#search.run(session, row, args, reply);
    const spansShards = this.#spansShards(session, row, args);
    if (row.facts.shards === "cursor") this.#noteScan(session, spansShards);
    if (!spansShards && isOnAllKeys(row) && router.map.own === undefined) {
      replyWithoutKeys(row, reply);
      return undefined;
    }
    if (!spansShards && isFlush(row.fullName)) {
      const flush = { database: session.database, args: args.copy() };
      return laterBytes(this.#afterOwnFlush(flush, strict.run(session, row, args)));
    }
    if (!spansShards && !isRouted(session)) return strict.run(session, row, args);
    const words = args.copy();
    const { numbered } = session;
    session.numbered = undefined;
    const scriptPermissions =
      row.facts.group === "scripting" ? session.scriptPermissions : undefined;
    const caller = { ...callerOf(session), numbered, scriptPermissions };
    const call = commandCall(caller, words, row.write || row.facts.changesValue === true);
    if (spansShards) return laterBytes(this.#runOnAll(row, words, call));
    if (isSplittable(row) && slotsDiffer(row, words)) {
      return laterBytes(this.#runSplit(row, words, call));
    }
    const routed = { ...call, slot: slotOf(row, words) };
    if (routed.slot !== undefined && router.shardFor(routed.slot) !== router.map.own) {
      this.#parts.noteForeignKey(session, routed.slot);
    }
    if (row.facts.flags.includes("blocking")) {
      const parts = { router, clients: host.clients, runtime: host.runtime };
      return new ForwardedWait(parts, routed).reply;
    }
    const isScript = isByDigest(row.fullName);
    return laterBytes(isScript ? this.#runScript(words[1]!, routed) : router.call(routed));
  }

  watch(session: ClientState, args: Arguments, reply: RespWriter): LaterReply | undefined {
    const { host, strict, transactions, isRouted } = this.#parts;
    if (!isRouted(session)) return strict.watch(session, args, reply);
    const words = args.copy();
    const slot = words.slice(1).map(keySlot).reduce<number | undefined>(sameSlot, undefined);
    const isOpen = () => host.clients.get(session.id) !== undefined;
    return transactions.watch(session, slot!, words, isOpen);
  }

  exec(session: ClientState, ended: EndedTransaction, runQueued: RunQueued): LaterReply {
    const { host, strict, scripts, transactions, isRouted } = this.#parts;
    const flushes = ended.queue.names.some(isFlush);
    if (!isRouted(session) && !flushes) return strict.exec(session, ended, runQueued);
    if (ended.watchesLocalKeys) throw new CommandError(MIXED_KINDS);
    if (ended.queue.writes) session.hasStrictWrite = true;
    const digests: Uint8Array[] = [];
    let slot: number | undefined;
    for (const { key } of ended.watched) slot = sameSlot(slot, keySlot(key));
    for (const words of ended.queue.commands) {
      const row = rowOf(host.table, words);
      if (row?.keyspace === undefined) continue;
      slot = sameSlot(slot, slotOf(row, words));
      if (isByDigest(row.fullName)) digests.push(words[1]!);
    }
    const whole = flushes ? { ...ended, afterCommit: this.#afterFlushes(session, slot) } : ended;
    if (!isRouted(session)) return strict.exec(session, whole, runQueued);
    const prepared = Promise.all(digests.map((digest) => scripts.provide(digest, slot)));
    return transactions.exec(session, whole, { slot, prepared }, runQueued);
  }

  /** Returns true if a transaction may contain a command that concerns all shards. */
  #mayQueue(session: ClientState, row: CommandRow): boolean {
    const { router, seesAllShards } = this.#parts;
    // A Cluster client expects a transaction to be atomic only within its shard.
    return isFlush(row.fullName) && (router.map.all.length === 1 || !seesAllShards(session));
  }

  async #afterOwnFlush(flush: QueuedCommand, running: LaterReply): Promise<Uint8Array> {
    const reply = new RespWriter();
    await writeWhole(running, reply);
    if (reply.hasErrorAt(0)) return reply.view();
    return (await completeFlush(this.#parts, flush, [])) ?? reply.view();
  }

  /** Returns a function that gives the flushes of a transaction the same scope as without MULTI. */
  #afterFlushes(
    session: ClientState,
    slot: number | undefined,
  ): EndedTransaction["afterCommit"] & {} {
    const { host, router } = this.#parts;
    return async (onKeys, replies) => {
      const others = host.clustering.ports.isClusterNode(session)
        ? []
        : router.map.all.filter((shard) => shard !== router.shardFor(slot));
      const completed = [...replies];
      for (const [at, command] of onKeys.entries()) {
        if (!isFlush(keywordOf(command.args[0])) || isError(replies[at]!)) continue;
        completed[at] = (await completeFlush(this.#parts, command, others)) ?? replies[at]!;
      }
      return completed;
    };
  }

  #spansShards(session: ClientState, row: CommandRow, args: Arguments): boolean {
    const { host, seesAllShards } = this.#parts;
    if (!isOnAllKeys(row)) return isOnIndexes(row) || changesScripts(row);
    // A flush never depends on a guess about the client.
    if (row.write) return !host.clustering.ports.isClusterNode(session);
    // A scan must go on in all shards, even if the host starts a Cluster client meanwhile.
    const continues = row.facts.shards === "cursor" && args.word(1) !== "0";
    return (continues && this.#scansAll.has(session)) || seesAllShards(session);
  }

  #noteScan(session: ClientState, spansShards: boolean): void {
    const { host, hosts } = this.#parts;
    if (!spansShards) {
      this.#scansAll.delete(session);
      return;
    }
    this.#scansAll.add(session);
    if (!hosts.wasOutdated(session)) host.clustering.shares.exempt(session);
  }

  #runOnAll(row: CommandRow, words: readonly Uint8Array[], call: Call): Promise<Uint8Array> {
    const { host, router } = this.#parts;
    switch (row.facts.shards) {
      case "sum":
        return countAll(router, call);
      case "list":
        return listAll(router, call);
      case "random": {
        const random = new DataView(host.runtime.randomBytes(4).slice().buffer).getUint32(0);
        return randomOfAll(router, call, random / 2 ** 32);
      }
      case "cursor":
        return scanAll(router, call.caller, words);
      default:
        // A flush also drops the search indexes.
        return writeInOrder(router, call);
    }
  }

  async #runSplit(
    row: CommandRow,
    words: readonly Uint8Array[],
    { caller }: Call,
  ): Promise<Uint8Array> {
    const { host, router, transactions } = this.#parts;
    // A shard records one reply for a number, and would run only its first part of the command.
    if (caller.numbered !== undefined) {
      try {
        if (!(await transactions.claim(caller.numbered, words))) {
          return errorReply(`UNKNOWN the command was sent before${UNKNOWN}`);
        }
      } catch (error) {
        if (error instanceof StrictError) return errorReply(error.message);
        throw error;
      }
    }
    return runSplit(router, callerOf(caller), row, words, host.store.replyLimitBytes);
  }

  async #runScript(digest: Uint8Array, call: Call): Promise<Uint8Array> {
    const { router, scripts } = this.#parts;
    await scripts.provide(digest, call.slot);
    return router.call(call);
  }
}

/** Answers a command on all keys for a spare member, which is a master without slots. */
function replyWithoutKeys({ facts }: CommandRow, reply: RespWriter): void {
  if (facts.shards === "sum") reply.integer(0);
  else if (facts.shards === "list") reply.array(0);
  else if (facts.shards === "random") reply.null();
  else if (facts.shards === "cursor") {
    reply.array(2);
    reply.bulk("0");
    reply.array(0);
  } else reply.ok();
}

function slotsDiffer(row: CommandRow, words: readonly Uint8Array[]): boolean {
  const slots = keyIndexes(row.keyspace!, words).map((index) => keySlot(words[index]!));
  return slots.some((slot) => slot !== slots[0]);
}
