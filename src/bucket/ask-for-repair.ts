// Lets a reader ask the running writer to confirm the end of its log, or to upload its data again.
import { hasCode } from "../base/errors.ts";
import { putAsk } from "./append.ts";
import type { Bucket } from "./bucket.ts";
import { ASK, type Ask, decodeRecord, type RecordHeader, recordName } from "./format.ts";
import { findEnd, findHead, headerAt, lastSlotAfter, listManifests, openAsk } from "./head.ts";
import { type Session, withSession } from "./session.ts";

const POLL_MS = 250;
/** How long the writer has to show that it is alive, and then to complete a snapshot, in ms. */
const ANSWER_MS = 5000;
const REPAIR_MS = 60_000;

/** Like readHead(), but gives a running writer the time to repair the end of its log. */
export const readRepairedHead = (
  bucket: Bucket,
  signal: AbortSignal | undefined,
): Promise<RecordHeader | undefined> =>
  withSession(bucket, signal, (session) => withRepair(session, () => findHead(session)));

/** Runs `load`. If the bucket is damaged and its writer is alive, runs it again after the repair. */
export async function withRepair<T>(session: Session, load: () => Promise<T>): Promise<T> {
  const newestSnapshot = async () => (await listManifests(session)).at(-1) ?? 0;
  let snapshot: number | undefined;
  for (;;) {
    try {
      return await load();
    } catch (error) {
      if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
      if (snapshot !== undefined) break;
      snapshot = await newestSnapshot();
      if (!(await askForRepair(session))) throw error;
    }
  }
  session.bucket.log.warn("The bucket is damaged. This process waits for its writer to repair it.");
  await poll(session, REPAIR_MS, async () => (await newestSnapshot()) > snapshot);
  return load();
}

/** Resolves to true if the writer is alive. It writes nothing if the writer is known to have stopped. */
export async function askForRepair(session: Session): Promise<boolean> {
  const [{ slot }, sealed] = await Promise.all([findEnd(session), session.get(ASK)]);
  const ask = sealed && (await openAsk(session, sealed));
  const last = await session.read(recordName(slot), decodeRecord).catch(() => undefined);
  const proven = Math.max(slot, ask?.slot ?? 0);
  if (ask?.isFinal && ask.slot === proven) return false;
  if (last?.header.kind === "release" && slot === proven) return false;
  // A writer notices a missing ask by itself.
  const isAsked =
    sealed === undefined || (await tryAsk(session, { slot: proven, cannotLoad: true }));
  return isAsked && isAnswered(session, slot);
}

/**
 * Asks the writer for a record, and resolves to true if it has answered. Only the writer knows if its
 * last records have been deleted. Its answer then leaves a hole, which every reader notices.
 */
export async function askForRecord(session: Session): Promise<boolean> {
  const { slot, isCutShort } = await findEnd(session);
  const head = await headerAt(session, slot);
  if (head === undefined || isCutShort) return false;
  if (head.kind === "release" || head.role === "restore") return false;
  return (await tryAsk(session, { slot })) && isAnswered(session, slot);
}

/** Resolves to false if the ask cannot be written, as with read-only credentials. */
async function tryAsk(session: Session, ask: Omit<Ask, "id">): Promise<boolean> {
  try {
    await session.repeat(() => putAsk(session, ask));
    return true;
  } catch {
    session.throwIfCancelled();
    return false;
  }
}

const isAnswered = (session: Session, slot: number): Promise<boolean> =>
  poll(session, ANSWER_MS, async () => (await lastSlotAfter(session, slot)) !== 0);

async function poll(session: Session, ms: number, isDone: () => Promise<boolean>) {
  const { runtime } = session.bucket;
  for (const endsAt = runtime.monotonic() + ms; runtime.monotonic() < endsAt;) {
    await session.sleep(POLL_MS);
    if (await isDone()) return true;
  }
  return false;
}
