// Delays snapshot streams until their data is stored: on the node's disk, or in its home bucket.

import type { ChangeFeed } from "../store/changes/feed.ts";
import type { Settling } from "../store/disk/held-stream.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { EntropyError } from "./entropy-error.ts";
import type { StreamSink, StreamSource } from "./snapshot.ts";

export interface SnapshotHome {
  readonly output: Settling;
  readonly disk: { sync(): Promise<boolean> };
}

export interface HomeParts {
  readonly changes: ChangeFeed;
  /** Returns undefined if the node has no home. */
  readonly home: () => SnapshotHome | undefined;
}

/** Acknowledges a stream only when it is as durable as the fsync mode requires. */
export const sinkOnDisk = (
  sink: StreamSink,
  store: EmbeddedStore,
  disk: PersistedTable,
): StreamSink => ({
  async take(stream, from) {
    const taken = await sink.take(stream, from);
    while (store.changes.isHeld) await store.changes.released();
    // After a failure of the disk, output no longer waits for it.
    if (!disk.isClosed && (await settled(disk)) && store.refusal === undefined) return taken;
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      "the node has applied the stream, but its disk may not have stored it. Free space on the disk, or see the log of the node, and send the snapshot again",
    );
  },
});

/** Acknowledges a stream only when the bucket has it, which also limits the pace of an import. */
export const sinkInHome = (sink: StreamSink, parts: HomeParts): StreamSink => ({
  async take(stream, from) {
    const taken = await sink.take(stream, from);
    if (await waitForHome(parts, "stored")) return taken;
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      "the node has applied the stream, but its bucket may not have stored it. Send the snapshot again",
    );
  },
});

/** Sends a stream only when a reply with the same data could be sent. */
export const sourceInHome = (source: StreamSource, parts: HomeParts): StreamSource => ({
  async *streams(maxBytes, request) {
    for await (const stream of source.streams(maxBytes, request)) {
      if (!request?.isSalvage && !(await waitForHome(parts, "settled"))) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          "the node has lost its bucket, so the snapshot is incomplete. Export it again",
        );
      }
      yield stream;
    }
  },
});

/** Resolves to false if the changes so far may never be stored, or the node has lost its lease. */
async function waitForHome(parts: HomeParts, until: "stored" | "settled"): Promise<boolean> {
  const { changes } = parts;
  const home = parts.home();
  if (home === undefined) return true;
  // The home does not count the changes since the start of a suspended script.
  while (changes.isHeld) await changes.released();
  if (until === "stored" && !(await home.disk.sync())) return false;
  return settled(home.output);
}

/** Resolves to false if the changes so far were not stored. */
const settled = (settling: Settling): Promise<boolean> =>
  new Promise((resolve) => settling.whenSettled((_, isKept) => resolve(isKept)));
