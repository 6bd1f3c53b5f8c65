/**
 * Copies what this node is to hold when a change of the topology is over. What was written before
 * all wrote to the next owners, too, a majority of the present replicas holds: so it is copied from
 * so many of each range, after they have let nobody in any more that does not.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { decodeWrite, FRAME } from "../../link/frame.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import { PATIENT_MS } from "../catch-up/catch-up-driver.ts";
import { framesOf, PAGE_FORMAT, type RecordPages } from "../catch-up/copies.ts";
import { movingRequest, PAGE_FLAG } from "../catch-up/moving-request.ts";
import type { Peers } from "../peers/peers.ts";
import type { LeafSet } from "../placement/leaf-set.ts";
import { memberName } from "../placement/member.ts";
import { besideOf, type Member, type ReplicaSet, type Topology } from "../placement/topology.ts";
import { isMajority, majority } from "../quorum/levels.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";

export interface MovingCopiesParts {
  readonly ring: Pick<RingPort, "sets" | "request"> & {
    readonly topology: Topology;
    holds(key: Uint8Array): boolean;
  };
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  readonly store: EmbeddedStore;
  readonly log: Logger;
  readonly peers: Peers;
  readonly pages: RecordPages;
  /** Bytes that may come each second. */
  readonly bytesPerSecond: () => number;
  /**
   * Where a member may hold something of what moves that this node lacks; undefined: that cannot be
   * told.
   */
  leavesApart(member: Member): Promise<LeafSet | undefined>;
  /** Whether a member has said that it has this version of the topology, or a later one. */
  hasVersion(member: Member, version: number): boolean;
  /** All is copied. */
  done(): void;
  /** This node cannot take what it is to hold, and writes that need it fail meanwhile. */
  noRoom(reason: string): void;
}

/** How long a member is left alone that has not sent a page, in ms. */
const RETRY_MS = 200;
/** How long it is waited for room before it is said again that there is none, in ms. */
const NO_ROOM_MS = 5000;
/**
 * How long a page may take by the limit of bytes, in ms, for the next one to be asked for before it
 * is applied.
 */
const AHEAD_MS = 4;
/**
 * How many times as long as a page took here both sides leave to clients: it took as long at the
 * other one.
 */
const REST = 2;
/** Of what is to come: with less of it here, nobody can tell how long the rest takes. */
const LEAST_SHARE = 0.02;

export class MovingCopies {
  readonly #parts: MovingCopiesParts;
  /** The version whose ranges are copied; 0: none are. */
  #version = 0;
  /** Those from which all is copied. */
  readonly #copied = new Set<Member>();
  #running: Member | undefined;
  #retryAt = 0;
  #noRoomAt = Number.NEGATIVE_INFINITY;
  #givenUp: readonly number[] = [];
  #startedAt = 0;
  /** How much of what the member under way has is here, from 0 to 1. */
  #part = 0;
  /** Records that have come for the present change. */
  records = 0;

  constructor(parts: MovingCopiesParts) {
    this.#parts = parts;
  }

  /** Whether all is here that this node is to hold. */
  get isDone(): boolean {
    return this.#moving.every((set) => this.#has(set));
  }

