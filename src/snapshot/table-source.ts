// The snapshot source for a node's own table. Records are sent unchanged, with their stamp, expiry
// and tag, and include tombstones and floors.

import type { Runtime } from "../base/runtime.ts";
import { FRAME, frameHead } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { ANY_LINK, LATEST_STAMP } from "../store/kernel/kernel-ring.ts";
import { continuesFilter } from "../store/replication/filter-frames.ts";
import { splitFrames } from "../store/replication/state-frames.ts";
import { type PagePlace, TablePages } from "../store/replication/table-pages.ts";
import { isSameKey, writeOf } from "./collection-slices.ts";
import { EntropyError } from "./entropy-error.ts";
import { inStreams, type Unit } from "./in-streams.ts";
import type { StreamBytes, StreamSource } from "./snapshot.ts";
import { BODY_HEAD, MERGE_STATES_HEAD } from "./snapshot-body.ts";
import type { Staging } from "./staged-bytes.ts";
import { nextTurn, TURN_BYTES } from "./turns.ts";

export interface TableSourceParts {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** Buffers outgoing streams until they reach their full size. */
  readonly staging: Staging;
  /** True if the table is one shard. Its floors are not sent, or they would delete the others' keys. */
  readonly isShard?: boolean | undefined;
}

export class TableSource implements StreamSource {
  readonly #parts: TableSourceParts;

  constructor(parts: TableSourceParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number): AsyncIterable<StreamBytes> {
    const { store, staging } = this.#parts;
    const hasStates = store.hasRingKernel && store.hasAllTypes;
    const head = hasStates ? MERGE_STATES_HEAD : BODY_HEAD;
    return inStreams(this.#units(maxBytes, head), maxBytes, staging, head);
  }

  /** The frames of a key stay in one stream, because a receiver outside a ring needs them all at once. */
  async *#units(maxBytes: number, start: Uint8Array): AsyncGenerator<Unit> {
    let last: Uint8Array | undefined;
    for await (const bytes of readTable(this.#parts, maxBytes)) {
      if (bytes.length === 0) continue;
      // A floor is always a part of its own.
      if (this.#parts.isShard && frameHead(bytes).type === FRAME.floor) continue;
      const frames = splitFrames(bytes);
      const continues = continuesFilter(bytes) || isSameKey(writeOf(last), writeOf(frames[0]));
      yield { bytes, start, continues };
      last = frames.at(-1);
    }
  }
}

/**
 * Yields all records of a store as chunks of complete frames, and yields to the event loop between
 * pages.
 */
export async function* readTable(
  { store, runtime }: Pick<TableSourceParts, "store" | "runtime">,
  maxBytes: number,
): AsyncGenerator<Uint8Array> {
  const pages = new TablePages(store, TURN_BYTES);
  const pageBytes = Math.min(TURN_BYTES, maxBytes);
  const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes };
  const { foreign } = store;
  try {
    for (let place: PagePlace = { database: 0, cursor: 0 }; place.database < DATABASES; ) {
      if (store.foreign !== foreign) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          "the shard was split while it was exported, so the snapshot is incomplete. Export it again",
        );
      }
      const { parts, next } = pages.read(place, pageOptions);
      yield* foreign === undefined ? parts : parts.map((part) => foreign.ownFrames(part));
      place = next;
      await nextTurn(runtime);
    }
  } finally {
    pages.release();
  }
}
