/**
 * Runs operations on items that are replicated across memcached backends. memcached cannot store
 * stamps, so replicas are compared by value.
 *
 * All changes to an item run one at a time on a single member, the key's executor, which sends the
 * results to the other replicas in the same order. A quorum read returns the value on which enough
 * replicas agree. If a replica lacks the majority's value, the executor repairs it, unless the
 * value that it found there has changed in the meantime. The CAS values that clients see come from
 * the executor's backend, so reads that need a CAS value also run on the executor.
 */

import type {
  HeldItem,
  ItemCopy,
  ItemEffect,
  ServerItems,
} from "../../../backend/memcached/server-items.ts";
import { RingletError } from "../../../base/errors.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Runtime } from "../../../base/runtime.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import {
  countsEveryDatacenter,
  isMajority,
  isSafe,
  neededReplicas,
} from "../../../cluster/quorum/levels.ts";
import {
  groupsOf,
  mayBeRead,
  QuorumFailure,
  requireReach,
} from "../../../cluster/quorum/quorum.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";
import { RespWriter } from "../../../codec/resp-writer.ts";
import { readOperation, writeOutcome } from "../../../commands/memcached/item-message.ts";
import { ListedArguments } from "../../../store/arguments.ts";
import type { ItemOperation, ItemOutcome } from "../../../store/items.ts";
import { KeyOrder } from "../../commands/key-order.ts";
import type { CommandRunner } from "../../commands/requests/execute-server.ts";
import type { ReplicaCommand } from "../../commands/requests/own-copy.ts";
import { notHere, outcomeUnknown, refusedByServer } from "../../commands/ring-error.ts";
import { quorumOf, type Said } from "../../quorum/quorum-of.ts";
import type { ItemRequests } from "./item-requests.ts";

export interface ComparedReplicasParts {
  readonly port: RingPort;
  readonly items: ServerItems;
  readonly requests: ItemRequests;
  readonly runtime: Runtime;
  /** Returns the deadline for a request that starts now, in ms of Runtime.monotonic(). */
  readonly deadline: () => number;
}

/** A replica's copy of an item: null if it has none, undefined if it did not respond. */
type Copy = ItemCopy | null | undefined;

/** Maximum number of concurrent key repairs. Further differences wait for the next read. */
const MAX_SETTLING = 256;

export class ComparedReplicas implements CommandRunner {
  readonly #parts: ComparedReplicasParts;
  readonly #order = new KeyOrder();
  /** For each key, the changes that the executor has sent and that still await a response. */
  readonly #underWay = new Map<string, Set<Promise<unknown>>>();
  readonly #settling = new Map<string, Promise<void>>();

  constructor(parts: ComparedReplicasParts) {
    this.#parts = parts;
  }

