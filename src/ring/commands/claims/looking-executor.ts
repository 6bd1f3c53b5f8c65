// Runs work on this node's table after a look, and replicates what it writes under the executor's
// claim. Batches of kernel commands, host commands, transactions and scripts all go through here
// once the cluster has switched to the current format.

import { FRAME_AT } from "../../../base/layouts/frames.ts";
import { executorOrder } from "../../../cluster/placement/executors.ts";
import {
  besideOf,
  type ReplicaSet,
  receiversOf,
  withinDatacenter,
} from "../../../cluster/placement/topology.ts";
import {
  countsEveryDatacenter,
  isSafe,
  neededReplicas,
  readLevelOfWrite,
} from "../../../cluster/quorum/levels.ts";
import {
  acknowledgementsFor,
  groupsOf,
  QuorumFailure,
  type Reach,
  requireTakers,
} from "../../../cluster/quorum/quorum.ts";
import { expiryOf } from "../../../cluster/ring-api.ts";
import {
  LIMIT_AHEAD_MS,
  latestStart,
  nextStamp,
  stampLimit,
} from "../../../cluster/stamps/stamp-limit.ts";
import { FRAME } from "../../../link/frame.ts";
import {
  type ExecutedHeader,
  executedFrames,
  NO_BALLOT,
  SLICE,
} from "../../quorum/executed-frames.ts";
import { maxBatchBytes } from "../../quorum/replication-frames.ts";
import type { RingContext } from "../ring-context.ts";
import { afterSlowScript, notHere, tooLate } from "../ring-error.ts";
import { type Claim, type Claims, TRY_AGAIN } from "./claims.ts";
import { entryAt, groupsOfKeys } from "./key-lists.ts";
import { Looks } from "./looks.ts";
import { type EarlyResult, RECEIPT_BYTES } from "./receipts.ts";

/** The result of work that may write, and what it wrote. */
export interface Written<T> {
  readonly result: T;
  /** Each element has the FLOOR and WRITE frames of a change that replicas apply in one step. */
  readonly changes: readonly Uint8Array[];
  /** Replicates a change to one key in slices, whose BATCH frames have the stamp `since`. */
  readonly rest?: (send: SendSlice, since: bigint) => Promise<void>;
}

/** Replicates the WRITE frames of a slice. */
export type SendSlice = (frames: Uint8Array, isLast: boolean) => void;

type ChangeHeader = Pick<ExecutedHeader, "ballot" | "since">;

/** The frames of a change that are on their way to the replicas. */
interface Sent {
  readonly quorums: readonly Promise<void>[];
  /** Set if any other replica completes the quorum by acknowledging a single BATCH. */
  readonly receipt: Uint8Array | undefined;
}

const NOTHING_SENT: Sent = { quorums: [], receipt: undefined };

interface Replication {
  /** Never rejects. */
  readonly ended: Promise<void>;
  /** Cleared when the replication has ended. */
  receipt: Uint8Array | undefined;
}

/** Work that takes this many ms, such as a slow script, extends the deadlines of replication. */
const SLOW_WORK_MS = 500;
/** A write that has waited this many ms for the replicas checks that its clients still want it. */
const CONFIRM_AFTER_MS = 100;

export class LookingExecutor {
  readonly claims: Claims;
  readonly looks: Looks;
  readonly #context: RingContext;
  /** The replication of the latest write under a claim, by replica set. */
  readonly #replicating = new WeakMap<ReplicaSet, Replication>();
  /** The earliest deadline of a replication, so that waiting for slow work does not use up its time. */
  #minDeadline = 0;

  constructor(context: RingContext, claims: Claims) {
    this.#context = context;
    this.claims = claims;
    this.looks = new Looks(context, claims);
  }

