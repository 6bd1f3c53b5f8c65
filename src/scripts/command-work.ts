/**
 * Estimates the work of a command that a script calls, for runtimes in which no clock can measure
 * it.
 */
import { keyIndexes } from "../ring/commands/command-keys.ts";
import type { Arguments } from "../store/arguments.ts";
import type { CommandFacts } from "../store/commands/command.ts";
import type { Database } from "../store/database.ts";
import type { ScriptCommand } from "./script-host.ts";

/** The base cost of a command that the host handles, in units of about a nanosecond. */
export const COMMAND_WORK = 1000;
const WORK_PER_KEY = 50;
const BYTES_PER_WORK = 4;
const MAX_WORK = 2 ** 30;

/** Returns true if the run time of a command may depend on the size of its keys. */
export function mayBeSlow({ flags, name }: CommandFacts): boolean {
  // Redis does not flag SET as fast, because it frees the old value.
  return !flags.includes("fast") && name !== "set";
}

/**
 * Estimates the work of a command. A slow command is assumed to read all of its keys, or the whole
 * database if it has no keys.
 */
export function workOf(command: ScriptCommand, args: Arguments, database: Database): number {
  const { keyspace, facts } = command;
  if (keyspace === undefined || !mayBeSlow(facts)) return COMMAND_WORK;
  const words = Array.from({ length: args.length }, (_, index) => args.view(index));
  const keys = keyIndexes(keyspace, words).filter((index) => index < args.length);
  let work = COMMAND_WORK + (keys.length === 0 ? database.size * WORK_PER_KEY : 0);
  for (const index of keys) {
    const entry = database.peek({ pointer: args.pointer(index), length: args.size(index) });
    if (entry === 0) continue;
    work += (database.recordBytes(entry) + database.objectBytes(entry)) / BYTES_PER_WORK;
  }
  return Math.min(work, MAX_WORK);
}
