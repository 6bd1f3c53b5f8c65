// Deletes old snapshots whose state can be rebuilt from a slightly older snapshot and the log.
import { deleteAll, findMissingPart } from "./collect.ts";
import { unlessDamaged } from "./errors.ts";
import { decodeRecord, LOG, type Manifest, manifestName, partName, recordName } from "./format.ts";
import { readManifest } from "./head.ts";
import type { Session } from "./session.ts";

/** All snapshots of this many intervals stay, because most restores ask for a recent time. */
const RECENT_INTERVALS = 2;

/**
 * Keeps the first snapshot of each interval. The intervals are counted from the Unix epoch, so that
 * a former writer that is still running chooses the same snapshots.
 */
export class Thinning {
  /** The old snapshots that the previous run has kept, by slot. They need no further requests. */
  #kept = new Map<number, Manifest>();

  /** Takes the slots of all manifests in ascending order, and returns those that remain. */
  async run(session: Session, slots: readonly number[]): Promise<readonly number[]> {
    // The oldest and the newest snapshot always stay.
    if (slots.length <= 2) return slots;
    const { clock, sizes } = session.bucket;
    const recentFrom = clock.now() - RECENT_INTERVALS * sizes.thinningMs;
    const intervalOf = ({ time }: Manifest) => Math.floor(time / sizes.thinningMs);
    const kept = new Map<number, Manifest>();
    const deleted = new Set<number>();
    let base: Manifest | undefined;
    /** The log is known to be complete from `base` up to this slot. */
    let checked = 0;
    for (const slot of slots.slice(0, -1)) {
      const manifest = this.#kept.get(slot) ?? (await unlessDamaged(readManifest(session, slot)));
      if (manifest === undefined) {
        base = undefined;
        continue;
      }
      if (manifest.time >= recentFrom) break;
      const isRedundant =
        base !== undefined &&
        !this.#kept.has(slot) &&
        !manifest.isRepair &&
        intervalOf(base) === intervalOf(manifest) &&
        (await leadsTo(session, base, checked, slot));
      if (isRedundant) {
        await deleteSnapshot(session, manifest);
        deleted.add(slot);
        checked = slot;
      } else {
        kept.set(slot, manifest);
        base = manifest;
        checked = manifest.from;
      }
    }
    this.#kept = kept;
    return slots.filter((slot) => !deleted.has(slot));
  }
}

/**
 * Returns an earlier snapshot that can replace `manifest` if that lacks a part, or else `manifest`.
 * A late request can bring back the manifest of a snapshot that has been thinned.
 */
export async function replaceIncomplete(
  session: Session,
  slots: readonly number[],
  manifest: Manifest,
): Promise<Manifest> {
  for (const slot of slots.filter((each) => each <= manifest.until).reverse()) {
    const base = await unlessDamaged(readManifest(session, slot));
    if (base === undefined || (await findMissingPart(session, base)) !== undefined) continue;
    return (await leadsTo(session, base, base.from, manifest.until)) ? base : manifest;
  }
  return manifest;
}

/**
 * Returns true if a load from `base` can reach the record `until`. A snapshot that follows a gap or
 * a deleted object is the only source of its times.
 */
async function leadsTo(
  session: Session,
  base: Manifest,
  checked: number,
  until: number,
): Promise<boolean> {
  const record = await unlessDamaged(session.read(recordName(until), decodeRecord));
  if (record === undefined || record.header.gap > base.until) return false;
  if ((await unlessDamaged(readManifest(session, base.until))) === undefined) return false;
  if ((await findMissingPart(session, base)) !== undefined) return false;
  let next = checked + 1;
  for await (const { slot } of session.listNumbered(LOG, recordName(checked))) {
    if (slot !== next++) break;
    if (slot === until) return true;
  }
  return false;
}

/** The manifest goes first, so that no reader chooses a snapshot that is no longer complete. */
async function deleteSnapshot(session: Session, { until, folder, parts }: Manifest): Promise<void> {
  await session.delete(manifestName(until));
  const names = parts.map((_, part) => partName(folder, part));
  await deleteAll(session, names);
}
