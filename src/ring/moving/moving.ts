/**
 * Copies the data that this node will own after a topology change.
 *
 * Writes made before all members began to write to the next owners are held by a majority of the
 * current replicas. Each range is therefore copied from a majority of its replicas, after those
 * replicas have stopped accepting members that do not write to the next owners. A leaving replica is
 * always among the sources unless it fails, because it may hold the only copy of a write at DC_ONE.
 *
 * If a datacenter loses a rack, its remaining replicas repair their own ranges in the same way.
 * Otherwise the removal of two racks in turn could leave only the replica that missed a write.
 *
 * A new datacenter has no replicas. Its first rack copies from the other datacenters, and its other
 * racks then copy from the first rack, so that the data crosses the long link once.
 */
import { RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Logger } from "../../base/logger.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { LeafSet } from "../../cluster/placement/leaf-set.ts";
import { memberName } from "../../cluster/placement/member.ts";
import {
  besideOf,
  type Member,
  type ReplicaSet,
  type Topology,
} from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { decodeWrite, FRAME } from "../../link/frame.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import { PATIENT_MS } from "../catch-up/catch-up-driver.ts";
import { framesOf, type RecordPages } from "../catch-up/copies.ts";
import { movingRequest, PAGE_FLAG } from "../catch-up/moving-request.ts";
import { PAGE_FORMAT } from "../catch-up/page-format.ts";
import { fetchPages } from "../catch-up/page-streams.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import type { CopyCheck } from "./copy-check.ts";

export interface MovingCopiesParts {
  readonly ring: Pick<RingPort, "sets" | "request"> & {
    readonly topology: Topology;
    holds(key: Uint8Array): boolean;
  };
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  readonly store: EmbeddedStore;
  readonly log: Logger;
  readonly peers: Peers;
  readonly windowOf: WindowOf;
  readonly pages: RecordPages;
  /** The rate limit for incoming data. */
  readonly bytesPerSecond: () => number;
  /**
   * Returns the leaves in which a member may hold moving data that this node is missing, or
   * undefined if they cannot be determined. `inAllRanges` adds the ranges that do not move.
   */
  leavesApart(member: Member, inAllRanges: boolean): Promise<LeafSet | undefined>;
  /** Returns the check of a copy that is about to start, or undefined if replicas may differ. */
  checkOf?(from: Member): CopyCheck | undefined;
  /** Called if keys still differ from their source after they were copied. */
  differs?(from: Member, differences: string): void;
  /** Returns true if a member has reported this topology version or a later version. */
  hasVersion(member: Member, version: number): boolean;
  /** Returns true if a member has reported that its copies for this version are complete. */
  hasCopied(member: Member, version: number): boolean;
  /** Called when everything has been copied. */
  done(): void;
  /**
   * Called when this node has no space for its new data. Meanwhile, writes that need the node fail.
   */
  noRoom(reason: string): void;
}

/** The delay before a retry after a member failed to send a page, in milliseconds. */
const RETRY_MS = 200;
/** The minimum interval between calls of noRoom(), in milliseconds. */
const NO_ROOM_MS = 5000;
/**
 * The pause left for clients, as a multiple of the time that a page took on this node. The sender
 * spent about the same time on the page.
 */
const REST = 2;
/** The fraction of the data that must have arrived before the remaining time is estimated. */
const LEAST_SHARE = 0.02;

export class MovingCopies {
  readonly #parts: MovingCopiesParts;
  /** The topology version whose ranges are being copied, or 0 if there is none. */
  #version = 0;
  /** The members from which the copy is complete. */
  readonly #copied = new Set<Member>();
  #running: Member | undefined;
  #retryAt = 0;
  #noRoomAt = Number.NEGATIVE_INFINITY;
  #givenUp: readonly number[] = [];
  /** The leaving members that have been connected, with their data, since the copy began. */
  #leaving: readonly Member[] = [];
  /** The replica sets of this node that lose a replica. */
  #shrinking: readonly ReplicaSet[] = [];
  #startedAt = 0;
  /** The progress of the copy from the current source, from 0 to 1. */
  #part = 0;
  /** The number of records received for the current change. */
  records = 0;

