/** The part of a shard's replicated state that splits change. It depends only on the log. */

import type { ShardOrigin } from "../../cluster/membership/document.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { MachineSplits } from "../machine/machine.ts";
import { OwnedSlots } from "../shards/owned-slots.ts";
import { foreignKeys } from "./foreign-keys.ts";
import { decodeStep } from "./split-step.ts";

interface Stored {
  /** The id of the last split that was decided, or 0. */
  readonly decided: number;
  /** Set if that split has given slots of this shard to a new shard. */
  readonly origin?: ShardOrigin | undefined;
  /** Omitted if the table has never had keys of another shard. */
  readonly foreign?: "hidden" | "deleted" | undefined;
}

const NO_SPLIT: Stored = { decided: 0 };

export class SplitState implements MachineSplits {
  #stored = NO_SPLIT;

  get decided(): number {
    return this.#stored.decided;
  }

  get origin(): ShardOrigin | undefined {
    return this.#stored.origin;
  }

  apply(bytes: Uint8Array, store: EmbeddedStore, slots: OwnedSlots): OwnedSlots | undefined {
    const step = decodeStep(bytes);
    if (step.kind === "delete") {
      const database = store.databases[step.database]!;
      for (const key of step.keys) database.remove(store.place(key));
      store.afterCommand();
    } else if (step.kind === "clean") {
      if (step.version !== slots.version) return undefined;
      this.#stored = { ...this.#stored, foreign: "deleted" };
      store.hidden = undefined;
    } else if (step.id > this.decided) {
      const { id, owns, origin } = step;
      const foreign = owns === undefined ? this.#stored.foreign : "hidden";
      this.#stored = { decided: id, origin, foreign };
      if (owns === undefined) return undefined;
      const owned = new OwnedSlots(owns.shard, id, owns.ranges);
      // The later changes of the keys that have moved do not appear in this table's change streams.
      store.changes.reportGap();
      this.#mark(store, owned);
      return owned;
    }
    return undefined;
  }

  encode(): Uint8Array {
    return new TextEncoder().encode(JSON.stringify(this.#stored));
  }

  restore(bytes?: Uint8Array, store?: EmbeddedStore, slots?: OwnedSlots): void {
    this.#stored = bytes === undefined ? NO_SPLIT : JSON.parse(new TextDecoder().decode(bytes));
    if (this.#stored.foreign !== undefined) this.#mark(store!, slots!);
  }

  #mark(store: EmbeddedStore, slots: OwnedSlots): void {
    store.foreign = foreignKeys(slots);
    store.hidden = this.#stored.foreign === "hidden" ? store.foreign : undefined;
  }
}
