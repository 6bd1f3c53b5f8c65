/**
 * Describes which members store which keys, in a cluster that divides its keys by hash slot: a ring
 * with the hash function "slot" and several members per rack, or strict shards. Backups use this to
 * reach every key.
 */
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { type Member, placeName } from "../../cluster/placement/member.ts";
import type { Placement } from "../../cluster/placement/placement.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import type { Keyspaces } from "../../engine/keyspace.ts";
import type { EntropyChannel } from "../../native-snapshot/channel.ts";
import type { PersistedTable } from "../../store/disk/persisted-table.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ClientState } from "../client-state.ts";
import { syncAll } from "../sync-disks.ts";
import type { Clustering } from "./clustering.ts";

/** The members that store the same keys. */
export interface OwnerGroup {
  readonly isStrict: boolean;
  /** Ranges that include both ends. Empty in a ring with another hash function. */
  readonly slots: readonly (readonly [from: number, to: number])[];
  /**
   * The places of the members, each with its client address if it can supply all those keys now. In a
   * shard, only the leader can.
   */
  readonly members: readonly { readonly place: string; readonly address?: string | undefined }[];
}

/** The reply of RINGLET MEMBERS OWNERS. */
export interface OwnersReport {
  /** The version of the topology. */
  readonly version: number;
  /** True during a split, or while keys move between ring members. */
  readonly isMoving: boolean;
  /** Empty unless the keys are divided by slot. */
  readonly groups: readonly OwnerGroup[];
  /** The address of this member's entropy channel, if it has one. */
  readonly channel?: string | undefined;
}

/** The parts of the dispatcher that are used. They are read each time, because some appear later. */
export interface KeyOwnersHost {
  readonly keyspaces: Keyspaces<ClientState>;
  readonly clustering: Clustering;
  readonly strict: StrictKeyspace | undefined;
  readonly entropy: EntropyChannel | undefined;
  readonly persisted: PersistedTable | undefined;
}

/** The placement is updated in place. */
export type PlacedRing = RingPort & { readonly placement: Placement };

/** A disk that is busy with a rewrite can take this long to sync. */
const SAVE_TIMEOUT_MS = 60_000;
const NOTHING = new Uint8Array(0);

export class KeyOwners {
  readonly #host: KeyOwnersHost;
  readonly #ring: PlacedRing;

  constructor(host: KeyOwnersHost, ring: PlacedRing) {
    this.#host = host;
    this.#ring = ring;
    ring.onRequest(REQUEST_KIND.save, async () =>
      Uint8Array.of(host.persisted !== undefined && (await syncAll(host)) ? 1 : 0),
    );
  }

  get isDivided(): boolean {
    return this.report().groups.length > 0;
  }

  report(session?: ClientState): OwnersReport {
    const { strict, clustering, entropy } = this.#host;
    const shards = strict?.shards;
    const serving = clustering.serving.all(session);
    const member = (place: string, isUsable: boolean) => {
      const address = serving.find((one) => one.place === place && one.isUp)?.address;
      return { place, address: isUsable && address ? formatHostPort(address) : undefined };
    };
    const ofShards = (shards?.map.all ?? []).map((shard) => ({
      isStrict: true,
      slots: shard.slots.ranges,
      members: shard.members.map((place) => member(place, place === shards!.map.leaderOf(shard))),
    }));
    const ofRing = this.#ringGroups().map(({ slots, members }) => ({
      isStrict: false,
      slots,
      members: members.map((one) => member(placeName(one), true)),
    }));
    const isDivided =
      shards !== undefined || (ofRing.length > 1 && this.#ring.placement.slotRanges.length > 0);
    const isSplitting =
      shards !== undefined &&
      (shards.map.all.some(({ joining }) => joining.length > 0) ||
        (shards.slots !== undefined && shards.slots.version !== shards.map.own?.slots.version));
    const isRingMoving = this.#ring.placement.sets.some(({ beside }) => beside !== undefined);
    return {
      version: this.#ring.version ?? 0,
      isMoving: isSplitting || (isRingMoving && ofRing.length > 0),
      groups: isDivided ? [...ofShards, ...ofRing] : [],
      channel: entropy?.listener && formatHostPort(entropy.listener),
    };
  }

  /** Returns the distinct replica sets, each with the member of this rack first. */
  #ringGroups() {
    const { sets, slotRanges, topology } = this.#ring.placement;
    const { strict } = this.#host;
    if (Array.from({ length: DATABASES }).every((_, at) => strict?.covers(at))) return [];
    const rank = ({ rack, index }: Member) => (rack === topology.self.rack ? -1 : index);
    const sorted = (members: readonly Member[]) => members.toSorted((a, b) => rank(a) - rank(b));
    const nameOf = (members: readonly Member[]) => sorted(members).map(placeName).join();
    const groups = new Map(
      sets.map(({ local }) => [
        nameOf(local),
        { members: sorted(local), slots: [] as [number, number][] },
      ]),
    );
    for (const { from, to, replicas } of slotRanges) {
      groups.get(nameOf(replicas))?.slots.push([from, to]);
    }
    return [...groups.values()];
  }

  /**
   * Syncs the disks of the other members, if the keys are divided. Resolves to an error text if some
   * keys may not be on any disk. A member that is down is skipped if it has replicas.
   */
  async saveOthers(): Promise<string | undefined> {
    const ring = this.#ring;
    const { groups } = this.report();
    const places = new Set(groups.flatMap(({ members }) => members.map(({ place }) => place)));
    const { self, members } = ring.topology;
    const others = members.filter(
      (member) => member !== self && places.has(placeName(member)) && ring.isUp(member),
    );
    const results = new Map([[placeName(self), true]]);
    const save = async (member: Member) => {
      const [isSaved] = await ring
        .request(member, REQUEST_KIND.save, NOTHING, SAVE_TIMEOUT_MS)
        .catch((error: unknown) => {
          if (!(error instanceof RingletError)) throw error;
          return NOTHING;
        });
      results.set(placeName(member), isSaved === 1);
    };
    await Promise.all(others.map(save));
    const lost = groups.find(({ members }) => !members.some(({ place }) => results.has(place)));
    const failed = [...results].find(([, isSaved]) => !isSaved)?.[0];
    if (failed !== undefined) return `ERR member ${failed} has not saved its keys; check its log`;
    return lost && `ERR member ${lost.members[0]?.place} is down, and has not saved its keys`;
  }
}
