/**
 * The alarm of an object whose application may also set alarms. An object has only one alarm, so a
 * row records the time that Ringlet has set. An alarm at any other time belongs to the application,
 * and is never replaced or deleted.
 */
import type { ObjectStorage } from "./platform.ts";
import { hasTable, run } from "./sql.ts";

export class SharedAlarm {
  /** The time of the application's alarm if it prevented the last setAlarm(), and otherwise 0. */
  takenUntil = 0;
  /** Called when Ringlet needs an alarm before that of the application. */
  onDelayed: (() => void) | undefined;
  readonly #storage: ObjectStorage;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** Resolves to the time of Ringlet's alarm. */
  getAlarm(): Promise<number | null> {
    return this.#withAlarm(async (current, isOwn) => (isOwn ? current : null));
  }

  /** Sets the alarm, unless the application has set it. */
  setAlarm(wanted: number): Promise<void> {
    const storage = this.#storage;
    return this.#withAlarm(async (current, isOwn) => {
      this.takenUntil = isOwn ? 0 : (current ?? 0);
      if (this.takenUntil > wanted) this.onDelayed?.();
      if (this.takenUntil !== 0 || current === wanted) return;
      // The platform moves a time in the past to the present, so the time is read back.
      const [, time] = await Promise.all([storage.setAlarm(wanted), storage.getAlarm()]);
      run(storage, "CREATE TABLE IF NOT EXISTS ringlet_alarm (id INTEGER PRIMARY KEY, time)");
      run(storage, "INSERT OR REPLACE INTO ringlet_alarm VALUES (0, ?)", time ?? wanted);
    });
  }

  deleteAlarm(): Promise<void> {
    return this.#withAlarm(async (_, isOwn) => {
      if (isOwn) await this.#storage.deleteAlarm();
    });
  }

  /** Runs `erase`, after which only an alarm of the application is still set. */
  preserveDuring(erase: () => Promise<void>): Promise<void> {
    return this.#withAlarm(async (current, isOwn) => {
      await erase();
      if (isOwn) await this.#storage.deleteAlarm();
      else if (current !== null) await this.#storage.setAlarm(current);
    });
  }

  /** Runs `task` with the time of the current alarm, after all earlier tasks have finished. */
  #withAlarm<T>(task: (current: number | null, isOwn: boolean) => Promise<T>): Promise<T> {
    const done = this.#queue.then(async () => {
      const current = await this.#storage.getAlarm();
      return task(current, current !== null && this.#isRecorded(current));
    });
    this.#queue = done.catch(() => {});
    return done;
  }

  #isRecorded(time: number): boolean {
    if (!hasTable(this.#storage, "ringlet_alarm")) return false;
    return run(this.#storage, "SELECT 1 FROM ringlet_alarm WHERE time = ?", time).length !== 0;
  }
}
