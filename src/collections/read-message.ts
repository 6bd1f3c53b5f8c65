/** Parses the commands and answers of state machines, which are untrusted input. */
import { RingletError } from "../base/errors.ts";
import { FieldReader } from "../base/fields.ts";

/**
 * Parses `bytes` with `read`. Returns undefined if the message is unknown, truncated or has
 * trailing bytes.
 */
export function readMessage<R>(
  bytes: Uint8Array,
  read: (fields: FieldReader) => R | undefined,
): R | undefined {
  const fields = new FieldReader(bytes);
  try {
    const message = read(fields);
    if (message !== undefined) fields.end();
    return message;
  } catch (error) {
    if (error instanceof RingletError) return undefined;
    throw error;
  }
}
