// Makes the snapshots of a node whose home is a bucket wait for that bucket, as replies do.

import type { ChangeFeed } from "../store/changes/feed.ts";
import type { Settling } from "../store/disk/held-stream.ts";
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
  async *streams(maxBytes) {
    for await (const stream of source.streams(maxBytes)) {
      if (!(await waitForHome(parts, "settled"))) {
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
  return new Promise((resolve) => home.output.whenSettled((_, isKept) => resolve(isKept)));
}
