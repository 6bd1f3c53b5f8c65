/**
 * Divides the strict databases into shards (--strict-shards). Each shard is a Raft group, and a
 * member is in at most one of them. This class connects the member's group to the ShardMap. It is
 * loaded only if the cluster has shards.
 */

import { callEach } from "../../base/call-each.ts";
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { HOW_TO_CHANGE_MODE } from "../../base/mode-advice.ts";
import { requireQuiet } from "../../cluster/membership/edits.ts";
import { placeName } from "../../cluster/placement/member.ts";
import type { CommandTable } from "../../engine/command-table.ts";
import { OwnLinks } from "../../group/links/own-links.ts";
import {
  type GroupPlaces,
  onlyWith,
  placesIn,
  type WhoNow,
  whoIsIn,
} from "../../group/membership/who.ts";
import type { DescribedShards } from "../../group/status/described-shards.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { strictDatabasesIn, strictNameOf } from "../../store/strict-setting.ts";
import type { ProposalClient } from "../clients/strict-driver.ts";
import type { StrictStore } from "../disk/strict-store.ts";
import { SHARD_NAME } from "../left-out.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { StrictMember } from "../member.ts";
import type { MemberParts } from "../member-parts.ts";
import { describeShards } from "../split/describe.ts";
import { notSplit } from "../split/edits.ts";
import { ShardChannel } from "../split/shard-channel.ts";
import type { SplitKeeper } from "../split/split-parts.ts";
import { Splits } from "../split/splits.ts";
import { ClusterView } from "./cluster-view.ts";
import { firstShards } from "./layout.ts";
import type { OwnedSlots } from "./owned-slots.ts";
import { PreferredLeader } from "./preferred-leader.ts";
import { ScriptSlot } from "./script-slot.ts";
import { type Shard, type ShardedDocument, ShardMap } from "./shard-map.ts";
import { withShardMembers } from "./shard-plans.ts";
import { SlotRouter } from "./slot-router.ts";

/** The components of this member's group. */
export interface ShardGroup {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  /** Undefined if nothing is persisted. */
  readonly store: StrictStore | undefined;
  /** The commands that the log can run. */
  readonly table: CommandTable;
  /** See SplitParts. */
  readonly absentMs?: number;
}

const NOBODY = onlyWith([]);

export class Shards {
  readonly map: ShardMap;
  readonly view: ClusterView;
  /** Set by attach(). */
  router!: SlotRouter;
  splits!: Splits;
  /** The parts of the StrictMember that depend on its shard. */
  readonly memberParts;
  /**
   * Returns true for a client whose commands the caller routes itself. It checks their slots with
   * owns() just before it passes them on, and they fail with slotsMoved() if the slots then change.
   */
  isForwarded: (client: ProposalClient) => boolean = () => false;
  readonly #node: RingletNode;
  readonly #channel: ShardChannel;
  readonly #onSlots: (() => void)[] = [];
  #who = NOBODY;
  #whoOf: { readonly shard: Shard | undefined; readonly places: GroupPlaces } | undefined;

