// The range of database numbers, and the part of it that has been used.

import { DATABASE_NUMBER } from "../../generated/table";
import { RING } from "../features";

/** The number of databases for which the kernel has space. The host decides how many clients get. */
export const DATABASES: u32 = RING ? DATABASE_NUMBER.count : DATABASE_NUMBER.most;
/** The databases whose numbers fit into the flags of a record or frame. */
const LOW_DATABASES: u32 = DATABASE_NUMBER.count;

let used: u32 = LOW_DATABASES;

export function databasesInit(): void {
  used = LOW_DATABASES;
}

/** Returns true for a database from 16 on, and false for lower ones and for hidden indexes. */
// @ts-ignore: decorator
@inline
export function isHighDatabase(database: u32): bool {
  return !RING && database - LOW_DATABASES < DATABASES - LOW_DATABASES;
}

/**
 * Returns the number of the first database from which none has ever had a key or a frame, but at
 * least 16. Loops end there, so that the other databases cost nothing.
 */
// @ts-ignore: decorator
@inline
export function usedDatabases(): u32 {
  return RING ? LOW_DATABASES : used;
}

export function noteDatabaseUsed(database: u32): void {
  if (isHighDatabase(database) && database >= used) used = database + 1;
}