  /** Runs a read at the command's consistency level. Throws QuorumFailure. */
  async read(command: ReplicaCommand): Promise<Uint8Array> {
    const { items } = this.#parts;
    const operation = operationOf(command);
    this.#requireReach(command);
    const key = command.keys[0]!;
    if (command.options.level === "DC_ONE") {
      const held = await this.#orElsewhere(items.read(key));
      const found = held ?? (items.mayLack ? await this.#findElsewhere(key, command) : undefined);
      return encode(items.outcomeOf(found), operation);
    }
    const copy = await this.#agreed(key, command);
    const held = copy === null ? undefined : { ...copy, serverCas: 0n, idleSeconds: 0 };
    return encode(items.outcomeOf(held), operation);
  }

  /**
   * Looks for an item on the other replicas. The local backend may have refused the item because it
   * was out of memory.
   */
  async #findElsewhere(
    key: Uint8Array,
    { set, deadline }: ReplicaCommand,
  ): Promise<HeldItem | undefined> {
    const { port } = this.#parts;
    const others = set.local.filter((one) => one !== port.topology.self && port.isUp(one));
    const copies = await Promise.all(others.map((member) => this.#copyOf(member, key, deadline)));
    const found = copies.find((copy) => copy !== null && copy !== undefined);
    return found && { ...found, serverCas: 0n, idleSeconds: 0 };
  }

  /**
   * Runs an operation as the executor of its key. Throws QuorumFailure, NOT_HERE or
   * OUTCOME_UNKNOWN.
   */
  async write(command: ReplicaCommand): Promise<Uint8Array> {
    const operation = operationOf(command);
    this.#requireReach(command);
    const key = command.keys[0]!;
    if (command.options.level !== "DC_ONE" && !isBlind(operation)) {
      await this.#makeOwnRight(key, command);
    }
    if (!isBlind(operation)) await this.#requireOwn(key, command);
    let told: Promise<boolean> = Promise.resolve(true);
    const { outcome } = await this.#order.run([key], async () => {
      const run = await this.#runHere(key, operation);
      // The backend is out of memory, and has dropped the old item in the cases where memcached
      // does so. Another replica may have enough memory.
      if (run.failure !== undefined) throw refusedByServer(wordsOf(run.failure));
      // Send the change before the next operation on the key runs.
      if (run.effect !== undefined) told = this.#tell(key, run.effect, command);
      return run;
    });
    if (command.options.level === "DC_ONE") await this.#parts.requests.sent();
    else if (!(await told)) {
      const n = command.set.local.length;
      throw new QuorumFailure(1, neededReplicas(command.options.level, n), n, true);
    }
    return encode(outcome, operation);
  }

