/**
 * Selects the keys that a member reports for commands that cover all keys of the ring, such as
 * DBSIZE and SCAN. Each key is reported by exactly one of its replicas.
 */

import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { GatherView } from "./gather-view.ts";

export class ToldKeys {
  /** True if the member reports every key that it stores. */
  readonly all: boolean;
  readonly #port: Pick<RingPort, "replicasOf">;
  readonly #view: GatherView;
  readonly #teller: Member;
  readonly #bySet = new Map<ReplicaSet, Member | undefined>();

  /** `hasForeignKeys` is true if the member may also store keys of other members of its rack. */
  constructor(
    port: Pick<RingPort, "replicasOf">,
    view: GatherView,
    teller: Member,
    hasForeignKeys = false,
  ) {
    this.all = view.isWhole && view.rack === teller.rack && !hasForeignKeys;
    this.#port = port;
    this.#view = view;
    this.#teller = teller;
  }

  has(key: Uint8Array): boolean {
    if (this.all) return true;
    const set = this.#port.replicasOf(key);
    if (!this.#bySet.has(set)) this.#bySet.set(set, this.#view.tellerOf(set));
    return this.#bySet.get(set) === this.#teller;
  }
}
