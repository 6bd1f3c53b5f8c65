// Compares a bucket with what its writer has stored. Nothing here writes.
import { hasCode } from "../base/errors.ts";
import { findMissingObject } from "./collect.ts";
import { damageOf } from "./errors.ts";
import { decodeRecord, type RecordHeader, recordName } from "./format.ts";
import { lastSlotAfter } from "./head.ts";
import { LogReader } from "./log-reader.ts";
import { Session } from "./session.ts";

/** Another writer. A successor has continued this writer's log, and a stranger has replaced it. */
export type Rival = "successor" | "stranger";

/** "sealed" stands for another key or a later format, which damage can also imitate. */
type Found = RecordHeader | "missing" | "changed" | "sealed";

const isSealed = (error: unknown) => hasCode(error, "BUCKET_KEY") || hasCode(error, "BUCKET_NEWER");

async function readHeader(session: Session, slot: number): Promise<Found> {
  try {
    return (await session.read(recordName(slot), decodeRecord))?.header ?? "missing";
  } catch (error) {
    if (isSealed(error)) return "sealed";
    if (hasCode(error, "BUCKET_DAMAGED")) return "changed";
    throw error;
  }
}

const isSame = (found: Found, own: RecordHeader) =>
  typeof found !== "string" && found.id === own.id;

/** Returns true if the record belongs neither to the term of `start` nor to the log before it. */
function isForeign(found: Found, start: RecordHeader): boolean {
  if (typeof found === "string") return false;
  if (found.slot === start.slot) return found.id !== start.id;
  const isOtherData = found.dataset !== start.dataset;
  if (found.slot > start.slot) return isOtherData || found.term !== start.slot;
  // A backup can continue the output of a restore under its own dataset.
  return found.time > start.time || (isOtherData && found.role !== "restore");
}

/** Returns true if the prefix has not been emptied since `start`. It reads two small objects. */
export async function hasOwnStart(session: Session, start: RecordHeader): Promise<boolean> {
  const [first, own] = await Promise.all([readHeader(session, 1), readHeader(session, start.slot)]);
  return isSame(own, start) && !isForeign(first, start);
}

/** Looks for another writer at both ends of the log, and at both ends of the term. */
export async function findRival(
  session: Session,
  start: RecordHeader,
  last: RecordHeader,
): Promise<Rival | undefined> {
  const [first, ownStart, ownLast, later] = await Promise.all([
    readHeader(session, 1),
    readHeader(session, start.slot),
    readHeader(session, last.slot),
    lastSlotAfter(session, last.slot - 1),
  ]);
  if (isForeign(first, start)) return "stranger";
  // A term without further records has no data that the log before it lacks.
  if (isForeign(ownStart, start)) return last.id === start.id ? "successor" : "stranger";
  const endSlot = later || (await lastSlotAfter(session, 0));
  const end = endSlot === last.slot || endSlot === 0 ? ownLast : await readHeader(session, endSlot);
  const isSameData = typeof end !== "string" && end.dataset === start.dataset;
  if (endSlot > last.slot && isSameData && isForeign(end, start)) return "successor";
  if (isForeign(ownLast, start) || isForeign(end, start)) return "stranger";
  return first === "sealed" && !isSame(ownStart, start) && !isSame(ownLast, last)
    ? "stranger"
    : undefined;
}

/**
 * Returns a sentence about an object that keeps the state at `last` from being loaded. Listings find
 * the missing objects. To find changed ones, this reads the data for up to `readMs`.
 */
export async function findDamage(
  session: Session,
  last: RecordHeader,
  readMs: number,
): Promise<string | undefined> {
  try {
    const [missing] = await Promise.all([
      findMissingObject(session, last),
      readMs > 0 && readLatest(session, readMs),
    ]);
    // A listing can omit an object that is just new.
    if (missing === undefined || (await session.get(missing)) !== undefined) return undefined;
    return `The object ${missing} in ${session.url} is missing`;
  } catch (error) {
    if (!hasCode(error, "BUCKET_DAMAGED") && !isSealed(error)) throw error;
    return damageOf(error);
  }
}

async function readLatest(session: Session, readMs: number): Promise<void> {
  const { bucket } = session;
  const reading = new Session(bucket, "temporary errors");
  const timer = Number.isFinite(readMs)
    ? bucket.runtime.after(readMs, () => reading.cancel())
    : undefined;
  try {
    await session.wait(() => new LogReader(reading, { reset() {}, take() {} }).catchUp());
  } catch (error) {
    if (!reading.isCancelled) throw error;
  } finally {
    timer?.cancel();
    reading.cancel();
  }
}