  /** Repairs the replicas of a key if a majority of them agree. Runs on the key's executor. */
  async settle(key: Uint8Array): Promise<void> {
    const name = latin1(key);
    let settling = this.#settling.get(name);
    if (settling === undefined) {
      if (this.#settling.size >= MAX_SETTLING) return;
      settling = this.#settleSoon(key, name);
      this.#settling.set(name, settling);
    }
    await settling;
  }

  async #settleSoon(key: Uint8Array, name: string): Promise<void> {
    try {
      // Wait for changes in flight, which would otherwise look like a difference.
      await Promise.all(this.#underWay.get(name) ?? []);
      await this.#order.run([key], () => this.#settle(key));
    } catch (error) {
      // If the repair fails, the next read detects the difference again.
      if (!(error instanceof RingletError)) throw error;
    } finally {
      this.#settling.delete(name);
    }
  }

  async #settle(key: Uint8Array): Promise<void> {
    const { port, items, requests, deadline } = this.#parts;
    if (this.#underWay.has(latin1(key))) return;
    const { local } = port.replicasOf(key);
    const others = local.filter((member) => member !== port.topology.self);
    const until = deadline();
    const own = await items.read(key);
    const theirs = await Promise.all(others.map((member) => requests.read(member, key, until)));
    const wanted = majorityOf([own ?? null, ...theirs], local.length);
    if (wanted === undefined) return;
    if (!isSame(own ?? null, wanted)) await this.#putHere(key, wanted, own);
    const lacking = others.filter((_, i) => theirs[i] !== undefined && !isSame(theirs[i], wanted));
    await Promise.all(
      lacking.map((member) => requests.tell(member, key, effectOf(wanted), until, false)),
    );
  }

  /**
   * Throws NOT_HERE if another replica holds a key for which the local backend had no memory. An
   * operation that depends on the item must run on a member that has it.
   */
  async #requireOwn(key: Uint8Array, command: ReplicaCommand): Promise<void> {
    const { items } = this.#parts;
    if (!items.mayLack || (await this.#orElsewhere(items.read(key))) !== undefined) return;
    if ((await this.#findElsewhere(key, command)) !== undefined) throw refusedByServer(NO_MEMORY);
  }

  /** Repairs the local backend if a majority of the replicas holds a different value. */
  async #makeOwnRight(key: Uint8Array, command: ReplicaCommand): Promise<void> {
    const { items } = this.#parts;
    const wanted = await this.#agreed(key, command, false);
    const own = await this.#orElsewhere(items.read(key));
    if (!isSame(own ?? null, wanted)) await this.settle(key);
  }

  #putHere(key: Uint8Array, wanted: ItemCopy | null, own: HeldItem | undefined): Promise<unknown> {
    const { items } = this.#parts;
    if (wanted === null) return items.remove(key, own?.serverCas);
    return items.put(key, wanted, own?.serverCas ?? 0n);
  }

  /**
   * Returns the copy on which enough replicas agree, in every datacenter that the consistency level
   * counts. If enough replicas respond but they disagree, returns the copy of the first replica in
   * the key's fixed order, where all changes originate. The safe consistency levels do not use this
   * fallback. Throws QuorumFailure.
   */
  async #agreed(key: Uint8Array, command: ReplicaCommand, repairs = true): Promise<Copy & {}> {
    const { set, options, deadline } = command;
    const groups = groupsOf(set, options.level).map((members) =>
      this.#agreedAmong(members, key, { deadline, options, set: repairs ? set : undefined }),
    );
    const [first, ...others] = await Promise.all(groups);
    for (const [i, other] of others.entries()) {
      if (isSame(first, other)) continue;
      const n = set.remote[i]!.length;
      throw new QuorumFailure(0, neededReplicas(options.level, n), n, false);
    }
    return first as Copy & {};
  }

  #agreedAmong(
    members: readonly Member[],
    key: Uint8Array,
    {
      deadline,
      options,
      set,
    }: Pick<ReplicaCommand, "deadline" | "options"> & { set?: ReplicaSet | undefined },
  ): Promise<Copy> {
    const { port } = this.#parts;
    const need = neededReplicas(options.level, members.length);
    const up = members.filter((member) => port.isUp(member));
    return new Promise((resolve, reject) => {
      const copies = new Map<Member, Copy>();
      const take = (member: Member, copy: Copy): void => {
        copies.set(member, copy);
        const answered = [...copies.values()].filter((each) => each !== undefined);
        const same = answered.filter((each) => isSame(each, copy)).length;
        if (copy !== undefined && same >= need) resolve(copy);
        if (copies.size < up.length) return;
        const first = members.map((each) => copies.get(each)).find((each) => each !== undefined);
        if (first !== undefined && answered.length >= need && !isSafe(options.level))
          resolve(first);
        reject(new QuorumFailure(answered.length, need, members.length, false));
        if (set !== undefined && answered.some((each) => !isSame(each, answered[0]))) {
          this.#askToSettle(key, set);
        }
      };
      for (const member of up)
        void this.#copyOf(member, key, deadline).then((copy) => take(member, copy));
    });
  }