  /** Throws RingletError STRICT_SHARDS_NO_DATABASE or STRICT_SHARDS_TOO_LATE. */
  constructor(node: RingletNode) {
    const { settings, ring, agreeing, log } = node;
    const strict = strictDatabasesIn(settings.get("strictDatabases"));
    if (ring !== undefined && strict.size === 0) {
      throw new RingletError(
        "STRICT_SHARDS_NO_DATABASE",
        `this node is a member of a ring, by --strict no or by its data directory, and a ring has no strict shards; nothing was changed. Start the node without --strict-shards. ${HOW_TO_CHANGE_MODE}`,
      );
    }
    if (!strict.has(0)) {
      throw new RingletError(
        "STRICT_SHARDS_NO_DATABASE",
        "strict shards (--strict-shards, or --members with --strict) need database 0 to be strict, because Redis Cluster clients use no other. Start the node with --strict all, or with a list that includes 0",
      );
    }
    this.#node = node;
    this.map = new ShardMap(agreeing.links, documentOf(node));
    this.view = new ClusterView(this.map);
    settings.impose("strictShards", true);
    settings.impose("clusterEnabled", true);
    if (ring !== undefined) {
      const { keeper } = ring;
      keeper.onChange((document) => this.map.follow(document));
      keeper.memberRequests.amend = (next, plan) =>
        withShardMembers(next, plan, (place) => this.map.isUp(place));
    }
    this.#channel = new ShardChannel(agreeing.links);
    this.memberParts = {
      fullName: SHARD_NAME,
      who: this.who,
      links: new OwnLinks(this.#channel, SHARD_NAME, this.who),
      isSpare: () => this.map.own === undefined,
      shard: () => this.map.followed?.number,
      firstSlots: () => this.map.followed?.slots,
    } satisfies Partial<MemberParts>;
    const { version, spare, all } = this.map;
    if (version === 0 && spare.length > 0) {
      log.warn(
        `The racks have different numbers of members, and a shard needs one member of each rack. The cluster has ${all.length === 1 ? "1 shard" : `${all.length} shards`}, and the other members are spare: they store no strict data.`,
        { spare: spare.join(", ") },
      );
    }
  }

  /** Returns the members of the group whose log this member applies. A spare member has none. */
  readonly who: WhoNow = () => {
    const { agreeing, settings, ring } = this.#node;
    const shard = this.map.followed;
    const places = agreeing.places();
    if (this.#whoOf?.places === places && this.#whoOf.shard === shard) return this.#who;
    this.#whoOf = { shard, places };
    if (shard === undefined) this.#who = NOBODY;
    else {
      const members = [...shard.members, ...shard.joining];
      const readers = [...placesIn(settings.get("groupReaders")), ...shard.joining];
      const who = whoIsIn({ options: { members, readers } }, places, settings);
      // The successor of a leaving member may be an earlier spare, which must not found a new group.
      const isChanging = who.isChanging || members.some((one) => places.going?.includes(one));
      this.#who = {
        ...who,
        // A provisional topology may be discarded, and a shard of one member would not wait for it.
        get isChanging() {
          return isChanging || ring?.isFounding === true;
        },
      };
    }
    return this.#who;
  };

  /** See SlotRouter.slots. */
  get slots(): OwnedSlots | undefined {
    return this.router.slots;
  }

  owns(slot: number): boolean {
    return this.router.owns(slot);
  }

  /** Calls `listener` when the applied log changes the slots. The table may not be settled then. */
  onSlots(listener: () => void): void {
    this.#onSlots.push(listener);
  }

  /** Runs RINGLET SHARD SPLIT. Rejects like Splits.begin(). */
  async split(shard: number): Promise<void> {
    const { ring } = this.#node;
    if (ring === undefined) {
      throw notSplit(shard, "this is a standalone node. Start a cluster with --members or --peers");
    }
    const { document } = ring.keeper;
    requireQuiet(document);
    if (document.conversion !== undefined) throw notSplit(shard, "a database is being made strict");
    await this.splits.begin(shard);
  }

  /** Describes all shards for operators. Undefined on a standalone node. */
  describe(): DescribedShards | undefined {
    const { ring, settings } = this.#node;
    if (ring === undefined) return undefined;
    const addresses = new Map(
      ring.topology.members.map((member) => [placeName(member), formatHostPort(member.address)]),
    );
    const strict = settings.get("strictDatabases");
    return describeShards({
      map: this.map,
      reports: this.splits.reports,
      split: ring.keeper.document.split,
      databases: strictDatabasesIn(strict).size === DATABASES ? "all" : strictNameOf(strict),
      addressOf: (place) => addresses.get(place) ?? place,
    });
  }

  scriptSlot(store: EmbeddedStore): ScriptSlot {
    return new ScriptSlot(store);
  }

  /** Must be called once, before the group starts. */
  attach({ member, machine, store, table, absentMs }: ShardGroup): void {
    const { map } = this;
    const { runtime, ring, agreeing, log, settings } = this.#node;
    const { links } = this.memberParts;
    this.splits = new Splits({
      ...{ member, machine, store, map, runtime, log, absentMs },
      keeper: ring?.keeper ?? standaloneKeeper(documentOf(this.#node)),
      links: agreeing.links,
      channel: this.#channel,
      votersAmong: (members) =>
        whoIsIn({ options: { members } }, agreeing.places(), settings).founders,
    });
    const isForwarded = (client: ProposalClient) => this.isForwarded(client);
    this.router = new SlotRouter({ map, machine, member, table, runtime, isForwarded });
    const { wake } = this.router;
    this.onSlots(wake);
    map.onChange(wake);
    this.#node.onTick(wake);
    machine.onSlots(() => callEach(this.#onSlots));
    const announce = () => {
      const shard = member.leads ? map.followed?.number : undefined;
      map.leaders.announce(
        shard === undefined ? undefined : { shard, term: member.own.raft!.term },
      );
    };
    member.onLeader(announce);
    this.#node.ring?.keeper.onChange(() => links.refresh());
    // A member that leaves its group after an error reports no change of leader.
    this.#node.onTick(announce);
    const isFull = (place: string) =>
      ring?.topology.members.some(
        (one) => ring.members.of(one).condition?.isOutOfMemory && placeName(one) === place,
      ) === true;
    const preferred = new PreferredLeader({ map, member, runtime, who: this.who, isFull });
    this.#node.onTick(() => preferred.tick());
  }
}

/** The document of a standalone node never changes. */
const standaloneKeeper = (document: ShardedDocument): SplitKeeper => ({
  document,
  decide: async () => undefined,
  persist: async () => {},
});

/** Returns the topology document, after giving a new cluster its shards. */
function documentOf({ ring, agreeing }: RingletNode): ShardedDocument {
  if (ring === undefined) {
    const members = [{ place: agreeing.links.self, datacenter: "", rack: "" }];
    return { version: 0, members, shards: firstShards(members) };
  }
  const { keeper } = ring;
  if (keeper.document.shards !== undefined) return keeper.document;
  if (keeper.version !== 0) {
    throw new RingletError(
      "STRICT_SHARDS_TOO_LATE",
      `this cluster was created without strict shards, and they cannot be enabled later; nothing was changed. Start the node without --strict-shards. ${HOW_TO_CHANGE_MODE}`,
    );
  }
  keeper.beginWith(firstShards(keeper.document.members));
  return keeper.document;
}
