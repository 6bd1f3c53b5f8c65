/** Why a command could not be sent, for who has called it. Nothing else is concerned by it. */
import { RingletError } from "../base/errors.ts";
import { CodecError } from "../codec/codec-error.ts";

/** Codes of the codec for what is longer than a node takes. */
const LONG: ReadonlySet<string> = new Set([
  "RESP_TOO_MANY_ARGUMENTS",
  "RESP_LONG_ARGUMENT",
  "RESP_LONG_COMMAND",
]);

/** TOO_LONG or BAD_ARGUMENT, of what writeRequest() has thrown. */
export function notSent(cause: unknown): RingletError {
  if (cause instanceof CodecError) {
    return new RingletError(LONG.has(cause.code) ? "TOO_LONG" : "BAD_ARGUMENT", cause.message);
  }
  const why = cause instanceof Error ? cause.message : "it cannot be read";
  return badArgument(`the command cannot be written: ${why}`, { cause });
}

/** Whether a command would fail over any connection. */
export const isUnsendable = ({ code }: RingletError): boolean =>
  code === "BAD_ARGUMENT" || code === "TOO_LONG";

export const badArgument = (what: string, options?: ErrorOptions): RingletError =>
  new RingletError("BAD_ARGUMENT", `${what}; nothing was sent`, options);
