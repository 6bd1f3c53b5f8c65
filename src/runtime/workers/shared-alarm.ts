/**
 * The alarm of an object, which the application may also set: in a subclass, or in another class
 * that has the node in a field. An object has only one alarm, so a row records the time that Ringlet
 * has set. An alarm at any other time is never deleted. It is replaced only in a region whose handler
 * Ringlet has wrapped: there the earlier alarm is set first, and a row records the application's.
 */
import type { AlarmHandler, Alarms } from "./alarm-handler.ts";
import type { ObjectStorage } from "./platform.ts";
import { hasTable, run } from "./sql.ts";

/** The ID of the row for Ringlet's alarm. */
const OWN = 0;
/**
 * The ID of the row for an alarm of unknown origin. Releases up to 0.7.0 recorded their alarm only if
 * the class had its own alarm().
 */
const INHERITED = 1;
/** The ID of the row for an alarm of the application that waits for Ringlet's earlier alarm. */
const DEFERRED = 2;

export class SharedAlarm {
  /** True if another alarm has prevented the last setAlarm(). */
  isTaken = false;
  /** Called when Ringlet needs an alarm before that of the application. */
  onDelayed: (() => void) | undefined;
  readonly #storage: ObjectStorage;
  readonly #mayInherit: () => boolean;
  readonly #handler: AlarmHandler | undefined;
  /** The recorded times by row ID. Undefined until they are needed. */
  #times: Map<number, number> | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /** `mayInherit` returns true if an earlier release may have set an alarm without a record. */
  constructor(storage: ObjectStorage, mayInherit: () => boolean, handler?: AlarmHandler) {
    this.#handler = handler;
    this.#storage = storage;
    this.#mayInherit = mayInherit;
  }

  get #platform(): Alarms {
    return this.#handler?.platform ?? this.#storage;
  }

  /** The time of the application's alarm while Ringlet's is set instead, and otherwise null. */
  get #deferred(): number | null {
    return this.#recorded.get(DEFERRED) || null;
  }

  /** Resolves to the time of the application's alarm, or else to that of Ringlet's. */
  getAnyAlarm(): Promise<number | null> {
    return this.#withAlarm(async (current, isOwn) => (isOwn ? this.#deferred : null) ?? current);
  }

  /** Sets or deletes the application's alarm. Resolves to the time of Ringlet's, which that replaces. */
  changeForApplication(time: number | null): Promise<number | null> {
    return this.#withAlarm(async (current, isOwn) => {
      await (time === null ? this.#platform.deleteAlarm() : this.#platform.setAlarm(time));
      this.#forgetDeferred();
      if (isOwn) this.#record(OWN, 0);
      return isOwn ? current : null;
    });
  }

  /** Resolves to false if the running alarm is Ringlet's, and the application's is set for later. */
  beginRun(now: number): Promise<boolean> {
    return this.#withAlarm(async () => {
      if ((this.#deferred ?? 0) > now) return false;
      this.#forgetDeferred();
      return true;
    });
  }

  /** Sets the application's alarm again, unless Ringlet needs another one before it. */
  endRun(): Promise<void> {
    return this.#withAlarm(async (current) => {
      if (current === null) await this.#restoreDeferred();
    });
  }

  /** Resolves to true if it has set an alarm of the application. */
  async #restoreDeferred(): Promise<boolean> {
    const deferred = this.#deferred;
    if (deferred === null) return false;
    await this.#platform.setAlarm(deferred);
    this.#forgetDeferred();
    return true;
  }

  #forgetDeferred(): void {
    if (this.#deferred !== null) this.#record(DEFERRED, 0);
  }

  /** Resolves to the time of Ringlet's alarm. */
  getAlarm(): Promise<number | null> {
    return this.#withAlarm(async (current, isOwn) => (isOwn ? current : null));
  }

  /** Sets the alarm, unless another alarm is set. While the application's alarm() runs, sets it later. */
  setAlarm(wanted: number): Promise<void> {
    return this.#withAlarm(async (current, isOwn) => {
      const storage = this.#platform;
      const other = isOwn ? null : current;
      const mayDefer = this.#handler?.platform !== undefined;
      if (other !== null && !(mayDefer && other > wanted)) return this.#yieldTo(other, wanted);
      if (this.#handler?.isRunning) {
        this.isTaken = true;
        this.#handler.afterRun = () => this.setAlarm(wanted);
        return;
      }
      this.isTaken = false;
      if (current === wanted) return;
      if (other !== null) this.#record(DEFERRED, other);
      else if ((this.#deferred ?? Infinity) <= wanted) return void (await this.#restoreDeferred());
      // The platform moves a time in the past to the present, so the time is read back.
      const [, time] = await Promise.all([storage.setAlarm(wanted), storage.getAlarm()]);
      this.#record(OWN, time ?? wanted);
    });
  }

  deleteAlarm(): Promise<void> {
    return this.#withAlarm(async (_, isOwn) => {
      if (this.#handler !== undefined) this.#handler.afterRun = undefined;
      if (!isOwn) return;
      if (!(await this.#restoreDeferred())) await this.#platform.deleteAlarm();
      // The application may choose the same time later, such as the expiry of a key.
      this.#record(OWN, 0);
    });
  }

  /** Runs `erase`, after which only an alarm of the application is still set. */
  preserveDuring(erase: () => Promise<void>): Promise<void> {
    return this.#withAlarm(async (current, isOwn) => {
      if (this.#handler !== undefined) this.#handler.afterRun = undefined;
      const other = isOwn || current === null ? this.#deferred : current;
      await erase();
      this.#times = undefined;
      if (other !== null) await this.#platform.setAlarm(other);
      else if (isOwn) await this.#platform.deleteAlarm();
    });
  }

  /** An inherited alarm is most likely Ringlet's, so it serves for any later time, without a warning. */
  #yieldTo(current: number, wanted: number): void {
    if (this.#recorded.size === 0) this.#record(INHERITED, this.#mayInherit() ? current : 0);
    const isInherited = this.#recorded.get(INHERITED) === current;
    this.isTaken = !isInherited || current > wanted;
    if (!isInherited && current > wanted) this.onDelayed?.();
  }

  /** Runs `task` with the time of the current alarm, after all earlier tasks have finished. */
  #withAlarm<T>(task: (current: number | null, isOwn: boolean) => Promise<T>): Promise<T> {
    const done = this.#queue.then(async () => {
      const current = await this.#platform.getAlarm();
      return task(current, current !== null && this.#recorded.get(OWN) === current);
    });
    this.#queue = done.catch(() => {});
    return done;
  }

  get #recorded(): Map<number, number> {
    if (this.#times !== undefined) return this.#times;
    const storage = this.#storage;
    const rows = hasTable(storage, "ringlet_alarm")
      ? run(storage, "SELECT id, time FROM ringlet_alarm")
      : [];
    this.#times = new Map(rows.map(({ id, time }) => [id as number, time as number]));
    return this.#times;
  }

  #record(id: number, time: number): void {
    run(this.#storage, "CREATE TABLE IF NOT EXISTS ringlet_alarm (id INTEGER PRIMARY KEY, time)");
    run(this.#storage, "INSERT OR REPLACE INTO ringlet_alarm VALUES (?, ?)", id, time);
    this.#recorded.set(id, time);
  }
}
