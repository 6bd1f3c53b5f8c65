/**
 * Catches up from another datacenter by comparing ranges instead of copying them. Most of what a
 * copy would carry has already arrived as hints, or is held by a *neighbour*: another replica in
 * the same datacenter. Both members first compare with their neighbours, so only the data that a
 * whole datacenter lacks crosses the link.
 *
 * REQUEST_KIND.compareLocally and its response are empty.
 */
import { RingletError } from "../../base/errors.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { LeafSet } from "../../cluster/placement/leaf-set.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import type { Copy } from "./catch-up.ts";

/** The part of anti-entropy that catching up uses. */
export interface RangeComparer {
  /**
   * Makes the ranges that a member shares with this node equal. Returns false if that failed.
   * `divergedAt` is the approximate stamp after which they have missed each other's writes.
   */
  equalize(member: Member, divergedAt?: bigint): Promise<boolean>;
  /** Returns the leaves in which a member differs from this node, or undefined if that is unknown. */
  leavesApart(member: Member, inAllRanges: boolean): Promise<LeafSet | undefined>;
}

export interface RemoteComparisonsParts {
  readonly ring: RingPort;
  readonly peers: Peers;
  /** Returns undefined if ranges cannot be compared, as in a cache or in proxy mode. */
  comparer(): RangeComparer | undefined;
  /** The timeout of a request. */
  readonly timeoutMs: number;
  /** Reports that the neighbours must copy the records with this stamp or later. */
  brought(oldest: bigint): void;
}

const NOTHING = new Uint8Array(0);

export class RemoteComparisons {
  readonly #parts: RemoteComparisonsParts;

  constructor(parts: RemoteComparisonsParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.compareLocally, async ({ link }) => {
      await this.#compareLocally(link);
      return NOTHING;
    });
  }

  /** True if the cluster has several datacenters, and this node can compare ranges. */
  get isOn(): boolean {
    const { ring, comparer } = this.#parts;
    return ring.topology.datacenters.length > 1 && comparer() !== undefined;
  }

  /** Returns true if a connected member is in another datacenter, and comparisons are on. */
  supports({ index, datacenter }: Member): boolean {
    const { ring, peers } = this.#parts;
    if (datacenter === ring.topology.self.datacenter || !this.isOn) return false;
    return peers.of(index)?.session !== undefined;
  }

  /** Fetches what a copy would bring, and passes it on. Returns false if the copy is still needed. */
  async run({ from, since }: Copy, divergedAt: bigint): Promise<boolean> {
    const { ring, comparer, timeoutMs } = this.#parts;
    try {
      await Promise.all([
        ring.request(from, REQUEST_KIND.compareLocally, NOTHING, timeoutMs),
        this.#compareLocally(from.index),
      ]);
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
    const isEqual = await comparer()!.equalize(from, divergedAt);
    if (!(await this.#compareLocally(from.index))) this.#parts.brought(since);
    return isEqual;
  }

  /**
   * Compares with the neighbours that share a range with a remote member. Returns false if any
   * comparison failed. A disconnected neighbour catches up by itself, because it has lost this node.
   */
  async #compareLocally(remoteLink: number): Promise<boolean> {
    const { ring, comparer } = this.#parts;
    const { self } = ring.topology;
    const neighbours = ring.sets
      .filter(({ local }) => local.includes(self))
      .filter(({ remote }) => remote.flat().some(({ index }) => index === remoteLink))
      .flatMap(({ local }) => local.filter((member) => member !== self && ring.isUp(member)));
    let areEqual = true;
    for (const member of new Set(neighbours)) {
      if (!(await comparer()?.equalize(member))) areEqual = false;
    }
    return areEqual;
  }
}
