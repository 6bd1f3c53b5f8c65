// Libraries of functions in Redis's own format: the code of each behind a byte, with the foot that
// payloads have.

import { openPayload, sealPayload } from "./payload.ts";
import { broken } from "./rdb-error.ts";
import { RdbInput } from "./rdb-input.ts";
import { RdbOutput } from "./rdb-output.ts";

const LIBRARY = 245;
/** The RDB version of Redis 7.0, which introduced functions. */
export const FUNCTIONS_VERSION = 10;

export function dumpFunctions(codes: Iterable<Uint8Array>): Uint8Array {
  const output = new RdbOutput();
  for (const code of codes) output.u8(LIBRARY).string(code);
  return sealPayload(output, FUNCTIONS_VERSION);
}

/** Undefined: it is no payload. Throws RdbError RDB_BROKEN for one with something else in it. */
export function readFunctions(payload: Uint8Array): Uint8Array[] | undefined {
  const open = openPayload(payload);
  if (open === undefined) return undefined;
  const input = RdbInput.of(open.body);
  const codes: Uint8Array[] = [];
  while (input.left > 0) {
    if (input.u8() !== LIBRARY) throw broken("given type is not a function");
    codes.push(input.string());
  }
  return codes;
}
