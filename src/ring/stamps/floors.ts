// The floors of this node's databases, as members tell each other: who was not reached by a flush
// hears of it from any other.

import { encodeFloor, type FloorFrame } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { applyFrame } from "../../store/replication/apply.ts";
import { readStamp } from "./stamp-text.ts";

/** The floor of a database; undefined: it has none. */
export function floorIn({ kernel }: EmbeddedStore, database: number): FloorFrame | undefined {
  const stamp = BigInt.asUintN(64, kernel.floorOf(database));
  return stamp === 0n ? undefined : { database, stamp, node: kernel.floorNodeOf(database) };
}

/** All floors that there are. */
export function floorsOf(store: EmbeddedStore): FloorFrame[] {
  const databases = Array.from({ length: DATABASES }, (_, database) => database);
  return databases.flatMap((database) => floorIn(store, database) ?? []);
}

/**
 * Raises floors to those of another member. What is too far ahead of the clock is left: it is told
 * again.
 */
export function raiseFloors(store: EmbeddedStore, floors: readonly FloorFrame[]): void {
  for (const floor of floors) applyFrame(store, encodeFloor(floor));
}

/** As JSON can carry them: database, stamp, node. */
export function floorsToJson(floors: readonly FloorFrame[]): unknown {
  return floors.map(({ database, stamp, node }) => [database, String(stamp), node]);
}

/** Reads floorsToJson(); undefined when it is none. */
export function floorsFromJson(json: unknown): FloorFrame[] | undefined {
  if (!Array.isArray(json) || json.length > DATABASES) return undefined;
  const floors = json.map(floorFromJson);
  return floors.some((floor) => floor === undefined) ? undefined : (floors as FloorFrame[]);
}

function floorFromJson(json: unknown): FloorFrame | undefined {
  if (!Array.isArray(json)) return undefined;
  const [database, text, node] = json;
  const stamp = readStamp(text);
  if (!isBelow(database, DATABASES) || stamp === undefined || !isBelow(node, NODES))
    return undefined;
  return { database, stamp, node };
}

function isBelow(value: unknown, bound: number): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < bound;
}

const NODES = 0x10000;
