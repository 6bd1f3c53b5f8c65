/**
 * The alarm of an object, which the application may also set: in a subclass, or in another class
 * that has the node in a field. An object has only one alarm, so a row records the time that Ringlet
 * has set. An alarm at any other time is never replaced or deleted.
 */
import type { AlarmHandler } from "./alarm-handler.ts";
import type { ObjectStorage } from "./platform.ts";
import { hasTable, run } from "./sql.ts";

/** The ID of the row for Ringlet's alarm. */
const OWN = 0;
/**
 * The ID of the row for an alarm of unknown origin. Releases up to 0.7.0 recorded their alarm only if
 * the class had its own alarm().
 */
const INHERITED = 1;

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

  /** Resolves to the time of Ringlet's alarm. */
  getAlarm(): Promise<number | null> {
    return this.#withAlarm(async (current, isOwn) => (isOwn ? current : null));
  }

  /** Sets the alarm, unless another alarm is set. While the application's alarm() runs, sets it later. */
  setAlarm(wanted: number): Promise<void> {
    const storage = this.#storage;
    return this.#withAlarm(async (current, isOwn) => {
      if (current !== null && !isOwn) return this.#yieldTo(current, wanted);
      if (this.#handler?.isRunning) {
        this.isTaken = true;
        this.#handler.afterRun = () => this.setAlarm(wanted);
        return;
      }
      this.isTaken = false;
      if (current === wanted) return;
      // The platform moves a time in the past to the present, so the time is read back.
      const [, time] = await Promise.all([storage.setAlarm(wanted), storage.getAlarm()]);
      this.#record(OWN, time ?? wanted);
    });
  }

  deleteAlarm(): Promise<void> {
    return this.#withAlarm(async (_, isOwn) => {
      if (this.#handler !== undefined) this.#handler.afterRun = undefined;
      if (!isOwn) return;
      await this.#storage.deleteAlarm();
      // The application may choose the same time later, such as the expiry of a key.
      this.#record(OWN, 0);
    });
  }

  /** Runs `erase`, after which only an alarm of the application is still set. */
  preserveDuring(erase: () => Promise<void>): Promise<void> {
    return this.#withAlarm(async (current, isOwn) => {
      if (this.#handler !== undefined) this.#handler.afterRun = undefined;
      await erase();
      this.#times = undefined;
      if (isOwn) await this.#storage.deleteAlarm();
      else if (current !== null) await this.#storage.setAlarm(current);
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
      const current = await this.#storage.getAlarm();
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
