// Converts startup errors of `ringlet serve` into one-line messages.

import { RingletError } from "../../base/errors.ts";
import { CannotServeError } from "../refusals.ts";
import type { ServeOptions } from "./serve-options.ts";

type Storage = Pick<ServeOptions, "settings" | "memoryFlags">;

/**
 * Wraps an expected startup error (a bad address, setting, cluster or file) in a CannotServeError.
 * Returns any other error unchanged. With `options`, an error about the default data directory
 * also names the alternatives.
 */
export function cannotServe(error: unknown, options?: Storage): unknown {
  if (options?.memoryFlags !== undefined && isAboutFolder(error, options.settings.dataFolder!)) {
    return new CannotServeError(
      `${error.message}. The server uses this directory by default: pass --data <path> to store the data elsewhere, or ${options.memoryFlags} to hold it only in memory`,
      { cause: error },
    );
  }
  const isExpected =
    error instanceof RingletError || (error instanceof Error && "syscall" in error);
  return isExpected ? new CannotServeError(error.message, { cause: error }) : error;
}

/** Matches the errors that another directory, or none, would avoid without hiding stored data. */
const UNUSABLE = /^(DATA_IN_USE|DATA_FOREIGN|DATA_MEMBERS|DISK_FAILED)$/;

function isAboutFolder(error: unknown, folder: string): error is Error {
  if (error instanceof RingletError) return UNUSABLE.test(error.code);
  // The supervisor of --members words its refusals itself.
  const isRefusal = error instanceof CannotServeError && error.cause === undefined;
  return isRefusal && error.message.startsWith(`${folder} `);
}
