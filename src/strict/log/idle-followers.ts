/**
 * Lets a follower that no client uses work in batches. Such a follower reports to the leader that it
 * is idle, and then gets its commits with the heartbeats. See Raft.setIdle().
 *
 * A packet is a u8: 1 if the sender is idle, and 0 if it no longer is. A leader of 0.9.0 ignores the
 * channel, and a follower of 0.9.0 never reports, so both keep announcing every commit.
 */
import { nodeOf } from "../../group/membership/member-id.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberParts } from "../member-parts.ts";

export interface IdleFollowersOwner {
  raft(): Raft | undefined;
  /** Returns the member ids of the connected nodes. */
  present(): readonly NodeId[];
  /** Returns true if this member needs prompt commits, even if no command arrives. */
  isObserved(): boolean;
  /** See StrictMember.catchUp(). */
  catchUp(timeoutMs: number): Promise<void>;
  touch(): void;
}

/** A follower is idle after this many ticks without a client, and repeats its report as often. */
const REPORT_TICKS = 20;
/** The leader forgets a report after this many ticks, because its withdrawal may have been lost. */
const VALID_TICKS = 3 * REPORT_TICKS;
/** How long a command waits for the entries that its member has skipped while idle, in ms. */
const WAKE_MS = 100;
const ACTIVE = Uint8Array.of(0);
const IDLE = Uint8Array.of(1);

export class IdleFollowers {
  readonly #links: MemberParts["links"];
  readonly #runtime: MemberParts["runtime"];
  readonly #owner: IdleFollowersOwner;
  readonly #channel: string;
  /** The ticks since the last client or the last report. */
  #ticks = 0;
  /** The node to which this member has reported that it is idle. */
  #reportedTo: string | undefined;
  #waking: Promise<void> | undefined;

  constructor(
    parts: Pick<MemberParts, "fullName" | "links" | "runtime">,
    owner: IdleFollowersOwner,
  ) {
    this.#links = parts.links;
    this.#runtime = parts.runtime;
    this.#owner = owner;
    this.#channel = `${parts.fullName}\nidle`;
  }

  start(): void {
    const { raft, present, touch } = this.#owner;
    this.#links.onPacket(this.#channel, (from, packet) => {
      const id = present().find((one) => nodeOf(one) === from);
      if (id === undefined) return;
      raft()?.setIdle(id, packet[0] === IDLE[0] ? VALID_TICKS : 0);
      touch();
    });
  }

  /** Whether this member may lack commits because it is idle, or was until a moment ago. */
  get mayLag(): boolean {
    return this.#reportedTo !== undefined || this.#waking !== undefined;
  }

  /**
   * Records that a client uses this member. While `mayLag` is true, returns a promise that resolves
   * when this member has caught up, or has failed to.
   */
  attend(): Promise<void> | undefined {
    this.#ticks = 0;
    if (this.#reportedTo === undefined) return this.#waking;
    this.#links.send(this.#reportedTo, this.#channel, ACTIVE);
    this.#reportedTo = undefined;
    this.#waking = new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        this.#waking = undefined;
        resolve();
      };
      // The timeout of catchUp() stands still during a long script, and after the member has failed.
      const timer = this.#runtime.after(WAKE_MS, done);
      this.#owner.catchUp(WAKE_MS).then(done, done);
    });
    return this.#waking;
  }

  /** The caller must flush the links afterwards. */
  tick({ leader, id }: Raft): void {
    if (leader === undefined || leader === id) void this.attend();
    else if (++this.#ticks < REPORT_TICKS) return;
    else if (this.#owner.isObserved()) void this.attend();
    else {
      this.#ticks = 0;
      this.#reportedTo = nodeOf(leader);
      this.#links.send(this.#reportedTo, this.#channel, IDLE);
    }
  }
}
