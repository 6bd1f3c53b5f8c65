/**
 * Distributes what only some members know about a shard: its size, and the progress of a split.
 * Leaders and joining members send their report to all members when it has changed, and whenever a
 * link opens. A packet is the report as JSON.
 */
import type { GroupLinks } from "../../group/links/links.ts";
import type { TimeOffset } from "../../group/status/time-offset.ts";
import type { NodeId } from "../../raft/position.ts";
import { SHARD_NAME } from "../left-out.ts";

export interface ShardReport {
  /** Set by the leader of a shard. */
  readonly leads?: LeaderReport | undefined;
  /** Set by a member that is joining a shard for a split. */
  readonly copies?: CopyReport | undefined;
}

export interface LeaderReport {
  /** The keys in the table, including those of another shard that are not deleted yet. */
  readonly keys: number;
  readonly bytes: number;
  /** The progress of deleting the other shard's keys, from 0 to 1. Omitted if there are none. */
  readonly cleaned?: number | undefined;
  /** Omitted unless it is large, so that the report of an idle shard does not change. */
  readonly timeOffset?: TimeOffset | undefined;
}

export interface CopyReport {
  /** The id of the split. The member keeps its log until that split has been decided. */
  readonly split: number;
  /** Undefined until the member has found the group. */
  readonly id: NodeId | undefined;
  /** The bytes of the snapshot that have arrived. */
  readonly bytes: number;
  /** True if the member has the state, and applies entries as they arrive. */
  readonly isReady: boolean;
}

const CHANNEL = `${SHARD_NAME}\nreports`;
const NOTHING = "{}";

export class ShardReports {
  readonly #links: GroupLinks;
  readonly #reports = new Map<string, ShardReport>();
  #sent = NOTHING;

  /** `links` are the node's links to all members. */
  constructor(links: GroupLinks) {
    this.#links = links;
    links.onPacket(CHANNEL, (from, packet) => {
      this.#reports.set(from, JSON.parse(new TextDecoder().decode(packet)));
    });
    links.onLink((peer, isUp) => {
      if (!isUp) this.#reports.delete(peer);
      else if (this.#sent !== NOTHING) this.#send([peer]);
    });
  }

  /** Returns the report of this member or of a connected member. */
  of(place: string | undefined): ShardReport | undefined {
    return place === undefined ? undefined : this.#reports.get(place);
  }

  publish(report: ShardReport): void {
    const text = JSON.stringify(report);
    if (text === this.#sent) return;
    this.#sent = text;
    this.#reports.set(this.#links.self, report);
    this.#send(this.#links.up);
  }

  #send(peers: readonly string[]): void {
    const packet = new TextEncoder().encode(this.#sent);
    for (const peer of peers) this.#links.send(peer, CHANNEL, packet);
    this.#links.flush();
  }
}