  async #copyOf(member: Member, key: Uint8Array, deadline: number): Promise<Copy> {
    const { port, items, requests } = this.#parts;
    if (member !== port.topology.self) return requests.read(member, key, deadline);
    return items.read(key).then(
      (held) => held ?? null,
      (error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        return undefined;
      },
    );
  }

  #askToSettle(key: Uint8Array, { local }: ReplicaSet): void {
    const { port, requests, deadline } = this.#parts;
    const executor = local.find((member) => mayBeRead(port, member));
    if (executor === port.topology.self) void this.settle(key);
    else if (executor !== undefined) requests.askToSettle(executor, key, deadline());
  }

  /** Runs an operation on the local backend. */
  async #runHere(key: Uint8Array, operation: ItemOperation) {
    try {
      return await this.#parts.items.run(key, operation);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      if (error.code === "SERVER_ITEMS") {
        throw isNoMemory(error) ? refusedByServer(wordsOf(error)) : error;
      }
      if (NOT_SENT.has(error.code) || operation.do === "read") throw notHere(error.message);
      throw outcomeUnknown(error.message);
    }
  }

  /**
   * Sends a change to the other replicas. Resolves to true if enough replicas stored it to satisfy
   * the consistency level.
   */
  async #tell(key: Uint8Array, effect: ItemEffect, command: ReplicaCommand): Promise<boolean> {
    const { port, requests } = this.#parts;
    const { set, options, deadline } = command;
    const { self } = port.topology;
    const tell = async (member: Member, isSpread: boolean): Promise<Said> =>
      (await requests.tell(member, key, effect, deadline, isSpread)) ? "held" : "failed";
    const up = (members: readonly Member[]) =>
      members.filter((member) => member !== self && port.isUp(member));
    const own = up(set.local).map((member) => tell(member, false));
    const quorums = [quorumOf(own, neededReplicas(options.level, set.local.length) - 1)];
    const all = [...own];
    for (const replicas of set.remote) {
      if (countsEveryDatacenter(options.level)) {
        const there = up(replicas).map((member) => tell(member, false));
        quorums.push(quorumOf(there, neededReplicas(options.level, replicas.length)));
        all.push(...there);
      } else if (up(replicas)[0] !== undefined) all.push(tell(up(replicas)[0]!, true));
    }
    this.#note(key, Promise.all(all));
    return (await Promise.all(quorums)).every(({ ok }) => ok);
  }

  #note(key: Uint8Array, answers: Promise<unknown>): void {
    const name = latin1(key);
    const underWay = this.#underWay.get(name) ?? new Set();
    this.#underWay.set(name, underWay);
    underWay.add(answers);
    void answers.then(() => {
      underWay.delete(answers);
      if (underWay.size === 0) this.#underWay.delete(name);
    });
  }

  #requireReach({ set, options }: ReplicaCommand): void {
    const { port } = this.#parts;
    requireReach(set, options.level, port.topology.self, (member) => port.isUp(member));
  }

  /** Converts a backend failure that changed nothing to NOT_HERE, so that another node is tried. */
  async #orElsewhere<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof RingletError) throw notHere(error.message);
      throw error;
    }
  }
}

/** The text after SERVER_ERROR when memcached has no memory for an item. */
const NO_MEMORY = "out of memory storing object";

/** Returns true if the backend reported that it is out of memory. */
const isNoMemory = ({ message }: RingletError): boolean =>
  /SERVER_ERROR out of memory/.test(message);

/** Returns the backend's error text after SERVER_ERROR. Clients get that prefix in any case. */
const wordsOf = ({ message }: RingletError): string => message.replace(/^.*SERVER_ERROR /, "");

const NOT_SENT: ReadonlySet<string> = new Set([
  "BACKEND_UNREACHABLE",
  "BACKEND_REFUSED",
  "BACKEND_BUSY",
]);

function operationOf({ args }: ReplicaCommand): ItemOperation {
  return readOperation(new ListedArguments(args));
}

/** Returns true if the outcome of the operation does not depend on the current item. */
function isBlind(operation: ItemOperation): boolean {
  return operation.do === "store" && operation.mode === "set" && operation.cas === undefined;
}

function encode(outcome: ItemOutcome, operation: ItemOperation): Uint8Array {
  const reply = new RespWriter();
  reply.protocol = 3;
  writeOutcome(reply, outcome, operation);
  return reply.view().slice();
}

function effectOf(wanted: ItemCopy | null): ItemEffect {
  return wanted === null ? { do: "remove" } : { do: "put", copy: wanted };
}

/** Returns the copy that a majority of `replicas` holds, or undefined if there is no majority. */
function majorityOf(copies: readonly Copy[], replicas: number): ItemCopy | null | undefined {
  return copies.find(
    (copy) =>
      copy !== undefined &&
      isMajority(copies.filter((other) => isSame(other, copy)).length, replicas),
  );
}

/**
 * Returns true if two copies are equal. Expiry times are ignored, because each backend rounds them
 * independently.
 */
function isSame(one: Copy, other: Copy): boolean {
  if (one === undefined || other === undefined) return false;
  if (one === null || other === null) return one === other;
  const { value, flags } = one;
  if (flags !== other.flags || value.length !== other.value.length) return false;
  return value.every((byte, i) => byte === other.value[i]);
}
