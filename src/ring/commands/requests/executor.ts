// Runs the host's commands on this node as a replica of their keys, and replicates what they write.
// After the switch to the current format, commands use looks and claims (looking-executor.ts). The
// quorum operations in this file serve blind writes at DC_ONE, rings that have not switched, and
// rings with backends.

import { RingletError } from "../../../base/errors.ts";
import { elementsOf } from "../../../cluster/command-keys.ts";
import {
  besideOf,
  type Member,
  type ReplicaSet,
  receiversOf,
  withinDatacenter,
} from "../../../cluster/placement/topology.ts";
import {
  type ConsistencyLevel,
  countsEveryDatacenter,
  isSafe,
  neededToWrite,
  readLevelOfWrite,
} from "../../../cluster/quorum/levels.ts";
import {
  acknowledgementsFor,
  groupsOf,
  mayBeRead,
  QuorumFailure,
  type Reach,
  requireReach,
  requireTakers,
} from "../../../cluster/quorum/quorum.ts";
import { expiryOf, type QuorumOutcome } from "../../../cluster/ring-api.ts";
import { concat } from "../../../codec/concat.ts";
import { NOT_TOLD } from "../../../store/kernel/kernel-ring.ts";
import { type Effect, effectFrame } from "../../../store/replication/effect.ts";
import { framesOf, maxBatchBytes } from "../../quorum/replication-frames.ts";
import { isBlind } from "../blind-writes.ts";
import { Claims } from "../claims/claims.ts";
import { keyListOf } from "../claims/key-lists.ts";
import { LookingExecutor } from "../claims/looking-executor.ts";
import type { DynomiteReplicas } from "../dynomite-replicas.ts";
import type { RingContext } from "../ring-context.ts";
import {
  outcomeUnknown,
  refusedByServer,
  refusedForMemory,
  saidByServer,
  tooLate,
} from "../ring-error.ts";
import { allowsUndeclaredKeys } from "../script-reach.ts";
import type { OwnCopy, PlacedKey, ReplicaCommand, Run, TransactionCommand } from "./own-copy.ts";

export type { Reach };

/** The result of work that has not run, because a long removal has locked its key. */
const TRY_LATER = Symbol("try later");

export class Executor {
  readonly #context: RingContext;
  readonly #own: OwnCopy;
  /** Handles keys that have a replica on a Dynomite node. */
  readonly dnode: DynomiteReplicas;
  /** Runs work with looks and claims. Undefined if the data is stored in a backend. */
  readonly looking: LookingExecutor | undefined;

  constructor(context: RingContext, own: OwnCopy, dnode: DynomiteReplicas) {
    this.#context = context;
    this.#own = own;
    this.dnode = dnode;
    const { claims } = context.port;
    this.looking = claims instanceof Claims ? new LookingExecutor(context, claims) : undefined;
  }

