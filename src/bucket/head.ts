// Finds the end of the log and the manifests without loading any data.
import { hasCode } from "../base/errors.ts";
import type { Bucket } from "./bucket.ts";
import { damaged, foreign } from "./errors.ts";
import {
  ASK,
  type Ask,
  decodeFields,
  decodeRecord,
  LOG,
  MANIFESTS,
  type Manifest,
  manifestName,
  type RecordHeader,
  recordName,
  slotOf,
} from "./format.ts";
import { PROBE_PREFIX } from "./probe.ts";
import { type Session, withSession } from "./session.ts";

/**
 * Returns the header of the last record, or undefined if the bucket is empty. It names the role, the
 * dataset and the writer, who has stopped if `kind` is "release". This takes five requests.
 *
 * Rejects with RingletError BUCKET_FOREIGN, BUCKET_DAMAGED, BUCKET_NEWER, or an error of the store
 * or the sealer.
 */
export const readHead = (bucket: Bucket, signal?: AbortSignal): Promise<RecordHeader | undefined> =>
  withSession(bucket, signal, findHead);

export async function findHead(
  session: Session,
  proofs?: Proofs,
): Promise<RecordHeader | undefined> {
  for (let missing = 0; ;) {
    const { slot, isCutShort } = await findEnd(session, proofs);
    if (isCutShort) throw damaged(session.url, recordName(slot + 1), "is missing");
    if (slot === 0) return undefined;
    const record = await session.read(recordName(slot), decodeRecord);
    if (record !== undefined) return record.header;
    // The record may have been collected while this process was paused.
    if (slot === missing) throw damaged(session.url, recordName(slot), "is missing");
    missing = slot;
  }
}

export interface LogEnd {
  /** The last slot, or 0. */
  readonly slot: number;
  /** True if other objects prove that a later record has existed. */
  readonly isCutShort: boolean;
}

type Proofs = Awaited<ReturnType<typeof readProofs>>;

/** Reads the objects that name a slot. They must be read before the log, which may be growing. */
async function readProofs(session: Session) {
  const [ask, manifests] = await Promise.all([session.get(ASK), listManifests(session)]);
  const asked = ask === undefined ? 0 : ((await openAsk(session, ask))?.slot ?? 1);
  return { asked, manifests, proven: Math.max(asked, manifests.at(-1) ?? 0) };
}

export async function findEnd(session: Session, proofs?: Proofs): Promise<LogEnd> {
  const { asked, manifests, proven } = proofs ?? (await readProofs(session));
  const slot = proven === 0 ? 0 : await lastSlotAfter(session, proven - 1);
  if (slot !== 0) return { slot, isCutShort: false };
  const earlier = await lastSlotAfter(session, 0);
  if (earlier !== 0) return { slot: earlier, isCutShort: earlier < proven };

  let hasRemains = manifests.length > 0 || asked > 1;
  for await (const { name } of session.list("")) {
    if (name.startsWith(PROBE_PREFIX) || IGNORED.test(name)) continue;
    if (name !== ASK && slotOf(name) === undefined) throw foreign(session.url, name);
    hasRemains = true;
    break;
  }
  if (!hasRemains) return { slot: 0, isCutShort: false };
  // A first writer may have begun in the meantime.
  const begun = await lastSlotAfter(session, 0);
  return { slot: begun, isCutShort: begun === 0 };
}

/** Hidden files, and the markers with which consoles and file managers represent folders. */
const IGNORED = /^$|\/$|(^|\/)\.[^/]*$/;

/** Returns the last slot of the log if it is greater than `slot`, and otherwise 0. */
export async function lastSlotAfter(session: Session, slot: number): Promise<number> {
  const last = await confirmEnd(session, Math.max(slot, await lastListedAfter(session, slot)));
  return last > slot ? last : 0;
}

/** Like lastSlotAfter(), by a listing alone. Only a listing can see past collected slots. */
export async function lastListedAfter(session: Session, slot: number): Promise<number> {
  let last = 0;
  for await (const record of session.listNumbered(LOG, recordName(slot))) {
    last = Math.max(last, record.slot);
  }
  return last > slot ? last : 0;
}

/**
 * Returns a slot from `slot` on whose successor was missing when it was read. The steps double, so
 * that the search overtakes a busy writer.
 */
export async function confirmEnd(session: Session, slot: number): Promise<number> {
  const exists = async (each: number) => (await session.get(recordName(each))) !== undefined;
  let last = slot;
  let step = 1;
  for (; await exists(last + step); step *= 2) last += step;
  for (step /= 2; step >= 1; step /= 2) if (await exists(last + step)) last += step;
  return last;
}

/**
 * Like findHead(), for a caller that lists the log afterwards. It needs no listing of the log if the
 * ask names the last record, as it does after a clean stop.
 */
export async function findLikelyHead(session: Session): Promise<RecordHeader | undefined> {
  const proofs = await readProofs(session);
  const { proven } = proofs;
  const [header, next] = await Promise.all([
    headerAt(session, proven),
    session.get(recordName(proven + 1)),
  ]);
  return header?.kind === "release" && next === undefined ? header : findHead(session, proofs);
}

/** Returns undefined if the record is missing or has been changed. */
export async function headerAt(session: Session, slot: number): Promise<RecordHeader | undefined> {
  if (slot === 0) return undefined;
  try {
    return (await session.read(recordName(slot), decodeRecord))?.header;
  } catch (error) {
    if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
    return undefined;
  }
}

/** Returns undefined for an unreadable ask. It holds no data, and the next ask replaces it. */
export const openAsk = (session: Session, sealed: Uint8Array): Promise<Ask | undefined> =>
  session.open(ASK, sealed, decodeFields<Ask>).catch(() => undefined);

/** Returns the slots of the manifests in ascending order. */
export async function listManifests(session: Session): Promise<number[]> {
  const slots: number[] = [];
  for await (const { slot } of session.listNumbered(MANIFESTS)) slots.push(slot);
  return slots.sort((one, other) => one - other);
}

export const readManifest = (session: Session, slot: number): Promise<Manifest | undefined> =>
  session.read(manifestName(slot), decodeFields<Manifest>);

/** Returns the newest snapshot that was whole at `time`, by a binary search. */
export async function newestManifestAt(
  session: Session,
  slots: readonly number[],
  time: number,
): Promise<Manifest | undefined> {
  const remaining = [...slots];
  let found: Manifest | undefined;
  for (let low = 0, high = slots.length; low < high;) {
    const middle = (low + high) >>> 1;
    const manifest = await readManifest(session, remaining[middle]!).catch((error) => {
      if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
      return undefined;
    });
    if (manifest === undefined) {
      // The snapshot is damaged, or has just been collected or thinned, so its time is unknown.
      remaining.splice(middle, 1);
      high--;
    } else if (manifest.time > time) high = middle;
    else {
      found = manifest;
      low = middle + 1;
    }
  }
  return found;
}
