/** Errors for commands that could not be sent. They affect only the call that caused them. */
import { RingletError } from "../base/errors.ts";
import { CodecError } from "../codec/codec-error.ts";

/** Codec error codes for requests that exceed the node's limits. */
const LONG: ReadonlySet<string> = new Set([
  "RESP_TOO_MANY_ARGUMENTS",
  "RESP_LONG_ARGUMENT",
  "RESP_LONG_COMMAND",
]);

/** Converts an exception from writeRequest() to TOO_LONG or BAD_ARGUMENT. */
export function notSent(cause: unknown): RingletError {
  if (cause instanceof CodecError) {
    return new RingletError(LONG.has(cause.code) ? "TOO_LONG" : "BAD_ARGUMENT", cause.message);
  }
  const why = cause instanceof Error ? cause.message : "an argument cannot be read";
  return badArgument(`the command cannot be encoded: ${why}`, { cause });
}

/** Returns true if the command would fail on any connection. */
export const isUnsendable = ({ code }: RingletError): boolean =>
  code === "BAD_ARGUMENT" || code === "TOO_LONG";

export const badArgument = (what: string, options?: ErrorOptions): RingletError =>
  new RingletError("BAD_ARGUMENT", `${what}; nothing was sent`, options);
