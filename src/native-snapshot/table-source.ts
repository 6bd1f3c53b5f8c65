// The snapshot source for a node's own table. Records are sent unchanged, with their stamp, expiry
// and tag, and include tombstones and floors.

import { LOG_VERSION } from "../base/log-version.ts";
import { RING_FORMAT } from "../base/ring-format.ts";
import { concat } from "../codec/concat.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { inStreams, type Unit } from "./in-streams.ts";
import { encodeMark, salvageMarks } from "./marks.ts";
import { unmarkedStreams } from "./old-senders/unmarked-source.ts";
import type { SnapshotRequest, StreamBytes, StreamSource } from "./snapshot.ts";
import { HIGH_DATABASES_HEAD, MARKED_HEAD, MARKED_STATES_HEAD } from "./snapshot-body.ts";
import { TableGroups, type TableGroupsParts } from "./table-groups.ts";

/** Until the format switch, a cluster can roll back to a release that must import its files. */
export const maySendMarks = ({ ringFormat, logVersion }: EmbeddedStore): boolean =>
  ringFormat >= RING_FORMAT.keyDigests && logVersion >= LOG_VERSION.keyDigests;

export class TableSource implements StreamSource {
  readonly #parts: TableGroupsParts;

  constructor(parts: TableGroupsParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number, request: SnapshotRequest = {}): AsyncIterable<StreamBytes> {
    const { store, staging } = this.#parts;
    const withMarks = request.isSalvage || (request.withMarks === true && maySendMarks(store));
    const isHigh = store.usedDatabases.some(({ index, size }) => index >= DATABASES && size !== 0);
    if (!withMarks && !isHigh) return unmarkedStreams(this.#parts, maxBytes);
    const lowHead = store.hasRingKernel && store.hasAllTypes ? MARKED_STATES_HEAD : MARKED_HEAD;
    const head = isHigh ? HIGH_DATABASES_HEAD : lowHead;
    const start = concat([head, ...salvageMarks(request).map(encodeMark)]);
    const units = this.#units(maxBytes, start, isHigh ? undefined : DATABASES);
    return inStreams(units, maxBytes, staging, start);
  }

  /** The frames of a key stay in one stream, because a receiver outside a ring needs them all at once. */
  async *#units(
    maxBytes: number,
    start: Uint8Array,
    databases: number | undefined,
  ): AsyncGenerator<Unit> {
    const groups = new TableGroups(this.#parts, {
      form: "stored",
      withDigests: true,
      maxBytes,
      databases,
    });
    for await (const group of groups.read()) {
      const digests = encodeMark(group.digests!);
      if ("chunks" in group) {
        yield { bytes: [...group.chunks, digests], start };
        continue;
      }
      const { database, time, key, value } = group;
      yield { bytes: encodeMark({ type: "first", database, time, key }), start };
      for await (const bytes of value.frames()) yield { bytes, start, continues: true };
      const last = encodeMark({ type: "last", database, key, parts: value.count });
      yield { bytes: [last, digests], start, continues: true };
    }
  }
}
