/**
 * Protects a writer from deleted and changed objects. The guard stops all writes while the log may
 * belong to another process, and replaces damaged objects with a snapshot of the table.
 */
import { hasCode, messageOf } from "../base/errors.ts";
import { appendRecord, createAsk } from "./append.ts";
import { findDamage, findRival, hasOwnStart } from "./audit.ts";
import type { Bucket } from "./bucket.ts";
import type { RecordHeader } from "./format.ts";
import {
  type ChangedAsk,
  type Instant,
  instantOf,
  isWithinLease,
  type Lease,
  RENEWAL_MS,
} from "./lease.ts";
import { Session } from "./session.ts";

/**
 * Why the bucket cannot restore the writer's data. "damaged" lasts until the repair. "replaced" means
 * that another process has begun another log, and "gone" that the bucket itself does not exist.
 */
export type Loss = "damaged" | "replaced" | "gone";

export interface GuardedWriter {
  readonly start: RecordHeader;
  readonly lease: Lease;
  /** Returns the last stored record, with the slot of the newest stored manifest. */
  last(): RecordHeader;
  hasGap(): boolean;
  requestSnapshot(): void;
  /** Ends the term, because another process is the writer. */
  fence(): void;
  wake(): void;
}

/** The interval at which a replaced log is checked again, in ms. */
const REPLACED_MS = 5000;
/** A process that has not run for this long has missed a read of the ask, in ms. */
const PAUSE_MS = 1.5 * RENEWAL_MS;
/** The intervals between checks, in ms. A listing costs as much as an upload. */
const BUSY_CHECK_MS = 60_000;
const IDLE_CHECK_MS = 600_000;
/** A busy writer spends at most this share of its time on checks, because listings can be slow. */
const CHECK_SHARE = 0.1;

export class LogGuard {
  readonly #session: Session;
  readonly #writer: GuardedWriter;
  readonly #waiting = new Set<() => void>();
  #steppedAt: number | undefined;
  #isConfirming = false;
  #confirmed: Instant | undefined;
  /** The check that has not begun yet, which further requests share. */
  #queued: { readMs: number } | undefined;
  #checks = Promise.resolve(true);
  #unfinishedChecks = 0;
  /** The last slot when the latest check began, when it ended, and how long it took. */
  #checked: { readonly slot: number; readonly at: number; readonly ms: number } | undefined;
  loss: Loss | undefined;

  constructor(bucket: Bucket, writer: GuardedWriter) {
    this.#session = new Session(bucket, "temporary errors");
    this.#writer = writer;
  }

