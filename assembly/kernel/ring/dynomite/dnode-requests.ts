// Serves requests from Dynomite nodes, and from Ringlet nodes that use dnode. This fast path runs
// GET and blind SET (a SET that does not depend on the current value) from REQ frames in the usual
// form. It stamps writes on arrival and responds immediately. The host takes over at the first
// other frame.

import { arenaMaintain } from "../../table/compaction";
import { batchHash, batchLookUp, batchNote, batchSlot } from "../../batch";
import { DONE, setDatabase } from "../../commands/command";
import { GET, run, SET } from "../../generated/commands";
import { identify } from "../../names";
import { OUTPUT_BYTES } from "../../commands/get";
import { isBlindSet } from "../../commands/set";
import {
  BATCH_ARGC,
  BATCH_ARGV,
  BATCH_COMMAND,
  BATCH_COMMANDS,
  BATCH_END,
  BATCH_ENTRY_BYTES,
  CTX_BATCH,
  CTX_CONSUMED,
  CTX_INDEX,
  CTX_OUT_LENGTH,
  CTX_OUTPUT,
} from "../../context";
import { MIN_ROOM, outEnd, outNext, setOutput, setProtocol } from "../../reply";
import { keyHash } from "../../records/key-hash";
import { tableHint, tableHome } from "../../table/table";
import { parseRequest, REQUEST_COMPLETE, requestArgc, requestPos, requestResume } from "../../../codec/resp-request";
import { isFenced } from "../limits";
import {
  FIELDS_OF_ANSWER,
  FIELDS_OF_REQUEST,
  lengthDigits,
  MAGIC_BYTES,
  readIdEnd,
  readLength,
  readPayload,
  readDnode,
  DNODE_HEADER_BYTES,
  writeFields,
  writeLength,
} from "./dnode-frames";

const STAR: u32 = 42;
/** Number of arguments for which the argument index must have space. */
const MOST_ARGUMENTS: u32 = 16;

/**
 * Runs the requests in the `length` bytes at `input`. The bytes must be in the context's input
 * buffer, followed by DNODE_SLACK more bytes. Stops at the first request that is incomplete, is not
 * a simple request in the usual form, or whose response does not fit in the output buffer. Returns
 * the number of requests run, and sets CTX_CONSUMED to the end of the last.
 */
export function dnodeRequests(context: u32, input: u32, length: u32): u32 {
  const output = load<u32>(context, CTX_OUTPUT);
  setOutput(output, output + OUTPUT_BYTES);
  setProtocol(false);
  setDatabase(0, false);
  store<u32>(context, input, CTX_CONSUMED);
  let count: u32 = 0;
  if (!isFenced()) {
    const end = input + length;
    while (true) {
      const parsed = parseBatch(context, load<u32>(context, CTX_CONSUMED), end);
      const done = runBatch(context, parsed);
      count += done;
      if (done != BATCH_COMMANDS) break;
    }
  }
  store<u32>(context, outNext - output, CTX_OUT_LENGTH);
  return count;
}

/**
 * Parses up to 32 requests that the kernel can run, and prefetches the table entries that they will
 * look up. Returns the number of requests parsed.
 */
function parseBatch(context: u32, at: u32, end: u32): u32 {
  let argv = load<u32>(context, CTX_INDEX);
  let entry = context + CTX_BATCH;
  let count: u32 = 0;
  while (count < BATCH_COMMANDS && at < end) {
    if (!readDnode(at, FIELDS_OF_REQUEST) || readPayload > end || end - readPayload < readLength) break;
    const payload = readPayload;
    const behind = payload + readLength;
    if (readLength == 0 || <u32>load<u8>(payload) != STAR) break;
    requestResume(payload, 0);
    if (parseRequest(behind, argv, MOST_ARGUMENTS, false) != REQUEST_COMPLETE || requestPos != behind) break;
    const argc = requestArgc;
    if (argc == 0) break;
    const command = identify(load<u32>(argv), load<u32>(argv, 4), argc);
    if (command != GET && (command != SET || (argc != 3 && !isBlindSet(argv, argc)))) break;
    store<u32>(entry, argv, BATCH_ARGV);
    store<u32>(entry, argc, BATCH_ARGC);
    store<u32>(entry, command, BATCH_COMMAND);
    store<u32>(entry, behind, BATCH_END);
    const hash = keyHash(load<u32>(argv, 8), load<u32>(argv, 12));
    batchNote(context, count, hash, tableHome(0, hash));
    entry += BATCH_ENTRY_BYTES;
    argv += argc << 3;
    count++;
    at = behind;
  }
  batchLookUp(context, count);
  return count;
}

/**
 * Runs the first `count` requests of the batch, stopping early if necessary. Returns the number of
 * requests run.
 */
function runBatch(context: u32, count: u32): u32 {
  let entry = context + CTX_BATCH;
  for (let i: u32 = 0; i < count; i++) {
    if (outEnd - outNext < MIN_ROOM + DNODE_HEADER_BYTES) return i;
    tableHint(batchSlot(context, i));
    if (!answer(load<u32>(context, CTX_CONSUMED), entry, batchHash(context, i))) return i;
    store<u32>(context, load<u32>(entry, BATCH_END), CTX_CONSUMED);
    arenaMaintain();
    entry += BATCH_ENTRY_BYTES;
  }
  return count;
}

/**
 * Runs the request in the frame at `request` and writes the response. Returns false, without
 * changing anything, if the host must run the request.
 */
// @ts-ignore: decorator
@inline
function answer(request: u32, entry: u32, hash: u32): bool {
  const frame = outNext;
  readDnode(request, FIELDS_OF_REQUEST);
  const id = request + MAGIC_BYTES;
  // The response echoes the request's same_dc flag.
  const fields = FIELDS_OF_ANSWER - 0x0100000000000000 + (<u64>(load<u8>(readIdEnd, 7) & 1) << 56);
  const lengthAt = writeFields(frame, id, readIdEnd - id, fields);
  // Leave space for a one-digit length. Most replies are shorter than ten bytes and need no move.
  const reply = lengthAt + 3;
  setOutput(reply, outEnd);
  if (run(load<u32>(entry, BATCH_COMMAND), load<u32>(entry, BATCH_ARGV), load<u32>(entry, BATCH_ARGC), hash) != DONE) {
    setOutput(frame, outEnd);
    return false;
  }
  const length = outNext - reply;
  const digits = lengthDigits(length);
  const payload = lengthAt + digits + 2;
  if (payload != reply) memory.copy(payload, reply, length);
  writeLength(lengthAt, length);
  setOutput(payload + length, outEnd);
  return true;
}
