/**
 * Adds the listed regions to the ring and removes the retired ones, one at a time. Only the primary
 * starts these changes, so regions that run different versions of the lists cannot conflict.
 */
import { messageOf } from "../base/errors.ts";
import { refused } from "../cluster/membership/edits.ts";
import type { Member } from "../cluster/placement/topology.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { Ring } from "../ring/ring.ts";
import { memberIn, memberNameOf, othersIn, regionOf } from "./members.ts";
import type { RegionName } from "./places.ts";

export interface RegionLists {
  readonly regions: readonly RegionName[];
  readonly retired: readonly RegionName[];
}

export interface RosterParts {
  readonly node: RingletNode;
  readonly primary: RegionName;
  readonly lists: RegionLists;
  /** Asks a region to join. Resolves when the ring has admitted it. */
  readonly invite: (region: RegionName) => Promise<unknown>;
}

/** The pause after the first attempt for a region, in ms. It doubles with each further attempt. */
const FIRST_PAUSE_MS = 500;
const MAX_PAUSE_MS = 1_200_000;
/** The first attempts often meet members that have only just started, so they are not logged. */
const QUIET_ATTEMPTS = 2;

export class Roster {
  /** The reason why the last attempt has failed. */
  problem: string | undefined;
  readonly #parts: RosterParts;
  readonly #ring: Ring;
  readonly #attempts = new Map<RegionName, { readonly count: number; readonly nextAt: number }>();
  /** The IDs of the members whose storage is empty. */
  readonly #empty = new Set<string>();
  #isBusy = false;

  constructor(parts: RosterParts) {
    const ring = parts.node.ring!;
    this.#parts = parts;
    this.#ring = ring;
    // The forecast would advise each new region to add members for more capacity.
    ring.keeper.memberRequests.growth = undefined;
    ring.keeper.memberRequests.amend = (next, { goes }) => {
      if (!goes.includes(memberIn(ring, parts.primary)!.index)) return next;
      throw refused("the primary cannot leave. To move it, import a snapshot into a new class");
    };
  }

  /** The listed regions that are not full members yet. */
  get joining(): RegionName[] {
    const { comes = [] } = this.#ring.keeper.document.change ?? {};
    return this.#parts.lists.regions.filter((region) => {
      const member = memberIn(this.#ring, region);
      return member === undefined || comes.includes(member.index) || this.#empty.has(member.id);
    });
  }

  /** The retired regions that are still members. */
  get retiring(): RegionName[] {
    return this.#parts.lists.retired.filter((region) => memberIn(this.#ring, region));
  }

  /** True if this region is the primary, and the members differ from its lists. */
  get hasWork(): boolean {
    const isPrimary = regionOf(this.#ring.topology.self) === this.#parts.primary;
    return isPrimary && this.joining.length + this.retiring.length + this.#emptied.length > 0;
  }

  /** Records whether the storage of a member is empty. An empty member is invited again. */
  setEmpty({ id }: Member, isEmpty: boolean): void {
    if (isEmpty) this.#empty.add(id);
    else this.#empty.delete(id);
  }

  /** Starts the next change if it is possible now. */
  tick(): void {
    if (this.#isBusy || !this.hasWork) return;
    const now = this.#parts.node.runtime.monotonic();
    const next = this.#candidates.find((one) => (this.#attempts.get(one)?.nextAt ?? now) <= now);
    if (next !== undefined) void this.#attempt(next);
  }

  /** The empty members, without those that are joining or have left. */
  get #emptied(): RegionName[] {
    const { comes = [], goes = [] } = this.#ring.keeper.document.change ?? {};
    return othersIn(this.#ring)
      .filter(({ id, index }) => this.#empty.has(id) && ![...comes, ...goes].includes(index))
      .map(regionOf);
  }

  get #candidates(): RegionName[] {
    if (this.#emptied.length > 0) return this.#emptied;
    const ring = this.#ring;
    const { change } = ring.keeper.document;
    const down = othersIn(ring).filter((member) => !ring.isUp(member));
    if (change === undefined) return down.length === 0 ? [...this.joining, ...this.retiring] : [];
    // A region that crashed before it had stored its admission needs another invitation.
    return down.filter(({ index }) => change.comes.includes(index)).map(regionOf);
  }

  async #attempt(region: RegionName): Promise<void> {
    const { node, lists, invite } = this.#parts;
    const isRetired = lists.retired.includes(region) && !this.#emptied.includes(region);
    const count = this.#attempts.get(region)?.count ?? 0;
    this.#isBusy = true;
    try {
      await (isRetired ? this.#retire(region) : invite(region));
      this.problem = undefined;
    } catch (error) {
      this.problem = `${region} could not ${isRetired ? "leave" : "join"}: ${messageOf(error)}`;
      if (count === QUIET_ATTEMPTS) node.log.warn(`The region ${this.problem}.`);
    }
    // Back off after a success too, because the join or removal may be cancelled and need a retry.
    const nextAt = node.runtime.monotonic() + Math.min(FIRST_PAUSE_MS * 2 ** count, MAX_PAUSE_MS);
    this.#attempts.set(region, { count: count + 1, nextAt });
    this.#isBusy = false;
  }

  #retire(region: RegionName): Promise<unknown> {
    const { memberRequests, document } = this.#ring.keeper;
    if (document.change !== undefined) return memberRequests.cancel();
    const member = memberNameOf(region);
    return memberRequests.part({ action: "leave", member, accepts: { copies: [region] } });
  }
}
