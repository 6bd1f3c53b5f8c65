/**
 * Chooses the properties that a new writer stores in its records, so that a start with a forgotten
 * option deletes no history, and does not lower the durability unnoticed.
 */
import type { Logger } from "../base/logger.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";
import { startRecordBytes } from "./append.ts";
import { unlessDamaged } from "./errors.ts";
import { decodeRecord, LOG, type Properties, type RecordHeader, recordName } from "./format.ts";
import { listManifests, readManifest } from "./head.ts";
import type { Session } from "./session.ts";

/** The properties in a writer's options. */
export interface NamedProperties {
  /** Undefined keeps the bucket's retention. */
  readonly retentionMs: number | undefined;
  /** Undefined in a backup. */
  readonly isSynchronous?: boolean | undefined;
}

export interface ChosenProperties {
  /** The properties that the bucket has last stored. */
  readonly before: Properties | undefined;
  readonly properties: Properties;
}

const DAY_MS = 86_400_000;
const DEFAULT_RETENTION_MS = SETTINGS.bucketRetentionDays.default * DAY_MS;
const MAX_RETENTION_MS = SETTINGS.bucketRetentionDays.max * DAY_MS;
/** Expired history is deleted hourly, so it can exceed the retention by up to this time. */
const COLLECTION_SLACK_MS = 2 * 3_600_000;
/** The search for stored properties costs one request per term, during which nobody serves. */
const MAX_SEARCHED_TERMS = 16;
const RETENTION_OPTION = "bucketRetentionDays (--bucket-retention-days)";

/** Returns the properties of the writer after `last`. It sends no request if `last` has any. */
export async function chooseProperties(
  session: Session,
  last: RecordHeader | undefined,
  { retentionMs, isSynchronous }: NamedProperties,
): Promise<ChosenProperties> {
  const before = await unlessDamaged(findProperties(session, last));
  if (retentionMs !== undefined) return { before, properties: { retentionMs, isSynchronous } };
  const kept = { retentionMs: DEFAULT_RETENTION_MS, ...before, isSynchronous };
  if (last === undefined || last.properties !== undefined) return { before, properties: kept };
  // Release 0.5.0 stores no properties, and may have run with any retention.
  const inferredMs =
    (await unlessDamaged(inferRetention(session, last, kept.retentionMs))) ?? MAX_RETENTION_MS;
  if (inferredMs === kept.retentionMs) return { before, properties: kept };
  return { before, properties: { ...kept, retentionMs: inferredMs, isInferred: true } };
}

/** Call it when the start record has been stored. */
export function logProperties(
  log: Logger,
  named: NamedProperties,
  { before, properties }: ChosenProperties,
): void {
  const retention = retentionText(properties);
  if (properties.isInferred) {
    log.warn(
      `An earlier release has used the bucket without storing its retention. To keep the existing history, the retention is ${retention}. Set ${RETENTION_OPTION} once to confirm or change it.`,
    );
  } else if (before === undefined) {
    if (named.retentionMs !== undefined) return;
    log.info(
      `The bucket had no stored retention, and now has the default of ${retention}. To change it, set ${RETENTION_OPTION}.`,
    );
  } else if (before.retentionMs !== properties.retentionMs) {
    const change = `The bucket's retention changes from ${retentionText(before)} to ${retention}`;
    if (properties.retentionMs > before.retentionMs) log.info(`${change}.`);
    else log.warn(`${change}, as set by ${RETENTION_OPTION}. Older history is deleted.`);
  }
  if (before?.isSynchronous && properties.isSynchronous === false) log.warn(WEAKER_SYNC);
  if (before?.isSynchronous === false && properties.isSynchronous) log.info(STRONGER_SYNC);
}

const STRONGER_SYNC =
  "The home was last written with bucketSync everysec, but this process uses always. Writes now wait for an upload, and a busy home sends more requests to the store. To keep the earlier behaviour, in which a crash can lose the last writes, set bucketSync (--bucket-sync) to everysec.";

export const WEAKER_SYNC =
  "The home was last written with bucketSync always, but this process uses everysec. While it is the writer, a crash can lose acknowledged writes. Unless that is intended, remove bucketSync (--bucket-sync).";

export const retentionText = ({ retentionMs }: Properties): string =>
  retentionMs === DAY_MS ? "1 day" : `${retentionMs / DAY_MS} days`;

/** Returns the properties of the latest term that has any, unless its end has been collected. */
async function findProperties(session: Session, last: RecordHeader | undefined) {
  let header = last;
  for (let terms = 0; terms < MAX_SEARCHED_TERMS; terms++) {
    if (header === undefined || header.properties !== undefined || header.term === 1) break;
    header = await readHeader(session, header.term - 1);
  }
  return header?.properties;
}

/** Returns `expectedMs`, or the age of the history if that retention would delete a part of it. */
async function inferRetention(session: Session, last: RecordHeader, expectedMs: number) {
  const slots = (await listManifests(session)).slice(0, 2);
  const [first, second] = await Promise.all(slots.map((slot) => readManifest(session, slot)));
  if (first === undefined) return expectedMs;
  // A home's history begins before its first snapshot, until those records are collected.
  const record = await oldestRecord(session, first.from);
  const [oldest, replacement] = record === undefined ? [first, second] : [record, first];
  const now = Math.max(session.bucket.clock.now(), last.time);
  if (now - (replacement?.time ?? now) <= expectedMs + COLLECTION_SLACK_MS) return expectedMs;
  return Math.min(MAX_RETENTION_MS, Math.ceil((now - oldest.time) / DAY_MS) * DAY_MS);
}

/** Returns the first record up to `lastSlot` that collection could delete. */
async function oldestRecord(session: Session, lastSlot: number) {
  const startBytes = await startRecordBytes(session);
  for await (const { slot, bytes } of session.listNumbered(LOG)) {
    if (slot > lastSlot) break;
    if (bytes !== startBytes) return readHeader(session, slot);
  }
  return undefined;
}

const readHeader = async (session: Session, slot: number) =>
  (await session.read(recordName(slot), decodeRecord))?.header;
