// The parts of a node that the indexes of its table use.

import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ByteString } from "../definition.ts";

export type SearchRuntime = Pick<
  Runtime,
  "monotonic" | "after" | "nextTurn" | "randomBytes" | "heap"
>;

export interface SearchParts {
  readonly store: EmbeddedStore;
  readonly runtime: SearchRuntime;
  readonly settings: Settings;
  /** If this is given, restored indexes are built at their first use. */
  readonly storedSizes?: StoredSizes | undefined;
  /** Returns a key's position in a ring, or its slot, by which queries select a share of the keys. */
  readonly tokenOf?: ((key: ByteString) => number) | undefined;
}

/** The sizes of the indexes in bytes, which survive a restart. */
export interface StoredSizes {
  readonly sizes: ReadonlyMap<string, number>;
  /** The memory that the table and the indexes may take to restore what they held before. */
  readonly maxBytes: number;
  /** Sets or deletes a size. */
  store(name: string, bytes: number | undefined): void;
}
