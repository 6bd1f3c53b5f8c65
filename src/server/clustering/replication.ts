/** Strict databases in the words of Redis's replication: the leader is the master, and every other member follows it. Offsets are entries of the log. */
import type { Runtime } from "../../base/runtime.ts";
import type { GroupView } from "../../engine/group-view.ts";
import type { ServingMember, ServingMembers } from "./serving-members.ts";

export interface ReplicationParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly serving: ServingMembers;
  readonly group: GroupView;
}

export interface Follower {
  readonly member: ServingMember;
  /** Up to where it holds the log; undefined until it has confirmed an entry to this leader. */
  readonly offset: number | undefined;
  /** How long it has not held all that was committed, in s. */
  readonly lagSeconds: number;
}

/** This node leads. */
export interface Leading {
  readonly role: "master";
  readonly self: ServingMember | undefined;
  readonly offset: number;
  readonly followers: readonly Follower[];
}

export interface Following {
  readonly role: "slave";
  /** Undefined: nobody leads. */
  readonly leader: ServingMember | undefined;
  readonly offset: number;
  /** Whether it copies the whole state. */
  readonly isCopying: boolean;
  /** Since when nobody leads, in s. */
  readonly leaderlessSeconds: number;
}

export class Replication {
  readonly #parts: ReplicationParts;
  /** When each member held all that was committed last, by its place. */
  readonly #caughtUp = new Map<string, number>();
  #committedBefore = 0;
  #ledAt: number;

  constructor(parts: ReplicationParts) {
    this.#parts = parts;
    this.#ledAt = parts.runtime.monotonic();
  }

  /** To be called several times a second. */
  tick(): void {
    const { group, runtime } = this.#parts;
    const now = runtime.monotonic();
    if (group.leader !== undefined) this.#ledAt = now;
    if (!group.leads) {
      this.#caughtUp.clear();
      return;
    }
    const { status } = group;
    for (const { node, matches = 0 } of status?.members ?? []) {
      const isCurrent = matches >= this.#committedBefore;
      if (isCurrent || !this.#caughtUp.has(node)) this.#caughtUp.set(node, now);
    }
    this.#committedBefore = status?.committed ?? 0;
  }

  /** How this node stands to the others. */
  get view(): Leading | Following {
    const { group, serving, runtime } = this.#parts;
    const { status } = group;
    const all = serving.all();
    const offset = status?.applied ?? 0;
    if (!group.leads) {
      return {
        role: "slave",
        leader: serving.leaderAmong(all),
        offset,
        isCopying: group.leader !== undefined && !group.isReady,
        leaderlessSeconds: secondsOf(runtime.monotonic() - this.#ledAt),
      };
    }
    const followers = all
      .filter(({ isSelf, isUp }) => !isSelf && isUp)
      .map((member) => ({
        member,
        offset: status?.members.find(({ node }) => node === member.place)?.matches,
        lagSeconds: this.lagOf(member.place),
      }));
    return { role: "master", self: all.find(({ isSelf }) => isSelf), offset, followers };
  }

  /** Of a leader: how long a member has not held all that was committed, in s. */
  lagOf(place: string): number {
    const now = this.#parts.runtime.monotonic();
    return secondsOf(now - (this.#caughtUp.get(place) ?? now));
  }
}

const secondsOf = (ms: number): number => Math.max(0, Math.floor(ms / 1000));
