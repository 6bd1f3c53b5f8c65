// Records which members have run the writes of this node's clients, so that WAIT can ask them.

import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import type { RingContext } from "../ring-context.ts";

/** When each executor last completed a write, in ms of Runtime.monotonic(). */
type Completions = Map<Member, number>;

export class RecentExecutors {
  /** When this node last passed a write on to the holder of a claim, in ms of Runtime.monotonic(). */
  relayedAt = Number.NEGATIVE_INFINITY;
  readonly #context: Pick<RingContext, "port" | "runtime">;
  #sets: readonly ReplicaSet[] | undefined;
  /** Sets with the same replicas share their batches, and therefore their entry. */
  readonly #byReplicas = new Map<string, Completions>();
  readonly #names = new WeakMap<ReplicaSet, string>();

  constructor(context: Pick<RingContext, "port" | "runtime">) {
    this.#context = context;
  }

  note(set: ReplicaSet, executor: Member): void {
    this.#completionsOf(set).set(executor, this.#context.runtime.monotonic());
  }

  /** Returns the members that have completed a write for a current set at `time` or later. */
  since(set: ReplicaSet, time: number): Member[] {
    return [...this.#completionsOf(set)].flatMap(([member, at]) => (at >= time ? member : []));
  }

  #completionsOf(set: ReplicaSet): Completions {
    const { sets } = this.#context.port;
    if (sets !== this.#sets) this.#byReplicas.clear();
    this.#sets = sets;
    let name = this.#names.get(set);
    if (name === undefined) {
      name = String(set.local.map(({ index }) => index).sort());
      this.#names.set(set, name);
    }
    if (!this.#byReplicas.has(name)) this.#byReplicas.set(name, new Map());
    return this.#byReplicas.get(name)!;
  }
}