  /** Returns `looking` if the members of a set use looks and claims. */
  #lookingAt(set: ReplicaSet): LookingExecutor | undefined {
    return this.looking?.claims.isOn && !this.dnode.concerns(set, true) ? this.looking : undefined;
  }

  /**
   * Answers a read from this node's copy at DC_ONE, and otherwise from the newest data of a quorum.
   * At the safe levels, a quorum must also hold the data that the reply was built from. If a
   * replica has newer data by then, the read is repeated: a write that no quorum holds may still
   * get a new stamp, and must not have been visible before. Throws QuorumFailure.
   */
  async read(command: ReplicaCommand): Promise<Uint8Array> {
    const keys = placedKeys(command);
    const reach = reachOf(command);
    const looking = this.#lookingAt(reach.set);
    if (looking !== undefined) {
      const list = keyListOf(keys);
      const usesOthers = command.found.isScript === true && allowsUndeclaredKeys(reach);
      const read = () => this.#own.read(command);
      return looking.read(list, reach, () => looking.claims.locks.whenFree(list, usesOthers, read));
    }
    for (;;) {
      await this.#askNewest(keys, reach);
      const read = this.#own.read(command);
      const reply = read instanceof Promise ? await read : read;
      if (!isSafe(reach.level)) return reply;
      const heard = await this.#hold(keys, reach);
      requireAll(heard, false);
      const newer = heard.find(({ stale }) => stale);
      if (newer === undefined) return reply;
      if (this.#context.runtime.monotonic() < expiryOf(this.#context.port, reach.deadline))
        continue;
      throw new QuorumFailure(newer.own, newer.need + newer.own, newer.n, false);
    }
  }

  /** Returns the versions that WATCH records, as a read at the level would see them. */
  async versions(keys: readonly PlacedKey[], reach: Reach): Promise<readonly string[]> {
    const versions = () => this.#own.versions(keys);
    const looking = this.#lookingAt(reach.set);
    if (looking !== undefined) return looking.read(keyListOf(keys), reach, versions);
    await this.readNewest(keys, reach);
    return versions();
  }

  /** Returns true if any replica may run a write, and not only the executor of its keys. */
  isUnordered({ found, args, options }: ReplicaCommand): boolean {
    const isOrdered = options.level !== "DC_ONE" && this.#context.store.ordersWrites;
    return isBlind(found, args) && (!isOrdered || this.looking === undefined);
  }

  /**
   * Brings the newest data of a quorum into this node's copy. At the safe levels, also ensures that
   * a quorum holds that data. Throws QuorumFailure.
   */
  async readNewest(keys: readonly PlacedKey[], reach: Reach): Promise<void> {
    const looking = this.#lookingAt(reach.set);
    if (looking !== undefined) return looking.read(keyListOf(keys), reach, () => {});
    await this.#askNewest(keys, reach);
    if (isSafe(reach.level)) requireAll(await this.#hold(keys, reach), false);
  }

  async #askNewest(keys: readonly PlacedKey[], reach: Reach): Promise<void> {
    const { port } = this.#context;
    const { set, level } = reach;
    requireReach(set, level, port.topology.self, (member) => mayBeRead(port, member));
    if (level !== "DC_ONE") requireAll(await this.#readAround(keys, reach), false);
  }

  /**
   * Runs a write, and waits until the replicas that its level requires hold it. Throws
   * QuorumFailure.
   */
  async write(command: ReplicaCommand): Promise<Uint8Array> {
    const { set, options } = command;
    if (this.dnode.concerns(set, true)) return this.dnode.write(command);
    requireTakers(set, options.level, this.#context.port.topology.self, (member) =>
      this.#mayAcknowledge(member, options.level),
    );
    const reach = reachOf(command);
    const write = () => this.#own.write(command);
    if (!this.isUnordered(command)) {
      const keys = placedKeys(command);
      return this.runOnce(keys, reach, () => {
        const run = write();
        return run instanceof Promise ? run : this.#requireDone(command, run, keys);
      });
    }
    const run = write();
    const { result, effects } =
      run instanceof Promise ? await run : this.#requireDone(command, run, []);
    const repeat = { ...command, options: { ...options, isRepeat: true } };
    await this.settle(effects, reach, () => this.#own.write(repeat));
    return result;
  }

  /**
   * Runs work whose result depends on the current values of keys, and replicates its effects. Above
   * DC_ONE, the newest values of a quorum are read first. A write that turns out to be newer was
   * therefore concurrent, and may replace these effects. Throws QuorumFailure, and HeldElsewhere
   * before the work has run. On the embedded store, `work` must be synchronous.
   */
  async runOnce<T>(
    keys: readonly PlacedKey[],
    reach: Reach,
    work: () => Run<T> | Promise<Run<T>>,
  ): Promise<T> {
    const looking = this.#lookingAt(reach.set);
    if (looking === undefined) {
      const running = this.#runWithoutClaim(keys, reach, work);
      return this.looking?.claims.track(running) ?? running;
    }
    const list = keyListOf(keys);
    let lock: Promise<void> | undefined;
    const outcome = await looking.write<T | typeof TRY_LATER>(list, reach, () => {
      lock = looking.claims.locks.on(list);
      if (lock !== undefined) return { result: TRY_LATER, changes: [] };
      const { result, effects } = work() as Run<T>;
      return { result, changes: [concat(effects.map((effect) => effectFrame(effect)))] };
    });
    if (outcome !== TRY_LATER) return outcome;
    await lock;
    if (this.#context.runtime.monotonic() >= expiryOf(this.#context.port, reach.deadline))
      throw tooLate();
    return this.runOnce(keys, reach, work);
  }

  async #runWithoutClaim<T>(
    keys: readonly PlacedKey[],
    reach: Reach,
    work: () => Run<T> | Promise<Run<T>>,
  ): Promise<T> {
    if (reach.level !== "DC_ONE") {
      await this.readNewest(keys, { ...reach, level: readLevelOfWrite(reach.level) });
    }
    const run = work();
    const { result, effects } = run instanceof Promise ? await run : run;
    await this.settle(effects, reach);
    return result;
  }

  /**
   * Throws NOT_HERE if this node's table refused a write because its memory or its disk is full.
   * The claim for `keys` is released, so that another replica can try.
   */
  #requireDone(
    { found }: ReplicaCommand,
    run: Run<Uint8Array>,
    keys: readonly PlacedKey[],
  ): Run<Uint8Array> {
    const { own, embedded, local } = this.#context;
    const wroteNothing = own === embedded && run.effects.length === 0;
    const says = wroteNothing ? local.refusalIn(run.result, found) : undefined;
    if (says === undefined) return run;
    this.looking?.claims.release(keyListOf(keys));
    throw refusedByServer(says);
  }

  /**
   * Like #requireDone(), before a transaction runs. Otherwise a full node would run the commands
   * that remove data and refuse those that add data.
   */
  requireRoom(commands: readonly TransactionCommand[], keys: readonly PlacedKey[]): void {
    const { own, embedded, local, store } = this.#context;
    if (own !== embedded || local.makeRoomFor(commands)) return;
    this.looking?.claims.release(keyListOf(keys));
    throw refusedForMemory(store.outOfMemory());
  }

  /**
   * Replicates effects, and waits until the replicas that the level requires hold them. A replica
   * with newer data does not acknowledge. In that case the newest data of a quorum is read, which
   * may replace the effects, and the result is sent out, so that a quorum holds something at least
   * as new. If `again` is given, it repeats the write with a newer stamp, and that write is sent
   * instead. Throws QuorumFailure.
   */
  async settle(
    effects: readonly Effect[],
    reach: Reach,
    again?: () => Changed | Promise<Changed>,
  ): Promise<void> {
    if (effects.length === 0) return;
    try {
      await this.#settle(effects, reach, again);
    } catch (error) {
      // The write has run, whatever failed afterwards, so no other node may run it again.
      if (!(error instanceof RingletError) || error.code !== "NOT_HERE") throw error;
      throw outcomeUnknown(saidByServer(error) ?? "the executor has failed after the write");
    }
  }

  async #settle(
    effects: readonly Effect[],
    reach: Reach,
    again: (() => Changed | Promise<Changed>) | undefined,
  ): Promise<void> {
    let heard = await this.#replicate(effects, reach);
    while (
      isStale(heard) &&
      this.#context.runtime.monotonic() < expiryOf(this.#context.port, reach.deadline)
    ) {
      // A write that a quorum holds may have been read, and must not reappear above later writes.
      if (again !== undefined && heard.some(({ ok, mayBeHeld }) => ok || mayBeHeld)) break;
      requireAll(await this.#readAround(effects, reach), true);
      heard =
        again === undefined
          ? await this.#hold(effects, reach)
          : await this.#replicateAgain(again(), reach);
    }
    requireAll(heard, true);
  }

  async #replicateAgain(
    changed: Changed | Promise<Changed>,
    reach: Reach,
  ): Promise<readonly QuorumReport[]> {
    const { effects } = changed instanceof Promise ? await changed : changed;
    return this.#replicate(effects, reach);
  }

  /**
   * Sends effects to the other replicas. Resolves when the level is met or can no longer be met.
   */
  #replicate(effects: readonly Effect[], reach: Reach): Promise<readonly QuorumReport[]> {
    const { deadline } = reach;
    const frames = this.#framesOf(effects, false);
    if (!countsEveryDatacenter(reach.level)) this.#spread(effects, reach.set);
    return this.#ask(
      this.#now(reach, effects),
      (members, need) => frames.map((frame) => this.#own.send(members, frame, need, { deadline })),
      { writes: true, share: reach.level === "DC_ONE" ? 1 : this.#ownShare },
    );
  }

  #framesOf(effects: readonly Effect[], spread: boolean): Uint8Array[] {
    return framesOf(effects, spread, maxBatchBytes(this.#context.maxFrameBytes()));
  }

  /**
   * Returns true if a member can count toward a write. This node knows only about its own loss of
   * data.
   */
  #mayAcknowledge(member: Member, level: ConsistencyLevel): boolean {
    const { port } = this.#context;
    const mustKnow = member === port.topology.self && level !== "DC_ONE";
    return port.isUp(member) && (!mustKnow || this.#ownShare === 1);
  }

  /** The weight of this node's own copy in the quorum of a write. */
  get #ownShare(): 0 | 1 {
    return this.#context.port.forgotten === NOT_TOLD ? 0 : 1;
  }

  /**
   * Sends one copy to each other datacenter, whose receiver passes it on. Does not wait for
   * answers.
   */
  #spread(effects: readonly Effect[], set: ReplicaSet): void {
    const { port } = this.#context;
    for (const members of receiversOf(set)) {
      const receiver = members.find((member) => port.isUp(member)) ?? members[0];
      if (receiver === undefined) continue;
      for (const frame of this.#framesOf(effects, true))
        void this.#own.send([receiver], frame, 0, {});
    }
  }

  /** Asks the replicas for data that is newer than this node's, and merges it. */
  #readAround(keys: readonly PlacedKey[], reach: Reach): Promise<readonly QuorumReport[]> {
    const { deadline } = reach;
    return this.#ask(this.#now(reach, keys), (members, need, isOwn) =>
      keys.map((key) => {
        const quorumOptions = isOwn ? { deadline } : { deadline, among: members };
        return this.#own.readAround(key, need, quorumOptions);
      }),
    );
  }

  /**
   * Sends this node's current data. Resolves when the replicas that the level requires hold that
   * data or newer data.
   */
  #hold(keys: readonly PlacedKey[], reach: Reach): Promise<readonly QuorumReport[]> {
    const { deadline } = reach;
    return this.#ask(
      this.#now(reach, keys),
      (members, need, isOwn) =>
        keys.map((key) => {
          const quorumOptions = isOwn ? { deadline } : { deadline, among: members };
          return this.#own.replicate(key, need, quorumOptions);
        }),
      { writes: true },
    );
  }

  /**
   * Updates a reach with the current replicas of the keys, whose range may have begun or finished
   * moving since the command arrived.
   */
  #now(reach: Reach, placed: readonly { readonly key?: Uint8Array }[]): Reach {
    const { port } = this.#context;
    const key = port.version === undefined ? undefined : placed.find((each) => each.key)?.key;
    if (key === undefined) return reach;
    const set = port.replicasOf(key);
    return { ...reach, set: reach.set.remote.length === 0 ? withinDatacenter(set) : set };
  }

  /**
   * Calls `ask` for the replicas of each datacenter that the level counts. With `writes`, the
   * additional owners are included. `share` is this node's own weight in its datacenter.
   */
  async #ask(
    { set, level }: Reach,
    ask: (members: readonly Member[], need: number, isOwn: boolean) => Promise<QuorumOutcome>[],
    { writes = false, share = 1 }: { readonly writes?: boolean; readonly share?: 0 | 1 } = {},
  ): Promise<readonly QuorumReport[]> {
    const { self } = this.#context.port.topology;
    const heard: Promise<QuorumReport>[] = [];
    for (const [i, replicas] of groupsOf(set, level).entries()) {
      const beside = writes ? besideOf(set, i) : [];
      const all = [...replicas, ...beside];
      const members = all.filter((member) => member !== self);
      if (members.length === 0) continue;
      const own = members.length < all.length ? share : 0;
      const need = writes
        ? acknowledgementsFor(level, replicas, beside, self)
        : neededToWrite(level, replicas.length, 0);
      for (const asked of ask(members, need - own, i === 0)) {
        heard.push(asked.then((outcome) => ({ ...outcome, own, n: all.length })));
      }
    }
    return Promise.all(heard);
  }
}

