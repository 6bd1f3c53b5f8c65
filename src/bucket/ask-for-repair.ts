// Lets a process that cannot load a home ask the running writer to upload its data again.
import { hasCode } from "../base/errors.ts";
import { putAsk } from "./append.ts";
import type { Bucket } from "./bucket.ts";
import { ASK, decodeRecord, type RecordHeader, recordName } from "./format.ts";
import { findEnd, findHead, lastSlotAfter, listManifests, openAsk } from "./head.ts";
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
      if (!(await askWriter(session))) throw error;
    }
  }
  session.bucket.log.warn("The bucket is damaged. This process waits for its writer to repair it.");
  await poll(session, REPAIR_MS, async () => (await newestSnapshot()) > snapshot);
  return load();
}

/** Resolves to true if the writer is alive. It writes nothing if the writer is known to have stopped. */
async function askWriter(session: Session): Promise<boolean> {
  const [{ slot }, sealed] = await Promise.all([findEnd(session), session.get(ASK)]);
  const ask = sealed && (await openAsk(session, sealed));
  const last = await session.read(recordName(slot), decodeRecord).catch(() => undefined);
  const proven = Math.max(slot, ask?.slot ?? 0);
  if (ask?.isFinal && ask.slot === proven) return false;
  if (last?.header.kind === "release" && slot === proven) return false;
  // A writer notices a missing ask by itself.
  if (sealed !== undefined) {
    await session.repeat(() => putAsk(session, { slot: proven, cannotLoad: true }));
  }
  return poll(session, ANSWER_MS, async () => (await lastSlotAfter(session, slot)) !== 0);
}

async function poll(session: Session, ms: number, isDone: () => Promise<boolean>) {
  const { runtime } = session.bucket;
  for (const endsAt = runtime.monotonic() + ms; runtime.monotonic() < endsAt; ) {
    await session.sleep(POLL_MS);
    if (await isDone()) return true;
  }
  return false;
}
