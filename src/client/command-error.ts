/**
 * Gives the error of a call the name of its command, and the stack of its caller. Nothing is recorded
 * in advance, so that successful calls pay nothing.
 */
import { RingletError } from "../base/errors.ts";

/** A name ends before anything that could be an argument, as in execute(["AUTH secret"]). */
const NAME = /^[\w.-]{1,40}/;

const nameOf = (given: unknown): string | undefined =>
  typeof given === "string" ? NAME.exec(given)?.[0].toUpperCase() : undefined;

/**
 * Returns a copy of a plain RingletError with `command` and the current stack. The original stays
 * unchanged, because a lost connection gives the same error to all its calls.
 */
export function commandError(error: unknown, given: unknown): unknown {
  if (!(error instanceof RingletError) || error.constructor !== RingletError) return error;
  const { stack: _, ...properties } = Object.getOwnPropertyDescriptors(error);
  const copy = Object.defineProperties(new RingletError(error.code, error.message), properties);
  const command = error.command ?? nameOf(given);
  return command === undefined ? copy : Object.assign(copy, { command });
}

/**
 * Returns a promise that rejects with commandError(). Resolve the promise of the call with it at
 * once. The runtime then finds the functions that await the call, and adds them to the stack.
 */
export function commandRejection(error: unknown, given: unknown): Promise<never> {
  const name = nameOf(given) ?? "command";
  // The function has the name of the command, so that logs that print only the stack show it too.
  const named = {
    async [name](): Promise<never> {
      // It takes two microtasks until the promise of the call follows this one.
      await undefined;
      await undefined;
      throw commandError(error, given);
    },
  };
  return named[name]!();
}