/** The changes that some work has made. */
type Changed = Pick<Run<unknown>, "effects">;

/** The answers of the replicas in one datacenter. */
export interface QuorumReport extends QuorumOutcome {
  /** 1 if this node counts as a further replica that holds the data. */
  readonly own: 0 | 1;
  /** The number of configured replicas in the datacenter. */
  readonly n: number;
}

const reachOf = ({ set, options, deadline }: ReplicaCommand): Reach => ({
  set,
  level: options.level,
  deadline,
  startBy: options.startBy,
});

const placedKeys = ({ found, args, keys, options }: ReplicaCommand): PlacedKey[] => {
  const elements = elementsOf(found.command, args);
  return keys.map((key) => ({ database: options.database, key, elements }));
};

/** Returns true if newer data prevented a quorum. */
function isStale(heard: readonly QuorumReport[]): boolean {
  return heard.some(({ ok, stale }) => !ok && stale);
}

/** Throws the failure that is furthest from its quorum. */
function requireAll(heard: readonly QuorumReport[], hasWritten: boolean): void {
  const [worst] = heard
    .filter(({ ok }) => !ok)
    .sort((one, other) => one.got - one.need - (other.got - other.need));
  if (worst === undefined) return;
  const { got, need, own, n } = worst;
  throw new QuorumFailure(got + own, need + own, n, hasWritten);
}