  /**
   * Calls `work` when this node holds the newest data of a quorum for a key list. At the safe
   * levels, a quorum must also hold the data that `work` saw, so the look follows the work, and both
   * are repeated if the look brings newer data. `offer` may replace the look (see looks.ts).
   * Throws QuorumFailure.
   */
  async read<T>(
    keys: Uint8Array,
    reach: Reach,
    work: () => T | Promise<T>,
    offer?: Uint8Array,
  ): Promise<T> {
    const { level, deadline } = reach;
    const { locks } = this.claims;
    for (let lock = locks.on(keys); lock !== undefined; lock = locks.on(keys)) await lock;
    if (level === "DC_ONE" || keys.length === 0) return work();
    if (!isSafe(level)) {
      const isOffered = offer && this.looks.accept(offer, keys, reach.set) !== undefined;
      if (!isOffered) await this.looks.look(keys, reach);
      return work();
    }
    for (;;) {
      // Work that takes several turns replies as of its first turn.
      const [result, outcome] = await Promise.all([work(), this.looks.look(keys, reach)]);
      if (outcome === "stable") return result;
      if (this.#context.runtime.monotonic() < expiryOf(this.#context.port, deadline)) continue;
      const n = reach.set.local.length;
      throw new QuorumFailure(1, neededReplicas(level, n), n, false);
    }
  }

  /**
   * Calls `work` once, and resolves when the replicas that the level requires have acknowledged its
   * frames. Above DC_ONE, the work runs under the claim and after a look at the key list. Throws
   * NOT_HERE, TOO_LATE or AFTER_SLOW_SCRIPT before the work has run, and QuorumFailure before or
   * after. `early` is called before the acknowledgements arrive, if the write can have a receipt.
   */
  async write<T>(
    keys: Uint8Array,
    reach: Reach,
    work: () => Written<T>,
    offer?: Uint8Array,
    early?: EarlyResult<T>,
  ): Promise<T> {
    const { port, runtime, store } = this.#context;
    const { sets } = port;
    const { level, deadline } = reach;
    requireTakers(reach.set, level, port.topology.self, (member) => port.isUp(member));
    if (level === "DC_ONE" || keys.length === 0) {
      const set = this.#currentSet(keys, reach.set);
      const header = { ballot: NO_BALLOT, since: nextStamp(store, runtime.now()) };
      const { result, sent, slices } = this.#commit({ set, level, deadline }, header, () =>
        this.#withSeparateExpiry(work),
      );
      const { quorums } = sent;
      await this.claims.track(Promise.all(slices === undefined ? quorums : [...quorums, slices]));
      return result;
    }
    const startedAt = runtime.monotonic();
    let hasRun = false;
    const attempt = async (claim: Claim): Promise<T | typeof TRY_AGAIN> => {
      // All writes go to one replica set, so the keys must be routed again if their range has split.
      if (port.sets !== sets && groupsOfKeys(store, keys).length > 1) {
        throw notHere("the keys have different owners now");
      }
      const set = this.#currentSet(keys, reach.set);
      const lookReach = { ...reach, set, level: readLevelOfWrite(level) };
      // Slow work is followed by a new look, whose answers arrive after the acknowledgements of
      // earlier writes. A series of slow scripts would otherwise make those writes time out.
      const minDeadline = this.#minDeadline;
      let limit =
        offer && startedAt >= minDeadline && !countsEveryDatacenter(level)
          ? this.looks.accept(offer, keys, set, claim)
          : undefined;
      let since = nextStamp(store, runtime.now());
      if (limit === undefined || since > latestStart(limit)) {
        // A look that took too long is repeated with a limit that allows for more time.
        const waitedMs = runtime.monotonic() - startedAt;
        const leastMs = LIMIT_AHEAD_MS + (port.slowMembers?.commonRttMs ?? 0);
        limit = stampLimit(store, runtime.now(), Math.max(leastMs, 2 * waitedMs));
        const outcome = await this.looks.look(keys, lookReach, claim, limit);
        since = nextStamp(store, runtime.now());
        const isOutdated = since > latestStart(limit) || this.#minDeadline !== minDeadline;
        if (outcome === "refused" || !claim.isValid() || isOutdated) return TRY_AGAIN;
      }
      this.#requireInTime(reach);
      const hasWaited = runtime.monotonic() - startedAt > CONFIRM_AFTER_MS;
      const confirmed = hasWaited ? reach.confirm?.() : undefined;
      if (confirmed !== undefined) return confirmed.then(() => TRY_AGAIN);
      runtime.invariant?.(claim.isValid(), "an executor writes only under a ballot that it holds", {
        ballot: claim.ballot,
      });
      hasRun = true;
      const { result, sent, slices } = this.#commit(
        { set, level, deadline },
        { ballot: claim.ballot, since },
        () => this.#belowLimit(limit, () => this.#withSeparateExpiry(work)),
      );
      // No later BATCH may have the same stamp, because the stamp identifies it in a receipt.
      if (sent !== NOTHING_SENT || slices !== undefined) store.kernel.observeStamp(since + 1n);
      const group = port.sets[groupsOfKeys(store, entryAt(keys, 0))[0]!]!;
      const replicated = this.#replicated(group, sent);
      const receipt = this.#replicating.get(group)?.receipt;
      if (receipt !== undefined && slices === undefined) early?.(result, receipt);
      await (slices === undefined ? replicated : Promise.all([replicated, slices]));
      return result;
    };
    try {
      return await this.claims.run(keys, deadline, attempt);
    } catch (error) {
      // The replicas are not at fault if slow work on this node has used up the time.
      const wasDelayed = !hasRun && this.#minDeadline > deadline;
      throw wasDelayed && error instanceof QuorumFailure ? afterSlowScript() : error;
    }
  }

  /** Like write(), for keys of which this node is the sole replica. */
  writeAlone<T>(reach: Pick<Reach, "startBy">, work: () => T): T {
    this.#requireInTime(reach);
    return this.#context.sole.run(() => this.#timed(work));
  }

  #requireInTime({ startBy }: Pick<Reach, "startBy">): void {
    const { runtime } = this.#context;
    if (startBy === undefined || runtime.now() <= startBy) return;
    throw runtime.monotonic() < this.#minDeadline ? afterSlowScript() : tooLate();
  }

  /** Runs work, and extends the deadlines of the waiting writes if it was slow. */
  #timed<T>(work: () => T): T {
    const { runtime, requestTimeoutMs } = this.#context;
    const startedAt = runtime.monotonic();
    const result = work();
    const endedAt = runtime.monotonic();
    if (endedAt - startedAt > SLOW_WORK_MS) this.#minDeadline = endedAt + requestTimeoutMs();
    return result;
  }

  /** Runs work with stamps below a limit, even if the process is paused just before. */
  #belowLimit<T>(limit: bigint, work: () => T): T {
    const { kernel } = this.#context.store;
    kernel.limitStamps(latestStart(limit));
    try {
      return work();
    } finally {
      kernel.limitStamps(0n);
    }
  }

  /**
   * Runs work in which a change of an expiry does not give the value a new stamp, provided that the
   * ring has left format 1. Writes at DC_ONE and in other datacenters bypass this executor, so a new
   * stamp would bring back what they have replaced.
   */
  #withSeparateExpiry<T>(work: () => T): T {
    const { port, store } = this.#context;
    const isSeparate = store.hasAllTypes && port.topology.members.length > 1;
    store.kernel.setSeparateExpiry(isSeparate ? 1 : 0);
    try {
      return work();
    } finally {
      store.kernel.setSeparateExpiry(0);
    }
  }

  /**
   * Waits for the acknowledgements of a write. Work that has written nothing, such as a SET NX that
   * failed, waits for the previous write instead, because its reply may reveal that write.
   */
  #replicated(set: ReplicaSet, { quorums, receipt }: Sent): Promise<unknown> | undefined {
    if (quorums.length === 0) return this.#replicating.get(set)?.ended;
    const all = Promise.all(quorums);
    const end = () => {
      replication.receipt = undefined;
    };
    const replication: Replication = { ended: all.then(end, end), receipt };
    this.#replicating.set(set, replication);
    return all;
  }

  /** Returns the present replicas of the keys, whose range may have moved since the command came. */
  #currentSet(keys: Uint8Array, before: ReplicaSet): ReplicaSet {
    const { port, store } = this.#context;
    if (port.version === undefined || keys.length === 0) return before;
    const set = port.sets[groupsOfKeys(store, keys)[0]!]!;
    return before.remote.length === 0 ? withinDatacenter(set) : set;
  }

  /**
   * Runs the work and queues its frames in one step, so that no later look overtakes them. The
   * promises in `sent` and `slices` reject with QuorumFailure.
   */
  #commit<T>(
    reach: Reach,
    header: ChangeHeader,
    work: () => Written<T>,
  ): { result: T; sent: Sent; slices: Promise<void> | undefined } {
    const { result, changes, rest } = this.#timed(work);
    const sent = this.#send(reach, header, changes, SLICE.none);
    return { result, sent, slices: rest && this.#sendSlices(reach, header, rest) };
  }

  /** Runs the rest of a change to its end, even if some slices miss their quorum. */
  async #sendSlices(
    { set, level }: Reach,
    header: ChangeHeader,
    rest: (send: SendSlice, since: bigint) => Promise<void>,
  ): Promise<void> {
    const { runtime, requestTimeoutMs } = this.#context;
    const all: Promise<unknown>[] = [];
    const send: SendSlice = (frames, isLast) => {
      const deadline = runtime.monotonic() + requestTimeoutMs();
      const reach = { set: this.#currentSet(entryAt(frames, 0), set), level, deadline };
      const sent = Promise.all(
        this.#send(reach, header, [frames], isLast ? SLICE.last : SLICE.more).quorums,
      );
      // A failure is reported after the last slice.
      sent.catch(() => {});
      all.push(sent);
    };
    await rest(send, header.since);
    await Promise.all(all);
  }

  #send(
    { set, level, deadline: requested }: Reach,
    { ballot, since }: ChangeHeader,
    changes: readonly Uint8Array[],
    slice: number,
  ): Sent {
    const { port } = this.#context;
    const { self } = port.topology;
    const maxBytes = maxBatchBytes(this.#context.maxFrameBytes());
    const deadline = Math.max(requested, this.#minDeadline);
    if (changes.every(({ length }) => length === 0)) return NOTHING_SENT;
    const { buffers } = this.#context.store;
    const framesOf = (ballot: number, spread: boolean) =>
      executedFrames(changes, {
        since,
        node: self.index,
        ballot,
        spread,
        maxBytes,
        slice,
        buffers,
      });
    if (!countsEveryDatacenter(level)) {
      for (const members of receiversOf(set)) {
        // The executor of that datacenter sees the write first, so its looks find nothing newer.
        const order = executorOrder(members, port);
        const receiver = order.find((member) => port.isUp(member)) ?? order[0];
        if (receiver === undefined) continue;
        for (const frame of framesOf(NO_BALLOT, true)) void port.send([receiver], frame, 0);
      }
    }
    const quorums: Promise<void>[] = [];
    let receipt: Uint8Array | undefined;
    for (const [datacenter, replicas] of groupsOf(set, level).entries()) {
      const beside = besideOf(set, datacenter);
      const all = [...replicas, ...beside];
      const others = all.filter((member) => member !== self);
      if (others.length === 0) continue;
      const own = all.length - others.length;
      const need = acknowledgementsFor(level, replicas, beside, self);
      const replicate = async (frame: Uint8Array) => {
        const { ok, got } = await port.send(others, frame, need - own, { deadline });
        if (!ok) throw new QuorumFailure(got + own, need, all.length, true);
        this.#context.runtime.invariant?.(
          level === "DC_ONE" ||
            replicas.length === 0 ||
            2 * (got + own - beside.length) > replicas.length,
          "a quorum write is acknowledged by a majority of the replicas",
          { level, got, own, replicas: replicas.length, beside: beside.length },
        );
      };
      const needsOne = own === 1 && need === 2 && set.beside === undefined;
      for (const frame of framesOf(datacenter === 0 ? ballot : NO_BALLOT, false)) {
        quorums.push(replicate(frame));
        if (needsOne && frame[FRAME_AT.type] === FRAME.batch)
          receipt = frame.slice(0, RECEIPT_BYTES);
      }
    }
    return { quorums, receipt: quorums.length === 1 ? receipt : undefined };
  }
}