  /**
   * How long it will take at the speed until now, in whole seconds, as ms; undefined: nothing is
   * copied, or it has only begun.
   */
  get leftMs(): number | undefined {
    if (this.#version === 0 || this.isDone) return undefined;
    // The next member in the same datacenter has little that is new.
    const needed = this.#moving.some(({ local }) => local.length > 0)
      ? 1
      : Math.max(
          ...this.#moving.flatMap((set) =>
            this.#sourcesOf(set).map(({ length }) => majority(length)),
          ),
        );
    const share = Math.min(1, (this.#copied.size + this.#part) / needed);
    const elapsedMs = this.#parts.runtime.monotonic() - this.#startedAt;
    if (share < LEAST_SHARE) return undefined;
    return Math.ceil((elapsedMs * (1 - share)) / share / 1000) * 1000;
  }

  /**
   * Begins for this version of the topology; 0: there is nothing to copy. `givenUp`: members that
   * nobody waits for, by index.
   */
  begin(version: number, givenUp: readonly number[] = []): void {
    this.#givenUp = givenUp;
    this.#startedAt = this.#parts.runtime.monotonic();
    this.#part = 0;
    this.#version = version;
    this.#copied.clear();
    this.#running = undefined;
    this.records = 0;
  }

  /** The work of every tick. */
  tick(): void {
    const { runtime, store } = this.#parts;
    // A disk that is full.
    if (store.refusal !== undefined) this.#lacksRoom(store.refusal);
    if (this.#version === 0 || this.#running !== undefined || this.isDone) return;
    if (runtime.monotonic() < this.#retryAt) return;
    const lacking = this.#moving.filter((set) => !this.#has(set));
    const sources = lacking.flatMap((set) => this.#sourcesOf(set).flat());
    // Who has the most of it first: the others then have little that is new.
    const shareOf = (member: Member) => sources.filter((other) => other === member).length;
    const from = [...new Set(sources)]
      .sort((one, other) => shareOf(other) - shareOf(one))
      .find((member) => this.#canServe(member));
    if (from === undefined) return;
    this.#running = from;
    const version = this.#version;
    this.#copy(from, version).then(
      () => {
        if (version !== this.#version) return;
        this.#copied.add(from);
        this.#part = 0;
        this.#running = undefined;
        // Of a large rack many have a part of it: none of them waits for a tick.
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

  #lacksRoom(reason: string): void {
    const now = this.#parts.runtime.monotonic();
    if (this.#version === 0 || this.#moving.length === 0) return;
    if (now - this.#noRoomAt < NO_ROOM_MS) return;
    this.#noRoomAt = now;
    this.#parts.noRoom(reason);
  }

  /** The sets that this node takes writes of and is no replica of yet. */
  get #moving(): readonly ReplicaSet[] {
    const { sets, topology } = this.#parts.ring;
    // It is asked for several times in each tick, and there are thousands of sets where many
    // members are.
    if (this.#all !== sets) {
      this.#all = sets;
      this.#taken = sets.filter((set) => besideOf(set).includes(topology.self));
    }
    return this.#taken;
  }
  #all: readonly ReplicaSet[] | undefined;
  #taken: readonly ReplicaSet[] = [];

  #has(set: ReplicaSet): boolean {
    return this.#sourcesOf(set).every((replicas) =>
      isMajority(replicas.filter((member) => this.#copied.has(member)).length, replicas.length),
    );
  }

  /** Whether all that a member has for this node has been copied from another one. */
  #hasOnceOf(member: Member): boolean {
    const sets = this.#moving.filter(({ local }) => local.includes(member));
    return sets.every(({ local }) => local.some((other) => this.#copied.has(other)));
  }

  /**
   * Replicas of which a majority must be copied: those of this datacenter; of all others where it
   * is new and has none.
   */
  #sourcesOf({ local, remote }: ReplicaSet): (readonly Member[])[] {
    return (local.length > 0 ? [local] : remote)
      .map((replicas) => replicas.filter(({ index }) => !this.#givenUp.includes(index)))
      .filter(({ length }) => length > 0);
  }

  /**
   * Whether a member holds what it has acknowledged, and hears nobody who does not write to this
   * node.
   */
  #canServe(member: Member): boolean {
    const { peers, hasVersion } = this.#parts;
    const state = peers.of(member.index)?.state;
    return (
      !this.#copied.has(member) &&
      peers.isUp(member) &&
      state?.fenced === false &&
      hasVersion(member, this.#version)
    );
  }

  async #copy(from: Member, version: number): Promise<void> {
    const { ring, runtime, store, peers } = this.#parts;
    const isLocal = from.datacenter === ring.topology.self.datacenter;
    const epoch = peers.of(from.index)?.state?.epoch;
    // Whoever comes second has little that is new: replicas are mostly equal.
    const leaves =
      isLocal && this.#hasOnceOf(from) ? await this.#parts.leavesApart(from) : undefined;
    const ask = (before?: Uint8Array) => {
      const body = movingRequest(before, isLocal, leaves);
      const page = ring.request(from, REQUEST_KIND.copy, body, PATIENT_MS);
      // It may fail while the page before it is applied.
      page.catch(() => {});
      return page;
    };
    let dueAt = runtime.monotonic();
    for (let next: Promise<Uint8Array> | undefined = ask(); next !== undefined; ) {
      const page: Uint8Array = await next;
      if (version !== this.#version) throw new RingletError("MOVED", "the topology has changed");
      if (page.length < PAGE_FORMAT.header) {
        throw new RingletError("BAD_PAGE", "a page of a range copy is truncated");
      }
      const isLast = page[0]! >= DATABASES;
      const isBusy =
        page[1] === PAGE_FLAG.busy || store.kernel.ringCounter(RING_COUNTER.pendingSlots) > 0;
      const takesMs = (page.length * 1000) / this.#parts.bytesPerSecond();
      const began = runtime.monotonic();
      dueAt = Math.max(dueAt, began - takesMs) + takesMs;
      // Where nobody waits, it is read there while this one is written here.
      next = isLast || isBusy || takesMs > AHEAD_MS ? undefined : ask(page);
      this.records += await this.#apply(page, isLocal);
      if (isLast) break;
      // Most data is in the first database; pages go through it in the order of hashes.
      this.#part =
        page[0] === 0 ? new DataView(page.buffer, page.byteOffset).getUint32(4, true) / 2 ** 32 : 1;
      // Clients that wait go first: the two sides rest for as long as they have worked.
      const now = runtime.monotonic();
      const pauseMs = Math.max(isBusy ? REST * (now - began) : 0, dueAt - now);
      if (pauseMs > 0) await new Promise<void>((resolve) => runtime.after(pauseMs, resolve));
      next ??= ask(page);
    }
    const after = peers.of(from.index)?.state;
    if (after?.epoch !== epoch || after?.fenced !== false) {
      throw new RingletError("LINK_LOST", "the member has lost its data meanwhile");
    }
  }

  /** How many records a page had for this node: another datacenter sends all that it has. */
  async #apply(page: Uint8Array, isLocal: boolean): Promise<number> {
    const { pages, ring } = this.#parts;
    if (isLocal) return pages.applyRow!(page.subarray(PAGE_FORMAT.header));
    const frames = framesOf(page).filter(
      (frame) => frame[4] !== FRAME.write || ring.holds(decodeWrite(frame).key),
    );
    await pages.apply(frames);
    return frames.length;
  }
}
