// The snapshot source for a node's own table. Records are sent unchanged, with their stamp, expiry
// and tag, and include tombstones and floors.

import { LOG_VERSION } from "../base/log-version.ts";
import { RING_FORMAT } from "../base/ring-format.ts";
import { concat } from "../codec/concat.ts";
import { isSameKey, writeOf } from "./collection-slices.ts";
import { inStreams, type Unit } from "./in-streams.ts";
import { encodeMark, salvageMarks } from "./marks.ts";
import type { SnapshotRequest, StreamBytes, StreamSource } from "./snapshot.ts";
import { BODY_HEAD, MARKED_HEAD, MARKED_STATES_HEAD, MERGE_STATES_HEAD } from "./snapshot-body.ts";
import { TableGroups, type TableGroupsParts } from "./table-groups.ts";
import { withoutMarks } from "./unmarked-value.ts";

export class TableSource implements StreamSource {
  readonly #parts: TableGroupsParts;

  constructor(parts: TableGroupsParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number, request: SnapshotRequest = {}): AsyncIterable<StreamBytes> {
    const { store, staging } = this.#parts;
    // Until the format switch, a cluster can roll back to a release that must import the file.
    const hasSwitched =
      store.ringFormat >= RING_FORMAT.keyDigests && store.logVersion >= LOG_VERSION.keyDigests;
    const withMarks = request.isSalvage || (request.withMarks === true && hasSwitched);
    const [plain, states] = withMarks
      ? [MARKED_HEAD, MARKED_STATES_HEAD]
      : [BODY_HEAD, MERGE_STATES_HEAD];
    const head = store.hasRingKernel && store.hasAllTypes ? states : plain;
    const start = concat([head, ...salvageMarks(request).map(encodeMark)]);
    return inStreams(this.#units(maxBytes, start, withMarks), maxBytes, staging, start);
  }

  /** The frames of a key stay in one stream, because a receiver outside a ring needs them all at once. */
  async *#units(maxBytes: number, start: Uint8Array, withMarks: boolean): AsyncGenerator<Unit> {
    const form = withMarks ? "stored" : "oldest";
    const groups = new TableGroups(this.#parts, { form, withDigests: withMarks, maxBytes });
    for await (const group of groups.read()) {
      const digests = group.digests === undefined ? [] : [encodeMark(group.digests)];
      if ("chunks" in group) {
        if (withMarks) yield { bytes: [...group.chunks, ...digests], start };
        else yield* separately(group.chunks, start);
        continue;
      }
      const { database, time, key, value } = group;
      if (withMarks) yield { bytes: encodeMark({ type: "first", database, time, key }), start };
      let parts = 0;
      for await (const bytes of withMarks ? value.frames() : withoutMarks(value))
        yield { bytes, start, continues: parts++ > 0 || withMarks };
      if (!withMarks) continue;
      const last = encodeMark({ type: "last", database, key, parts: value.count });
      yield { bytes: concat([last, ...digests]), start, continues: true };
    }
  }
}

/** Without digests, a stream can end after any chunk that completes a key. */
const separately = (chunks: readonly Uint8Array[], start: Uint8Array): Unit[] =>
  chunks.map((bytes, at) => ({
    bytes,
    start,
    continues: isSameKey(writeOf(chunks[at - 1]), writeOf(bytes)),
  }));
