// Deletes what is older than the retention, and notices if somebody else has deleted too much.
import { startRecordBytes } from "./append.ts";
import {
  folderOf,
  LOG,
  type Manifest,
  manifestName,
  partName,
  type RecordHeader,
  recordName,
  SNAPSHOTS,
  slotOf,
} from "./format.ts";
import { listManifests, newestManifestAt, readManifest } from "./head.ts";
import type { Session } from "./session.ts";
import { workAhead } from "./work-ahead.ts";

const PARALLEL_DELETIONS = 8;

/**
 * Keeps the newest snapshot that was whole at `time`, and everything after it. This is safe in any
 * process at any moment, because nothing that it deletes is ever needed again. `slots` are the
 * manifests that remain after thinning, so no other process thins the snapshot that is kept.
 */
export async function collect(
  session: Session,
  slots: readonly number[],
  time: number,
): Promise<void> {
  const kept = await newestManifestAt(session, slots, time);
  if (kept === undefined || (await findMissingPart(session, kept)) !== undefined) return;
  // The manifests go first, so that no reader chooses a snapshot that is no longer complete.
  await deleteAll(session, slots.filter((slot) => slot < kept.until).map(manifestName));
  await deleteAll(session, oldParts(session, kept));
  await deleteAll(session, oldRecords(session, kept));
}

/**
 * Includes abandoned snapshots. A later one without a manifest must stay, because its manifest may
 * still arrive, or may be in a record.
 */
async function* oldParts(session: Session, kept: Manifest): AsyncGenerator<string> {
  const keptSlot = slotOf(partName(kept.folder, 0))!;
  for await (const { name, slot } of session.listNumbered(SNAPSHOTS)) {
    if (slot > keptSlot) return;
    if (folderOf(name) !== kept.folder) yield name;
  }
}

/** Start records stay for ever, because each one fences a writer that may only be paused. */
async function* oldRecords(session: Session, kept: Manifest): AsyncGenerator<string> {
  const startBytes = await startRecordBytes(session);
  for await (const { name, slot, bytes } of session.listNumbered(LOG)) {
    if (slot > kept.from) return;
    if (bytes !== startBytes) yield name;
  }
}

export async function deleteAll(
  session: Session,
  names: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  const remove = (name: string) => session.delete(name);
  for await (const _ of workAhead(names, remove, () => 1 / PARALLEL_DELETIONS));
}

export async function findMissingPart(
  session: Session,
  { folder, parts }: Manifest,
): Promise<string | undefined> {
  const missing = new Set(parts.map((_, part) => partName(folder, part)));
  for await (const { name } of session.list(`${SNAPSHOTS}${folder}/`)) missing.delete(name);
  return missing.values().next().value;
}

/** Returns an object that a load up to the record `last` would miss. */
export async function findMissingObject(
  session: Session,
  last: RecordHeader,
): Promise<string | undefined> {
  const newest = Math.max(last.snapshot, (await listManifests(session)).at(-1) ?? 0);
  let next = 1;
  if (newest !== 0) {
    const manifest = await readManifest(session, newest);
    if (manifest === undefined) return manifestName(newest);
    const part = await findMissingPart(session, manifest);
    if (part !== undefined) return part;
    next = manifest.from + 1;
  }
  for await (const { slot } of session.listNumbered(LOG, recordName(next - 1))) {
    if (slot !== next) break;
    next++;
  }
  return next <= last.slot ? recordName(next) : undefined;
}