  /** A free slot proves nothing after a deletion, so a write needs recent evidence. */
  get mayWrite(): boolean {
    if (this.#isConfirming || this.loss === "replaced") return false;
    if (this.#writer.lease.isValid) return true;
    const { runtime } = this.#session.bucket;
    return this.#confirmed !== undefined && isWithinLease(runtime, this.#confirmed);
  }

  get isChecking(): boolean {
    return this.#unfinishedChecks > 0;
  }

  readonly untilWritable = (): Promise<void> => this.#until(() => this.mayWrite);

  /** The writer calls this at each step. */
  step(): void {
    const isStuck = !this.mayWrite && this.#writer.lease.needsAnswer;
    const now = this.#session.bucket.runtime.monotonic();
    const wasPaused = now - (this.#steppedAt ?? now) > PAUSE_MS;
    this.#steppedAt = now;
    if ((isStuck || wasPaused) && this.loss !== "replaced") void this.#confirm(false);
    if (this.#isCheckDue(now)) void this.check(0);
    for (const resume of this.#waiting) resume();
    this.#waiting.clear();
  }

  /** Call this when the ask has changed. The new one may belong to another log. */
  noteAsk(ask: ChangedAsk): void {
    if (this.loss === "replaced") return;
    void this.#confirm(ask === "missing");
    if (typeof ask === "string") return;
    if (ask.cannotLoad) void this.check(Number.POSITIVE_INFINITY);
    else if (ask.slot < this.#writer.last().slot) void this.check(0);
  }

  /**
   * Checks the objects of the latest state, and repairs them. Resolves to true once they are intact,
   * or to false if the check has failed. For `readMs`, see findDamage().
   */
  check(readMs: number): Promise<boolean> {
    if (this.#queued === undefined) {
      const queued = { readMs };
      this.#queued = queued;
      this.#unfinishedChecks++;
      this.#checks = this.#checks.then(async () => {
        this.#queued = undefined;
        const { runtime } = this.#session.bucket;
        const { slot } = this.#writer.last();
        const began = runtime.monotonic();
        const isIntact = await this.#attempt(() => this.#checkAndRepair(queued.readMs));
        const at = runtime.monotonic();
        this.#checked = { slot, at, ms: at - began };
        this.#unfinishedChecks--;
        this.#writer.wake();
        return isIntact;
      });
    } else this.#queued.readMs = Math.max(this.#queued.readMs, readMs);
    return this.#checks;
  }

  close(): void {
    this.#session.cancel();
  }

  #isCheckDue(now: number): boolean {
    this.#checked ??= { slot: this.#writer.start.slot, at: now, ms: 0 };
    const { slot, at, ms } = this.#checked;
    if (now - at < Math.max(BUSY_CHECK_MS, Math.min(IDLE_CHECK_MS, ms / CHECK_SHARE))) return false;
    if (this.isChecking || this.#writer.hasGap() || !this.#writer.lease.isValid) return false;
    return this.#writer.last().slot > slot || now - at >= IDLE_CHECK_MS;
  }

  /** Holds all writes until the log is known to be this writer's. */
  async #confirm(isAskMissing: boolean): Promise<void> {
    if (this.#isConfirming) return;
    const session = this.#session;
    const { start, lease, wake } = this.#writer;
    const confirm = async () => {
      const hasStart = !isAskMissing && (await hasOwnStart(session, start));
      if (!hasStart || !lease.isValid) await this.#untilUnrivalled();
      this.#confirmed = instantOf(session.bucket.runtime);
      if (hasStart) return;
      await this.#reclaim();
      void this.check(0);
    };
    this.#isConfirming = true;
    await this.#attempt(confirm, true);
    this.#isConfirming = false;
    wake();
  }

  async #checkAndRepair(readMs: number): Promise<void> {
    const session = this.#session;
    const { log } = session.bucket;
    const writer = this.#writer;
    for (;;) {
      await this.#until(() => !writer.hasGap() && this.loss !== "replaced");
      const last = writer.last();
      const hasNewSnapshot = () => writer.last().snapshot !== last.snapshot;
      const [damage, hasStart] = await Promise.all([
        findDamage(session, last, readMs),
        hasOwnStart(session, writer.start),
      ]);
      if (damage !== undefined || !hasStart) await this.#untilUnrivalled();
      if (damage === undefined) break;
      if (hasNewSnapshot()) continue;
      if (this.loss === "damaged") await session.sleep(RENEWAL_MS);
      else log.error(DAMAGED, { reason: damage });
      this.loss = "damaged";
      await this.untilWritable();
      await this.#reclaim();
      writer.requestSnapshot();
      await this.#until(hasNewSnapshot);
    }
    if (this.loss === "damaged") log.info(REPAIRED);
    if (this.loss !== "replaced") this.loss = undefined;
  }

  /**
   * Creates the ask and the start record if they are missing. The ask comes first, because it keeps
   * other processes from taking the prefix for an empty one.
   */
  async #reclaim(): Promise<void> {
    await createAsk(this.#session, this.#writer.last().slot);
    await appendRecord(this.#session, { header: this.#writer.start, changes: [] });
  }

  /** A home whose log has been replaced has the only copy, so it waits instead of discarding it. */
  async #untilUnrivalled(): Promise<void> {
    const session = this.#session;
    const { start, last, fence, wake } = this.#writer;
    for (;;) {
      const rival = await findRival(session, start, last());
      if (rival === undefined) break;
      if (rival === "successor" || start.role !== "home") fence();
      else if (this.loss !== "replaced") {
        this.loss = "replaced";
        session.bucket.log.error(`The node ${REPLACED}.`);
      }
      wake();
      await session.sleep(REPLACED_MS);
    }
    if (this.loss !== "replaced") return;
    this.loss = "damaged";
    void this.check(0);
  }

  /** Resolves to true if `task` has succeeded. It is repeated if it is required, or after a loss. */
  async #attempt(task: () => Promise<void>, isRequired = false): Promise<boolean> {
    const session = this.#session;
    while (!session.isCancelled) {
      try {
        await task();
        return true;
      } catch (error) {
        if (session.isCancelled) break;
        if (!isRequired && hasCode(error, "BUCKET_MISSING")) this.loss ??= "gone";
        if (!isRequired && this.loss === undefined) {
          session.bucket.log.warn(UNCHECKED, { reason: messageOf(error) });
          break;
        }
        session.bucket.warnOfRetries(error);
        await session.sleep(RENEWAL_MS).catch(() => {});
      }
    }
    return false;
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await this.#session.wait(() => new Promise<void>((resume) => this.#waiting.add(resume)));
    }
  }
}

/** A clause that continues "The node …". */
export const REPLACED =
  "sends no replies, because its objects were deleted and another process has written to its bucket since. Only its memory has its data. To store that data again, stop the other process and empty the prefix. To discard it, stop this node";
const DAMAGED =
  "An object has been deleted from the bucket or changed, so the node uploads its data again. Keep it running, and remove any lifecycle rule that expires objects.";
const REPAIRED =
  "The bucket has the current data again. Some earlier times may no longer be restorable.";
const UNCHECKED = "The node could not check that the bucket still has its data.";