  constructor(parts: MovingCopiesParts) {
    this.#parts = parts;
  }

  /** True if this node has all the data assigned to it. */
  get isDone(): boolean {
    return this.hasNewRanges && this.#shrinking.every((set) => this.#isRepaired(set));
  }

  /** True if this node has copied the ranges that it gains. */
  get hasNewRanges(): boolean {
    return this.#moving.every((set) => this.#has(set));
  }

  /**
   * The estimated remaining time at the average speed so far, in milliseconds, rounded up to whole
   * seconds. Undefined if nothing is being copied or the copy has only just started.
   */
  get leftMs(): number | undefined {
    if (this.#version === 0 || this.isDone) return undefined;
    // A second source adds little new data.
    const share = Math.min(1, this.#copied.size + this.#part);
    const elapsedMs = this.#parts.runtime.monotonic() - this.#startedAt;
    if (share < LEAST_SHARE) return undefined;
    return Math.ceil((elapsedMs * (1 - share)) / share / 1000) * 1000;
  }

  /**
   * Starts copying for a topology version. Version 0 means that there is nothing to copy. `repairs`
   * is true if this node stays in a datacenter that loses a rack.
   */
  begin(version: number, change?: TopologyDocument["change"], repairs = false): void {
    const { sets, topology } = this.#parts.ring;
    this.#shrinking = repairs ? sets.filter(({ local }) => local.includes(topology.self)) : [];
    this.#givenUp = change?.givenUp ?? [];
    this.#leaving = topology.members.filter(
      (member) => version !== 0 && change?.goes.includes(member.index) && this.#hasData(member),
    );
    this.#startedAt = this.#parts.runtime.monotonic();
    this.#part = 0;
    this.#version = version;
    this.#copied.clear();
    this.#running = undefined;
    this.records = 0;
  }

  /** Runs the periodic work. */
  tick(): void {
    const { runtime, store } = this.#parts;
    // The disk is full.
    if (store.refusal !== undefined) this.#lacksRoom(store.refusal);
    if (!this.#leaving.every(this.#hasData) && !this.isDone) {
      this.#leaving = this.#leaving.filter(this.#hasData);
      if (this.isDone) this.#parts.done();
    }
    if (this.#version === 0 || this.#running !== undefined || this.isDone) return;
    if (runtime.monotonic() < this.#retryAt) return;
    const from = this.#nextSource();
    if (from === undefined) return;
    this.#running = from;
    const version = this.#version;
    this.#copy(from, version).then(
      () => {
        if (version !== this.#version) return;
        this.#copied.add(from);
        this.#part = 0;
        this.#running = undefined;
        // A large rack has many sources, so start the next copy without waiting for a tick.
        if (this.isDone) this.#parts.done();
        else this.tick();
      },
      (error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        if (version !== this.#version) return;
        if (error instanceof OutOfMemory) this.#lacksRoom(error.message);
        this.#running = undefined;
        this.#retryAt = runtime.monotonic() + RETRY_MS;
        const reason = error.message;
        this.#parts.log.debug("A copy of ranges was interrupted.", {
          from: memberName(from),
          reason,
        });
      },
    );
  }

  #nextSource(): Member | undefined {
    const { peers, hasCopied } = this.#parts;
    const lacking = this.#moving.filter((set) => !this.#has(set));
    const sources = lacking.flatMap((set) => {
      const relay = this.#relayOf(set);
      if (relay === undefined || !peers.isUp(relay)) return this.#sourcesOf(set).flat();
      return hasCopied(relay, this.#version) ? [relay] : [];
    });
    for (const set of this.#shrinking) if (!this.#isRepaired(set)) sources.push(...set.local);
    // Start with the source that has the most ranges, so that the others add little new data.
    const shareOf = (member: Member) => sources.filter((other) => other === member).length;
    // Complete one rack of another datacenter first, because the ranges of its members do not overlap.
    const [first] = this.#copied;
    const rankOf = (member: Member) =>
      Number(
        !this.#isLocal(member) &&
          member.datacenter === first?.datacenter &&
          member.rack === first.rack,
      );
    return [...new Set(sources)]
      .sort((one, other) => rankOf(other) - rankOf(one) || shareOf(other) - shareOf(one))
      .find((member) => this.#canServe(member));
  }

  #isLocal({ datacenter }: Member): boolean {
    return datacenter === this.#parts.ring.topology.self.datacenter;
  }

  /**
   * Returns the member that fetches a range for this new datacenter. Returns undefined if that is
   * this node, or if the datacenter has replicas.
   */
  #relayOf(set: ReplicaSet): Member | undefined {
    if (set.local.length > 0) return undefined;
    const relay = besideOf(set).reduce((one, other) => (other.rack < one.rack ? other : one));
    return relay === this.#parts.ring.topology.self ? undefined : relay;
  }

  #lacksRoom(reason: string): void {
    const now = this.#parts.runtime.monotonic();
    if (this.#version === 0 || this.#moving.length + this.#shrinking.length === 0) return;
    if (now - this.#noRoomAt < NO_ROOM_MS) return;
    this.#noRoomAt = now;
    this.#parts.noRoom(reason);
  }

  /** The replica sets for which this node receives writes but is not yet a replica. */
  get #moving(): readonly ReplicaSet[] {
    const { sets, topology } = this.#parts.ring;
    // The result is cached: it is needed several times per tick, and a large cluster has thousands
    // of sets.
    if (this.#all !== sets) {
      this.#all = sets;
      this.#taken = sets.filter((set) => besideOf(set).includes(topology.self));
    }
    return this.#taken;
  }
  #all: readonly ReplicaSet[] | undefined;
  #taken: readonly ReplicaSet[] = [];

  #has(set: ReplicaSet): boolean {
    const relay = this.#relayOf(set);
    if (relay !== undefined && this.#copied.has(relay)) return true;
    return this.#sourcesOf(set).every((replicas) => {
      const others = replicas.filter((member) => !this.#copied.has(member));
      return (
        isMajority(replicas.length - others.length, replicas.length) &&
        !others.some((member) => this.#leaving.includes(member))
      );
    });
  }

  /** Returns true if this node has merged a majority of a set's replicas, or all that are left. */
  #isRepaired({ local }: ReplicaSet): boolean {
    const { self } = this.#parts.ring.topology;
    const others = local.filter((member) => member !== self && !this.#copied.has(member));
    return (
      isMajority(local.length - others.length, local.length) ||
      others.every(({ index }) => this.#givenUp.includes(index))
    );
  }

  /**
   * Returns true if every range that a member has for this node was already copied from some
   * replica.
   */
  #hasOnceOf(member: Member): boolean {
    const ranges = this.#moving
      .map((set) => this.#sourcesOf(set).flat())
      .filter((sources) => sources.includes(member));
    const isCopied = (source: Member) => this.#copied.has(source);
    return ranges.length > 0 && ranges.every((sources) => sources.some(isCopied));
  }

  /**
   * Returns the groups of replicas from which a majority must be copied: the local replicas or, if
   * this datacenter is new and has none, the replicas of each other datacenter.
   */
  #sourcesOf({ local, remote }: ReplicaSet): (readonly Member[])[] {
    return (local.length > 0 ? [local] : remote)
      .map((replicas) => replicas.filter(({ index }) => !this.#givenUp.includes(index)))
      .filter(({ length }) => length > 0);
  }

  /**
   * Returns true if a member can be the next source: it holds every write that it has acknowledged,
   * and accepts writes only from members that also write to this node.
   */
  #canServe(member: Member): boolean {
    return (
      !this.#copied.has(member) &&
      this.#hasData(member) &&
      this.#parts.hasVersion(member, this.#version)
    );
  }

  /** Returns true if a member is connected, and holds every write that it has acknowledged. */
  readonly #hasData = (member: Member): boolean =>
    this.#parts.peers.isUp(member) && this.#parts.peers.of(member.index)?.state?.fenced === false;

  async #copy(from: Member, version: number): Promise<void> {
    const { ring, store, peers, windowOf, bytesPerSecond } = this.#parts;
    const epoch = peers.of(from.index)?.state?.epoch;
    // Replicas are mostly equal, so fetch only the differing leaves from a second source.
    const repairs = this.#shrinking.length > 0;
    const compares = repairs ? store.ringFormat >= RING_FORMAT.datacenters : this.#hasOnceOf(from);
    const leaves = compares ? await this.#parts.leavesApart(from, repairs) : undefined;
    const isChecked =
      !repairs &&
      leaves === undefined &&
      this.#isLocal(from) &&
      store.ringFormat >= RING_FORMAT.keyDigests;
    const check = isChecked ? this.#parts.checkOf?.(from) : undefined;
    const isBusy = (page: Uint8Array) =>
      page[1] === PAGE_FLAG.busy || store.kernel.ringCounter(RING_COUNTER.pendingSlots) > 0;
    await fetchPages(windowOf(from.index), {
      first: movingRequest(leaves, repairs ? "shared" : "moving"),
      request: (body) => ring.request(from, REQUEST_KIND.copy, body, PATIENT_MS),
      bytesPerSecond,
      // If no clients are waiting, the source reads the next page while this page is applied.
      prefetches: (page) => !isBusy(page),
      // Waiting clients have priority: both sides pause for as long as they have worked.
      restMs: (page, tookMs) => (isBusy(page) ? REST * tookMs : 0),
      apply: async (page) => {
        if (version !== this.#version) throw new RingletError("MOVED", "the topology has changed");
        this.records += await this.#apply(page, this.#isLocal(from));
        // Estimate the progress from the hash. Most data is in database 0, and pages are in hash
        // order.
        this.#part =
          page[0] === 0
            ? new DataView(page.buffer, page.byteOffset).getUint32(4, true) / 2 ** 32
            : 1;
      },
    });
    await check?.run(() => version === this.#version);
    const after = peers.of(from.index)?.state;
    if (after?.epoch !== epoch || after?.fenced !== false) {
      throw new RingletError("LINK_LOST", "the member has lost its data meanwhile");
    }
    if (check !== undefined && version === this.#version) this.#report(from, check);
  }

  /** Throws RingletError VERIFICATION_FAILED, so that the copy does not count. */
  #report(from: Member, { verification, repaired }: CopyCheck): void {
    if (repaired > 0) {
      this.#parts.log.warn(
        "The copy from another member lacked data, which this node has fetched again. Report the problem with the logs of both members.",
        { from: memberName(from), keys: repaired },
      );
    }
    if (!verification.hasFailed) return;
    this.#parts.differs?.(from, verification.differences);
    throw verification.error("the copy does not equal its source", "It does not count");
  }

  /**
   * Applies a page and returns the number of records for this node. A source in another datacenter
   * sends all its records if it runs an older release, so they are filtered here.
   */
  async #apply(page: Uint8Array, isLocal: boolean): Promise<number> {
    const { pages, ring } = this.#parts;
    if (isLocal) return pages.applyRow!(page.subarray(PAGE_FORMAT.header));
    const frames = framesOf(page).filter(
      (frame) => frame[FRAME_AT.type] !== FRAME.write || ring.holds(decodeWrite(frame).key),
    );
    await pages.apply(frames);
    return frames.length;
  }
}
