/**
 * The RPC protocol between objectClient() and a Durable Object. Workers RPC cannot carry an
 * AbortSignal, loses the class of an error, and before the compatibility date 2026-04-21 also loses
 * its `code`. This protocol carries all three.
 */
import { RingletError } from "../../base/errors.ts";
import type { CommandMethods } from "../../client/command-client.ts";
import { commandError } from "../../client/command-error.ts";
import type { Layout, ShardRecord } from "./shards/record.ts";

export type Method = keyof CommandMethods;

/** The index of the options among the arguments of each method. */
export const OPTIONS_AT: Readonly<Record<Method, number>> = {
  get: 1,
  set: 2,
  del: 1,
  execute: 1,
  transaction: 1,
};

export interface ObjectCall {
  /** "claim" makes the object the shard that `layout` describes. */
  readonly method: Method | "claim";
  readonly args: readonly unknown[];
  /** Undefined if the caller does not use shards. */
  readonly layout?: Layout | undefined;
  /**
   * A callback in the caller that resolves when the caller no longer waits for the result. It
   * rejects if the caller has exited.
   */
  readonly whenAbandoned?: (() => Promise<void>) | undefined;
}

export interface CallOutcome {
  readonly isThrown: boolean;
  readonly value: unknown;
  /** The properties of each RingletError in `value`. RPC preserves the identity of the keys. */
  readonly errors: ReadonlyMap<Error, ErrorFields>;
}

interface ErrorFields {
  readonly code: string;
  readonly message: string;
  readonly command?: string | undefined;
  /** The reply that caused a BAD_JSON error. */
  readonly text: string | undefined;
}

/** The object that receives a call. */
export interface Callee {
  /** Undefined if the object cannot be a shard. */
  readonly shard?: ShardRecord;
  run(method: Method, args: unknown[]): Promise<unknown>;
  isMember(): Promise<boolean>;
}

/** Runs a call in the object. A RingletError is returned in the outcome instead of thrown. */
export async function serveCall(callee: Callee, call: ObjectCall): Promise<CallOutcome> {
  const errors = new Map<Error, ErrorFields>();
  const listed = (error: Error) => {
    if (!(error instanceof RingletError)) return error;
    const { code, message, command, text } = error as RingletError & { text?: string };
    const placeholder = new Error(message);
    errors.set(placeholder, { code, message, command, text });
    return placeholder;
  };
  try {
    return { isThrown: false, value: mapErrors(await run(callee, call), listed), errors };
  } catch (error) {
    return { isThrown: true, value: mapErrors(error, listed), errors };
  }
}

async function run(callee: Callee, call: ObjectCall): Promise<unknown> {
  const { method, layout, whenAbandoned } = call;
  if (method === "claim") return callee.shard?.claim(layout!, callee);
  callee.shard?.check(layout);
  const args = [...call.args];
  if (whenAbandoned !== undefined) {
    const controller = new AbortController();
    const abort = () => controller.abort();
    whenAbandoned().then(abort, abort);
    const at = OPTIONS_AT[method];
    args[at] = { ...(args[at] as object), signal: controller.signal };
  }
  return callee.run(method, args);
}

/** Returns the result of a call in the caller, or throws its error. */
export function resultOf({ isThrown, value, errors }: CallOutcome): unknown {
  const restored = (placeholder: Error) => {
    const fields = errors.get(placeholder);
    if (fields === undefined) return placeholder;
    const error = new RingletError(fields.code, fields.message);
    if (fields.text !== undefined) Object.defineProperty(error, "text", { value: fields.text });
    return commandError(error, fields.command) as Error;
  };
  const result = errors.size === 0 ? value : mapErrors(value, restored);
  if (isThrown) throw result;
  return result;
}

/** Replaces the errors in a reply, at any depth. */
function mapErrors(value: unknown, replace: (error: Error) => Error): unknown {
  if (value instanceof Error) return replace(value);
  if (Array.isArray(value)) return value.map((item) => mapErrors(item, replace));
  if (!(value instanceof Map)) return value;
  return new Map([...value].map(([name, item]) => [name, mapErrors(item, replace)]));
}
