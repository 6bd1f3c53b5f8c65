/**
 * Decides when this node may fetch missed writes from another datacenter. It waits while writes are
 * already on their way, and then takes turns with the other replicas, so that no two transfers
 * carry the same data.
 *
 * A member that wants a turn reports a number above all that it has seen, and the lowest number goes
 * first. The order only saves traffic. Two members that go at the same time still get correct data.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";

export interface RemoteTurnsParts {
  readonly ring: Pick<RingPort, "topology" | "isFenced">;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly peers: Peers;
  /** Returns true if a member shares a range with this node. */
  isPartner(member: Member): boolean;
  /** Sends this node's state to its peers. */
  announce(): void;
}

/** The time for other members to report a change, in addition to a round trip, in ms. */
const REPORT_MS = 200;
/** The longest wait, in ms. A member that never catches up must not stop all other repairs. */
export const MAX_WAIT_MS = 300_000;

export class RemoteTurns {
  readonly #parts: RemoteTurnsParts;
  #turn: number | undefined;
  #hasBacklog = false;
  /** When this node took its number. All times are in ms of Runtime.monotonic(). */
  #queuedAt = 0;
  /** When any member was last known to have a backlog. */
  #backlogAt = Number.NEGATIVE_INFINITY;
  /** When there was last neither a backlog nor a member that wanted a turn. */
  #idleAt: number;

  constructor(parts: RemoteTurnsParts) {
    this.#parts = parts;
    this.#idleAt = parts.runtime.monotonic();
  }

  /** The value of NodeState.turn. */
  get turn(): number | undefined {
    return this.#turn;
  }

  /** The value of NodeState.hasBacklog. */
  get hasBacklog(): boolean {
    return this.#hasBacklog;
  }

  /** True if this node may start a transfer now. */
  get isOwnTurn(): boolean {
    const { ring, runtime } = this.#parts;
    const { self } = ring.topology;
    const own = this.#turn;
    const waitedMs = runtime.monotonic() - this.#queuedAt;
    if (own === undefined || waitedMs < this.#reportMs) return false;
    if (waitedMs >= MAX_WAIT_MS) return true;
    const ahead = this.#queued.filter(
      ({ member, state }) => (state!.turn! - own || member.index - self.index) < 0,
    );
    if (!ring.isFenced) return ahead.length === 0 && !this.#isDelivering;
    // Reads depend on this transfer, so it waits only for a neighbour that fetches the same data.
    return !ahead.some(
      ({ member, state }) => state!.fenced && member.datacenter === self.datacenter,
    );
  }

  /** True if a periodic repair with another datacenter would repeat what other transfers carry. */
  get delaysRepair(): boolean {
    return !this.#isIdle && this.#parts.runtime.monotonic() - this.#idleAt < MAX_WAIT_MS;
  }

  /** Updates this node's state and announces any change. Called on every tick and status report. */
  update(wantsTurn: boolean, hasBacklog: boolean): void {
    const { runtime, peers } = this.#parts;
    const now = runtime.monotonic();
    const changes = wantsTurn !== (this.#turn !== undefined) || hasBacklog !== this.#hasBacklog;
    this.#hasBacklog = hasBacklog;
    if (!wantsTurn) this.#turn = undefined;
    else if (this.#turn === undefined) {
      this.#turn = 1 + Math.max(0, ...this.#queued.map(({ state }) => state!.turn!));
      this.#queuedAt = now;
    }
    if (hasBacklog || peers.open.some(({ state }) => state?.hasBacklog)) this.#backlogAt = now;
    if (this.#isIdle) this.#idleAt = now;
    if (changes) this.#parts.announce();
  }

  /** Gives up this node's place in the queue. */
  leave(): void {
    this.update(false, this.#hasBacklog);
  }

  get #isIdle(): boolean {
    return this.#turn === undefined && this.#queued.length === 0 && !this.#isDelivering;
  }

  get #isDelivering(): boolean {
    return this.#parts.runtime.monotonic() - this.#backlogAt < this.#reportMs;
  }

  /** The connected replicas that have a turn or wait for one. */
  get #queued(): Peer[] {
    const { peers, isPartner } = this.#parts;
    return peers.open.filter(({ member, state }) => state?.turn !== undefined && isPartner(member));
  }

  get #reportMs(): number {
    return REPORT_MS + Math.max(0, ...this.#parts.peers.sessions.map(({ rttMs = 0 }) => rttMs));
  }
}
