// Makes a restored prefix the backup of the cluster that has imported its data.
import { appendRecord, nextHeader } from "./append.ts";
import type { Bucket } from "./bucket.ts";
import { otherDataset } from "./errors.ts";
import type { RecordHeader } from "./format.ts";
import { findHead } from "./head.ts";
import { withSession } from "./session.ts";

/**
 * Appends a release with the cluster's dataset to `restored`, the last record of a restore. Any
 * member can then continue the log, and no other cluster imports it. The call can be repeated.
 *
 * Rejects with RingletError BUCKET_DATASET if another node or cluster has been faster.
 */
export function adoptRestored(
  bucket: Bucket,
  restored: RecordHeader,
  own: Pick<RecordHeader, "dataset" | "writer">,
  signal: AbortSignal,
): Promise<void> {
  return withSession(bucket, signal, async (session) => {
    const time = Math.max(Math.floor(bucket.clock.now()), restored.time + 1);
    const header = nextHeader(session, restored, { ...own, role: "backup", kind: "release", time });
    if (await appendRecord(session, { header, changes: [] })) return;
    const head = (await findHead(session)) ?? restored;
    if (head.dataset !== own.dataset) throw otherDataset(session.url, head);
  });
}
