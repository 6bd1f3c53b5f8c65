// Shortcuts for HSCAN, SSCAN and ZSCAN without a pattern, if one call returns the whole collection.

import { HASH, SET, SORTED_SET } from "../collections/kinds";
import { RING } from "../features";
import { INITIAL_LOG, logVersion } from "../log-version";
import { parsedInteger } from "../number";
import { outNext, replyArray, replyText, resp3, setProtocol } from "../reply";
import { flags, record, size } from "../types/collection";
import { SPREAD } from "../types/encoding";
import { peekKey, THERE } from "./collection";
import { DONE, HOST, readInteger, wordAt } from "./command";
import { NAMES, replyWhole, SCORES, VALUES } from "./elements";
import { finishRead } from "./shortcut";

const WORD_COUNT: u64 = 0x746e756f63;
const DEFAULT_COUNT: i64 = 10;
/** The host scans larger collections in steps. */
const MAX_ELEMENTS: u32 = 1000;

export function commandHscan(argv: u32, argc: u32, hash: u32): i32 {
  return scanWhole(argv, argc, hash, HASH, NAMES | VALUES);
}
export function commandSscan(argv: u32, argc: u32, hash: u32): i32 {
  return scanWhole(argv, argc, hash, SET, NAMES);
}
export function commandZscan(argv: u32, argc: u32, hash: u32): i32 {
  return scanWhole(argv, argc, hash, SORTED_SET, NAMES | SCORES);
}

function scanWhole(argv: u32, argc: u32, hash: u32, kind: u32, what: u32): i32 {
  if (logVersion == INITIAL_LOG || !readInteger(argv, 2) || !startsScan(parsedInteger)) return HOST;
  if (argc != 3 && (argc != 5 || wordAt(argv, 3) != WORD_COUNT || !readInteger(argv, 4))) return HOST;
  const count = argc == 3 ? DEFAULT_COUNT : parsedInteger;
  if (count < 1 || peekKey(argv, 1, hash, kind) != THERE || size() > MAX_ELEMENTS) return HOST;
  // As in Redis, a collection with a compact encoding is returned whole, whatever COUNT is. Sorted
  // sets without that encoding go to the host, because ZSCAN formats their scores differently.
  if (flags() == SPREAD && (kind == SORTED_SET || <i64>size() > count)) return HOST;
  const start = outNext;
  replyText("*2\r\n$1\r\n0\r\n");
  replyArray(kind == SET ? size() : size() << 1);
  // Scores are bulk strings in both protocols.
  const wasResp3 = resp3;
  setProtocol(false);
  const outcome = replyWhole(start, size(), what);
  setProtocol(wasResp3);
  return outcome == DONE ? finishRead(record, kind == SORTED_SET) : outcome;
}

/** Outside a ring, every cursor without a name starts a scan. See src/store/walker.ts. */
function startsScan(cursor: i64): bool {
  return RING ? cursor == 0 : cursor >> 32 == 0;
}
