// Checks the expiries of the keys that reads name, without running the reads. A strict database
// needs an entry of the Raft log to advance its time, unless no such key is about to expire.

import {
  parseRequest,
  REQUEST_COMPLETE,
  requestArgc,
  requestPos,
  requestResume,
} from "../codec/resp-request";
import { hasExpiringFields } from "./collections/shape";
import { hostFind } from "./host";
import { sameBytes } from "./memory/bytes";
import { recordExpiry } from "./records/record";

const STAR: u8 = 42;
const LF: u8 = 10;

/** The address and the length of the argument that was read last. */
const argument: u32 = <u32>memory.data(8, 8);

/**
 * Checks the request at `start`, and the requests directly after it that have the same name. Their
 * keys are the first argument, or with `hasManyKeys` all arguments. Returns the address after these
 * requests, or 0 if a key may change until `time`, or if a request is not an array with a key.
 */
export function skipUnexpiring(
  database: u32,
  start: u32,
  end: u32,
  hasManyKeys: bool,
  time: f64,
): u32 {
  let name: u32 = 0;
  let nameLength: u32 = 0;
  let at = start;
  while (at < end) {
    // Parsing would rewrite an inline request.
    if (load<u8>(at) != STAR) return 0;
    requestResume(at, 0);
    if (parseRequest(end, 0, 0, false) != REQUEST_COMPLETE || requestArgc < 2) return 0;
    const next = requestPos;
    const keys = hasManyKeys ? requestArgc - 1 : 1;
    let header = at;
    while (load<u8>(header) != LF) header++;
    readArgument(header + 1, end);
    if (at == start) {
      name = load<u32>(argument);
      nameLength = load<u32>(argument, 4);
    } else if (
      load<u32>(argument, 4) != nameLength ||
      !sameBytes(load<u32>(argument), name, nameLength)
    )
      break;
    for (let left = keys; left > 0; left--) {
      readArgument(requestPos, end);
      if (mayExpire(hostFind(database, load<u32>(argument), load<u32>(argument, 4), 0), time))
        return 0;
    }
    at = next;
  }
  return at;
}

/** Reads one argument of a valid request, so that the number of keys needs no limit. */
function readArgument(at: u32, end: u32): void {
  requestResume(at, 1);
  parseRequest(end, argument, 1, false);
}

function mayExpire(record: u32, time: f64): bool {
  if (record == 0) return false;
  const expiry = recordExpiry(record);
  return (expiry != 0 && <f64>expiry <= time) || hasExpiringFields(record);
}
