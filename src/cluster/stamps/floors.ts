// Reads, applies and serializes the floors (flush timestamps) of this node's databases. Members
// exchange their floors, so a member that missed a flush learns of it from any other member.

import { encodeFloor, type FloorFrame } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { applyFrame } from "../../store/replication/apply.ts";
import { readStamp } from "./stamp-text.ts";

/** Returns the floor of a database, or undefined if it has none. */
export function floorIn({ kernel }: EmbeddedStore, database: number): FloorFrame | undefined {
  const stamp = BigInt.asUintN(64, kernel.floorOf(database));
  return stamp === 0n ? undefined : { database, stamp, node: kernel.floorNodeOf(database) };
}

/** Returns the floors of all databases that have one. */
export function floorsOf(store: EmbeddedStore): FloorFrame[] {
  const databases = Array.from({ length: DATABASES }, (_, database) => database);
  return databases.flatMap((database) => floorIn(store, database) ?? []);
}

/**
 * Raises this node's floors to those of another member. A floor that is too far ahead of the local
 * clock is ignored for now, and will be received again later.
 */
export function raiseFloors(store: EmbeddedStore, floors: readonly FloorFrame[]): void {
  for (const floor of floors) applyFrame(store, encodeFloor(floor));
}

/** Converts floors to JSON arrays of the form [database, stamp, node]. */
export function floorsToJson(floors: readonly FloorFrame[]): unknown {
  return floors.map(({ database, stamp, node }) => [database, String(stamp), node]);
}

/** Parses the output of floorsToJson(). Returns undefined if the input is invalid. */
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
