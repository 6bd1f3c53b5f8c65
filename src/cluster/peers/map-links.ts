/**
 * Replicates the cluster-wide map over the ring's links. Sends the messages of MapReplication to
 * the other members, and passes their responses back to it.
 */
import { RingletError } from "../../base/errors.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ClusterMap } from "../../gossip/cluster-map.ts";
import { MapReplication } from "../../gossip/map-replication.ts";
import type { Member } from "../placement/member.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import type { RingLinks } from "./ring-links.ts";

export interface MapLinksParts {
  readonly ring: Pick<RingLinks, "topology" | "onMembers" | "onRequest" | "request" | "dnode">;
  readonly map: ClusterMap;
  readonly runtime: Runtime;
  readonly settings: Settings;
}

/**
 * The interval at which a node compares its map with one other member's and resends unacknowledged
 * entries, in ms.
 */
const TICK_MS = 1000;

export class MapLinks {
  readonly #parts: MapLinksParts;
  readonly #replication: MapReplication;
  #scheduled = false;
  #tickedAt: number;

  constructor(parts: MapLinksParts) {
    const { ring, map, runtime } = parts;
    this.#parts = parts;
    this.#replication = new MapReplication(map);
    this.#tickedAt = runtime.monotonic();
    map.onChange((entry, from) => {
      this.#replication.changed(entry, from);
      if (from === undefined) this.#sendLater();
    });
    ring.onMembers(({ kind, member }) => {
      if (kind !== "up" && kind !== "down") return;
      // Dynomite nodes do not have the map.
      if (kind === "up" && ring.dnode(member) !== undefined) return;
      this.#replication[kind](member.index);
      if (kind === "up") this.#sendLater();
    });
    ring.onRequest(REQUEST_KIND.map, ({ link, body }) => {
      const answer = this.#replication.received(link, body);
      this.#sendLater();
      return answer;
    });
  }

  /** Returns the members that have confirmed that they hold the newest entry for a key. */
  holdersOf(key: string): readonly Member[] {
    return this.#others().filter(({ index }) => this.#replication.isHeldBy(index, key));
  }

  /** Returns the number of unacknowledged entries for each other member. */
  pending(): readonly { readonly member: Member; readonly entries: number }[] {
    return this.#others().map((member) => ({
      member,
      entries: this.#replication.pendingOf(member.index),
    }));
  }

  /** Runs the periodic work. Must be called at least once per second. */
  tick(): void {
    const now = this.#parts.runtime.monotonic();
    if (now - this.#tickedAt < TICK_MS) return;
    this.#tickedAt = now;
    this.#replication.tick();
    this.#sendAll();
  }

  #others(): readonly Member[] {
    const { members, self } = this.#parts.ring.topology;
    return members.filter((member) => member !== self);
  }

  /** Schedules a send at the end of the turn, so that the changes of one turn are batched. */
  #sendLater(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#parts.runtime.endOfTurn(() => {
      this.#scheduled = false;
      this.#sendAll();
    });
  }

  #sendAll(): void {
    for (const link of this.#replication.links) this.#send(link);
  }

  #send(link: number): void {
    const { ring, settings } = this.#parts;
    const body = this.#replication.next(link);
    if (body === undefined) return;
    const member = ring.topology.memberAt(link)!;
    const timeoutMs = settings.get("requestTimeoutMs");
    ring.request(member, REQUEST_KIND.map, body, timeoutMs).then(
      (answer) => this.#answered(link, answer),
      (error: unknown) => this.#failed(link, error),
    );
  }

  #answered(link: number, answer: Uint8Array): void {
    try {
      this.#replication.answered(link, answer);
    } catch (error) {
      this.#failed(link, error);
      return;
    }
    this.#send(link);
  }

  #failed(link: number, error: unknown): void {
    if (!(error instanceof RingletError)) throw error;
    this.#replication.failed(link);
  }
}
