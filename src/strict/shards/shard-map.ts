/**
 * The shards of the cluster as this member knows them: their members and slots from the topology
 * document, and their leaders. The map is only used for routing. The log of each shard decides which
 * slots the shard owns, so a stale map costs a redirect and never causes a wrong reply.
 */
import { callEach } from "../../base/call-each.ts";
import { SLOTS } from "../../base/key-slot.ts";
import type { ShardOrigin, StoredShard } from "../../cluster/membership/document.ts";
import type { GroupLinks } from "../../group/links/links.ts";
import type { PlacedMember } from "./layout.ts";
import { OwnedSlots } from "./owned-slots.ts";
import { ShardLeaders } from "./shard-leaders.ts";

/** Members are identified by their places. */
export interface Shard {
  readonly number: number;
  readonly members: readonly string[];
  /** See StoredShard. */
  readonly joining: readonly string[];
  readonly slots: OwnedSlots;
  readonly origin: ShardOrigin | undefined;
}

/** The parts of a topology document that the map is built from. */
export interface ShardedDocument {
  readonly version: number;
  readonly members: readonly PlacedMember[];
  readonly shards?: readonly StoredShard[] | undefined;
}

export class ShardMap {
  /** The place of this member. */
  readonly self: string;
  readonly leaders: ShardLeaders;
  /** All shards, by number. */
  all: readonly Shard[] = [];
  /** The shard of this member. Undefined on a spare member. */
  own: Shard | undefined;
  /** The shard whose log this member applies: its own, or the shard that it is joining. */
  followed: Shard | undefined;
  /** The places of the members that are in no shard. */
  spare: readonly string[] = [];
  #document: ShardedDocument;
  readonly #numbers = new Uint16Array(SLOTS);
  readonly #listeners = new Set<() => void>();

  /** `links` are the node's links to all members. */
  constructor(links: GroupLinks, document: ShardedDocument) {
    this.self = links.self;
    this.leaders = new ShardLeaders(links, () => callEach(this.#listeners));
    this.#document = document;
    this.follow(document);
  }

  /** The version of the topology document. */
  get version(): number {
    return this.#document.version;
  }

  /** All members of the cluster, sorted by index. */
  get members(): readonly PlacedMember[] {
    return this.#document.members;
  }

  shardOf(slot: number): Shard {
    return this.all[this.#numbers[slot]!]!;
  }

  /** Returns the place of a shard's leader, or undefined if no connected member leads it. */
  leaderOf({ number }: Pick<Shard, "number">): string | undefined {
    return this.leaders.of(number)?.place;
  }

  /** Returns true for this member and for the members that it is connected to. */
  isUp(place: string): boolean {
    return this.leaders.isUp(place);
  }

  /**
   * Calls `listener` when the document, a leader or a link changes. Returns a function that
   * unsubscribes.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Rebuilds the map from a new version of the document. */
  follow(document: ShardedDocument): void {
    const { self } = this;
    const places = new Set(document.members.map(({ place }) => place));
    const present = (listed: readonly string[] = []) => listed.filter((one) => places.has(one));
    this.#document = document;
    this.all = document.shards!.map(({ members, joining, slots, version, origin }, number) => ({
      number,
      members: present(members),
      joining: present(joining),
      slots: new OwnedSlots(number, version, slots),
      origin,
    }));
    for (const { number, slots, members } of this.all) {
      for (const [from, to] of slots.ranges) this.#numbers.fill(number, from, to + 1);
      for (const place of members) places.delete(place);
    }
    this.spare = [...places];
    this.own = this.all.find(({ members }) => members.includes(self));
    this.followed = this.own ?? this.all.find(({ joining }) => joining.includes(self));
    callEach(this.#listeners);
  }
}
