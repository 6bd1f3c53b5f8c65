/**
 * The share of this member, for --cluster-enabled. Redis Cluster clients send commands such as
 * DBSIZE, KEYS and PUBSUB NUMSUB to every master and add up the replies, so each member must answer
 * for a different part of the cluster.
 */

import { keySlot } from "../../base/key-slot.ts";
import type { KeyFilter } from "../../ring/commands/client-command.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientPorts } from "./client-ports.ts";
import type { ServingMembers } from "./serving-members.ts";

export interface SharesParts {
  readonly isEnabled: boolean;
  readonly serving: ServingMembers;
  readonly ports: ClientPorts;
}

export class Shares {
  /** Strict shards set this, because they serve plain clients on the same port. */
  mayBeOfCluster: ((session: ClientState) => boolean) | undefined;
  readonly #parts: SharesParts;
  readonly #exempt = new WeakSet<ClientState>();

  constructor(parts: SharesParts) {
    this.#parts = parts;
  }

  /**
   * Answers a connection for the whole cluster from now on. Cluster clients do not send SELECT, so
   * a connection that does, such as that of an export, expects all keys from one member. This has
   * no effect with --cluster-redirects.
   */
  exempt(session: ClientState): void {
    if (this.#parts.isEnabled) this.#exempt.add(session);
  }

  /**
   * Returns whether a connection gets the share of this member or everything. Embedded, HTTP and
   * WebSocket clients are never cluster clients.
   */
  scopeOf(session: ClientState | undefined): "member" | "cluster" {
    const { isEnabled, ports } = this.#parts;
    if (!isEnabled || session === undefined || !ports.isAnnounced(session)) return "cluster";
    if (ports.redirectsAll) return "member";
    const isPlain = this.#exempt.has(session) || this.mayBeOfCluster?.(session) === false;
    return isPlain ? "cluster" : "member";
  }

  /** Selects the keys in the slots of this member; undefined if the connection sees all keys. */
  keysOf(session: ClientState): KeyFilter | undefined {
    const { serving } = this.#parts;
    if (this.scopeOf(session) === "cluster" || serving.isLed) return undefined;
    const shards = serving.shards(serving.cluster());
    const own = shards.filter(({ members }) => members[0]!.isSelf);
    if (own.length === shards.length) return undefined;
    return (key) => {
      const slot = keySlot(key);
      return own.some(({ from, to }) => from <= slot && slot <= to);
    };
  }

  /**
   * Scales counts of the keys that this member stores, so that those of all masters add up to the
   * total without a scan. Every rack stores all keys, and each rack rounds differently.
   */
  ofStored(session: ClientState | undefined, counts: readonly number[]): readonly number[] {
    const { serving } = this.#parts;
    if (this.scopeOf(session) === "cluster" || serving.isLed) return counts;
    const members = serving.cluster().filter(({ isUp, isSelf }) => isUp || isSelf);
    const racks = [...new Set(members.map(({ rack }) => rack))];
    const self = members.find(({ isSelf }) => isSelf);
    if (self === undefined) return counts;
    return counts.map((count) => Math.floor((count + racks.indexOf(self.rack)) / racks.length));
  }
}
