// Counts the keys that a floor would delete, without applying the floor.

import type { Runtime } from "../base/runtime.ts";
import { sleep } from "../base/sleep.ts";
import { decodeFloor, decodeWrite, type FloorFrame } from "../link/frame.ts";
import type { EmbeddedStore } from "./embedded-store.ts";
import { stampOfRecord, stampTime } from "./records.ts";
import { nodeOf } from "./replication/stamp.ts";
import type { Entry } from "./table.ts";

export interface FlushQuery {
  /** FLOOR frames, at most one for each database. */
  readonly floors: readonly Uint8Array[];
  /** WRITE frames whose keys are counted. If there are none, all keys are counted. */
  readonly among: readonly Uint8Array[];
}

/** The steps of a scan between two turns of the event loop, which take a few milliseconds. */
const TURN_STEPS = 1024;

/** Throws RingletError BAD_FRAME. */
export async function countFlushed(
  store: EmbeddedStore,
  runtime: Pick<Runtime, "after">,
  { floors, among }: FlushQuery,
): Promise<number> {
  let count = 0;
  for (const floor of floors.map(decodeFloor)) {
    const database = store.databases[floor.database]!;
    const isDeleted = (entry: Entry) => entry !== 0 && isFlushed(store, entry, floor);
    for (const write of among.map(decodeWrite)) {
      if (write.database !== floor.database) continue;
      if (isDeleted(database.peek(store.place(write.key)))) count++;
    }
    if (among.length > 0 || database.size === 0) continue;
    for (let [cursor, steps] = [0, 1]; steps === 1 || cursor !== 0; steps++) {
      const { entries, next } = database.walk(cursor);
      count += entries.filter(isDeleted).length;
      cursor = next;
      if (steps % TURN_STEPS === 0) await sleep(runtime, 0);
    }
  }
  return count;
}

/** Returns true if a record is not newer than a floor. */
export function isFlushed(store: EmbeddedStore, entry: Entry, floor: FloorFrame): boolean {
  const time = stampTime(store, entry);
  if (time !== floor.stamp) return time < floor.stamp;
  return nodeOf(stampOfRecord(store, entry)) <= floor.node;
}
