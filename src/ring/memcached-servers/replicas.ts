/**
 * Runs operations on items whose replicas are in memcached servers, which know no stamps: what
 * replicas hold is compared.
 *
 * All that changes an item runs at one member, the executor of its key, one after the other, and
 * what has come of it is put at the others in the same order. A read at a quorum answers what so
 * many replicas hold the same; where there is a majority that one of them has not, the executor
 * puts it there, unless what it found there has changed since. The numbers that clients get as cas
 * are those of the executor's server, so who wants one reads there.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import { ListedArguments } from "../../store/arguments.ts";
import { readOperation, writeOutcome } from "../../store/commands/memcached/item-message.ts";
import type { ItemOperation, ItemOutcome } from "../../store/items.ts";
import type {
  HeldItem,
  ItemCopy,
  ItemEffect,
  ServerItems,
} from "../../store/memcached-server/server-items.ts";
import type { CommandRunner } from "../commands/execute-server.ts";
import { KeyOrder } from "../commands/key-order.ts";
import type { ReplicaCommand } from "../commands/own-copy.ts";
import { notHere, outcomeUnknown, refusedByServer } from "../commands/ring-error.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { countsEveryDatacenter, isMajority, isSafe, neededReplicas } from "../quorum/levels.ts";
import { groupsOf, mayBeRead, QuorumFailure, requireReach } from "../quorum/quorum.ts";
import { quorumOf, type Said } from "../quorum/quorum-of.ts";
import type { RingPort } from "../ring-api.ts";
import type { ItemRequests } from "./item-requests.ts";

export interface ComparedReplicasParts {
  readonly port: RingPort;
  readonly items: ServerItems;
  readonly requests: ItemRequests;
  readonly runtime: Runtime;
  /** When what begins now has failed, in ms of Runtime.monotonic(). */
  readonly deadline: () => number;
}

/** What a replica holds; null: nothing; undefined: it has not answered. */
type Copy = ItemCopy | null | undefined;

/** Keys that are being made equal at a time; what is found beyond them waits for the next read. */
const MAX_SETTLING = 256;

export class ComparedReplicas implements CommandRunner {
  readonly #parts: ComparedReplicasParts;
  readonly #order = new KeyOrder();
  /** What the executor has sent of each key and is not answered yet. */
  readonly #underWay = new Map<string, Set<Promise<unknown>>>();
  readonly #settling = new Map<string, Promise<void>>();

  constructor(parts: ComparedReplicasParts) {
    this.#parts = parts;
  }

  /** Answers a read as its level says. Throws QuorumFailure. */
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
   * What another replica holds of a key that the server behind this node may have had no memory
   * for.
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
   * Runs an operation as the executor of its key. Throws QuorumFailure, NOT_HERE and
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
      // The server has let go of what was there, where memcached does. Another replica may have the
      // memory.
      if (run.failure !== undefined) throw refusedByServer(wordsOf(run.failure));
      // It goes out before the next operation on the key runs.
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

  /** Makes the replicas of a key equal, where a majority of them is; of the executor. */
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
      // What is on its way would look like a difference.
      await Promise.all(this.#underWay.get(name) ?? []);
      await this.#order.run([key], () => this.#settle(key));
    } catch (error) {
      // The next read finds it again.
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
   * Throws NOT_HERE for a key that another replica holds, and this node's server had no memory for:
   * what changes it must have it.
   */
  async #requireOwn(key: Uint8Array, command: ReplicaCommand): Promise<void> {
    const { items } = this.#parts;
    if (!items.mayLack || (await this.#orElsewhere(items.read(key))) !== undefined) return;
    if ((await this.#findElsewhere(key, command)) !== undefined) throw refusedByServer(NO_MEMORY);
  }

  /**
   * Where a majority of the replicas holds something else than the server of this node, has it put
   * there.
   */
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
   * What so many replicas hold the same as the level needs, in each datacenter that it counts.
   * Where no so many do, though enough have answered: what the first in the fixed order of the key
   * holds, where all changes begin; not at the safe levels. Throws QuorumFailure.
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

  /** Runs an operation on the server behind this node. */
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
   * Gives what has changed to the other replicas; resolves to whether enough hold it for the level.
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

  /** Has another node do what the server has not: nothing was changed. */
  async #orElsewhere<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof RingletError) throw notHere(error.message);
      throw error;
    }
  }
}

/** What memcached says behind SERVER_ERROR where it has no memory for an item. */
const NO_MEMORY = "out of memory storing object";

/** Whether a server has said that it has no memory for what it was asked. */
const isNoMemory = ({ message }: RingletError): boolean =>
  /SERVER_ERROR out of memory/.test(message);

/** What a server has said behind SERVER_ERROR, which clients get anyway. */
const wordsOf = ({ message }: RingletError): string => message.replace(/^.*SERVER_ERROR /, "");

const NOT_SENT: ReadonlySet<string> = new Set([
  "BACKEND_UNREACHABLE",
  "BACKEND_REFUSED",
  "BACKEND_BUSY",
]);

function operationOf({ args }: ReplicaCommand): ItemOperation {
  return readOperation(new ListedArguments(args));
}

/** Whether the outcome does not depend on what is there. */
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

/** What a majority of so many replicas holds; undefined: nothing is held by one. */
function majorityOf(copies: readonly Copy[], replicas: number): ItemCopy | null | undefined {
  return copies.find(
    (copy) =>
      copy !== undefined &&
      isMajority(copies.filter((other) => isSame(other, copy)).length, replicas),
  );
}

/** Whether two replicas hold the same. When it expires, servers round each for itself. */
function isSame(one: Copy, other: Copy): boolean {
  if (one === undefined || other === undefined) return false;
  if (one === null || other === null) return one === other;
  const { value, flags } = one;
  if (flags !== other.flags || value.length !== other.value.length) return false;
  return value.every((byte, i) => byte === other.value[i]);
}
