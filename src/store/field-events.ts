/** Reports the hashes whose fields have expired (assembly/kernel/table/field-events.ts). */

import { FIELD_EVENT_AT } from "../base/layouts/table.ts";
import type { Table } from "./table.ts";

export interface FieldEvent {
  readonly database: number;
  readonly key: Uint8Array;
  /** True if the last field has expired, so that the key no longer exists. */
  readonly isDeleted: boolean;
}

export class FieldEvents {
  readonly #table: Pick<Table, "types" | "memory" | "foreign">;
  #listener: ((event: FieldEvent) => void) | undefined;

  constructor(table: Pick<Table, "types" | "memory" | "foreign">) {
    this.#table = table;
  }

  /** Replaces the listener. Without a listener, the kernel queues no events. */
  listen(listener: ((event: FieldEvent) => void) | undefined): void {
    this.deliver();
    this.#listener = listener;
    this.#table.types.fieldEventsEnable(listener === undefined ? 0 : 1);
  }

  /** Passes all queued events to the listener. */
  deliver(): void {
    const listener = this.#listener;
    if (listener === undefined) return;
    const { types, memory } = this.#table;
    const length = types?.fieldEventsLength() ?? 0;
    if (length === 0) return;
    const start = types.fieldEventsTake() >>> 0;
    const events = memory.bytes.slice(start, start + length);
    const view = new DataView(events.buffer);
    for (let at = 0; at < length;) {
      const end = at + FIELD_EVENT_AT.key + view.getUint32(at, true);
      const key = events.subarray(at + FIELD_EVENT_AT.key, end);
      const isDeleted = events[at + FIELD_EVENT_AT.isDeleted] === 1;
      if (!this.#table.foreign?.has(key)) {
        listener({ database: events[at + FIELD_EVENT_AT.database]!, key, isDeleted });
      }
      at = end;
    }
  }
}
