// Implements feed(), which the host calls once for each chunk from a socket. It parses and hashes
// up to 32 commands and prefetches their slots and records, so that the cache misses overlap, and
// then runs the commands in order. It stops at a command that the kernel does not answer. The host
// then appends its reply to the output and calls resume().

import { STATUS } from "../generated/calls";
import { arenaMaintain } from "./table/compaction";
import { batchHash, batchLookUp, batchNote, batchSlot } from "./batch";
import { batchForget, batchKnow } from "./batch-elements";
import { countCall, countLarge } from "./calls";
import { RING } from "./features";
import {
  connectionDatabase,
  connectionFlags,
  connectionLeft,
  connectionProgress,
  connectionRead,
  CONNECTION_HOST,
  CONNECTION_NO_TOUCH,
  CONNECTION_RESP3,
  CONNECTION_RESTRICTED,
  CONNECTION_TRACKED,
  CONNECTION_UNAUTHENTICATED,
  CONNECTION_UNHEARD,
  connectionIsOfRing,
} from "./connection";
import {
  BATCH_ARGC,
  BATCH_ARGV,
  BATCH_COMMAND,
  BATCH_COMMANDS,
  BATCH_END,
  BATCH_ENTRY_BYTES,
  bigIndexReserve,
  CTX_ARGC,
  CTX_ARGV,
  CTX_BATCH,
  CTX_BATCH_COUNT,
  CTX_BATCH_NEXT,
  CTX_COMMAND,
  CTX_CONNECTION,
  CTX_CONSUMED,
  CTX_END,
  CTX_ERROR,
  CTX_INDEX,
  CTX_LARGE,
  CTX_LARGE_LENGTH,
  CTX_MARKS,
  CTX_MARKS_LEFT,
  CTX_OUT_LENGTH,
  CTX_OUTPUT,
  CTX_PARSE_STATUS,
  CTX_PARSED,
  CTX_RAN_COMMANDS,
  CTX_STATUS,
  CTX_TAKEN,
  CTX_WANTED,
  indexEntries,
  INLINE_ARGUMENTS,
  noteRan,
  releaseBigIndex,
} from "./context";
import {
  parseRequest,
  REQUEST_COMPLETE,
  REQUEST_INCOMPLETE,
  REQUEST_INDEX_FULL,
  REQUEST_BAD_COUNT,
  REQUEST_BAD_LENGTH,
  REQUEST_LONG_COUNT,
  REQUEST_LONG_INLINE,
  REQUEST_LONG_LENGTH,
  REQUEST_NO_CRLF,
  REQUEST_NO_DOLLAR,
  REQUEST_QUOTES,
  REQUEST_UNAUTHENTICATED_COUNT,
  REQUEST_UNAUTHENTICATED_LENGTH,
  requestArgc,
  requestByte,
  requestLeft,
  requestPos,
  requestResume,
  requestWanted,
} from "../codec/resp-request";
import { DONE, FULL, HOST, LARGE, largeLength, largePointer, setDatabase, wordAt } from "./commands/command";
import { OUTPUT_BYTES } from "./commands/get";
import { hashed, run } from "./generated/commands";
import { sameBytesOfEach } from "./memory/bytes";
import { identify } from "./names";
import { clientBegin, clientEnd, FORWARD, leaveToHost, PEERS } from "./ring/coordinate/client";
import { coordinate } from "./ring/coordinate/coordinate";
import { startsRun, startsRunOfHost, startsTrackedRun } from "./ring/coordinate/forward";
import { ringOn } from "./ring/coordinate/route";
import { MIN_ROOM, outEnd, outNext, replyErrorByte, replyErrorWith, setOutput, setProtocol } from "./reply";
import { keyHash } from "./records/key-hash";
import { rulesAllow } from "./rules";
import { readyCount } from "./table/awaited";
import { tableHint, tableHome } from "./table/table";

/** All complete commands have run. A partial command remains if CTX_WANTED is not 0. */
export const STATUS_DONE: i32 = STATUS.done;
/**
 * The host must run the command in CTX_ARGC and CTX_ARGV, append its reply to the output, and
 * resume.
 */
export const STATUS_HOST: i32 = STATUS.host;
/** The host must send the output and resume. */
export const STATUS_OUTPUT_FULL: i32 = STATUS.outputFull;
/**
 * The host must send the output, then the value in CTX_LARGE as a bulk string, and resume.
 * CTX_CONSUMED is still before the command, so a host that cannot send that much now may stop and
 * feed the command again later.
 */
export const STATUS_LARGE: i32 = STATUS.large;
/** The output ends with a protocol error, and the connection must close. */
export const STATUS_PROTOCOL_ERROR: i32 = STATUS.protocolError;
/** There is not enough memory for a command's arguments, and the connection must close. */
export const STATUS_NO_MEMORY: i32 = STATUS.noMemory;
/** A link's outbox is full. The host must seal, send and flush all outboxes, and resume. */
export const STATUS_OUTBOX_FULL: i32 = STATUS.outboxFull;
/**
 * The last command wrote keys on which clients are blocked. The host must serve those clients and
 * resume.
 */
export const STATUS_READY: i32 = STATUS.ready;
/**
 * The command at CTX_CONSUMED must run at its executor. The host calls gatherRun() or stops here.
 * It must not call resume().
 */
export const STATUS_FORWARD: i32 = STATUS.forward;

/**
 * A partial command that is shorter than this is parsed again from its start when the rest arrives.
 */
const REREAD_BYTES: u32 = 16 * 1024;

/**
 * Runs the commands in the `length` bytes at `input`, which must be within the context's input.
 * Returns a STATUS_.
 */
export function feed(context: u32, connection: u32, input: u32, length: u32): i32 {
  store<u32>(context, connection, CTX_CONNECTION);
  store<u32>(context, input, CTX_CONSUMED);
  store<u32>(context, input, CTX_PARSED);
  store<u32>(context, input + length, CTX_END);
  store<u32>(context, 0, CTX_OUT_LENGTH);
  store<u32>(context, 0, CTX_BATCH_COUNT);
  store<u32>(context, 0, CTX_BATCH_NEXT);
  store<u32>(context, 0, CTX_WANTED);
  store<u32>(context, 0, CTX_RAN_COMMANDS);
  store<u32>(context, REQUEST_COMPLETE, CTX_PARSE_STATUS);
  connectionProgress(connection, 0, 0);
  return resume(context);
}

/**
 * Continues parsing a long partial command without running it. The `length` bytes at `input` follow
 * those already parsed (word 2 of the connection). Returns true if the command may be complete, so
 * that it should be passed to feed(). Otherwise CTX_WANTED is the minimum number of further bytes
 * that it needs.
 */
export function scan(context: u32, connection: u32, input: u32, length: u32): bool {
  const unauthenticated = (connectionFlags(connection) & CONNECTION_UNAUTHENTICATED) != 0;
  requestResume(input, connectionLeft(connection));
  if (parseRequest(input + length, 0, 0, unauthenticated) == REQUEST_INCOMPLETE) {
    connectionProgress(connection, connectionRead(connection) + (requestPos - input), requestLeft);
    store<u32>(context, requestWanted, CTX_WANTED);
    return false;
  }
  connectionProgress(connection, 0, 0);
  return true;
}

/** Continues after feed() or resume() has returned a status that asks the host to resume. */
export function resume(context: u32): i32 {
  const output = load<u32>(context, CTX_OUTPUT);
  setOutput(output + load<u32>(context, CTX_OUT_LENGTH), output + OUTPUT_BYTES);
  const connection = load<u32>(context, CTX_CONNECTION);
  const flags = connectionFlags(connection);
  setProtocol((flags & CONNECTION_RESP3) != 0);
  setDatabase(connectionDatabase(connection), (flags & CONNECTION_NO_TOUCH) != 0);
  const ofRing = RING && ringOn && connectionIsOfRing(connection);
  if (RING) {
    if (ofRing) clientBegin(connection, output);
  }
  let status = runAll(context, connection, flags, ofRing);
  if (RING) {
    if (ofRing && !clientEnd()) status = STATUS_NO_MEMORY;
  }
  return finish(context, status);
}

/** Parses and runs batches until the input ends or a command stops the loop. Returns a STATUS_. */
function runAll(context: u32, connection: u32, flags: u32, ofRing: bool): i32 {
  while (true) {
    const status = runBatch(context, flags, ofRing);
    if (status != STATUS_DONE) return status;
    const parsed = load<i32>(context, CTX_PARSE_STATUS);
    if (parsed == REQUEST_INCOMPLETE) return STATUS_DONE;
    if (parsed == REQUEST_INDEX_FULL) return STATUS_NO_MEMORY;
    if (parsed != REQUEST_COMPLETE) {
      if (outEnd - outNext < MIN_ROOM) return STATUS_OUTPUT_FULL;
      replyProtocolError(load<u32>(context, CTX_ERROR), parsed);
      return STATUS_PROTOCOL_ERROR;
    }
    if (load<u32>(context, CTX_PARSED) == load<u32>(context, CTX_END)) return STATUS_DONE;
    parseBatch(context, connection, (flags & CONNECTION_UNAUTHENTICATED) != 0);
  }
}

// @ts-ignore: decorator
@inline
function finish(context: u32, status: i32): i32 {
  store<u32>(context, outNext - load<u32>(context, CTX_OUTPUT), CTX_OUT_LENGTH);
  store<i32>(context, status, CTX_STATUS);
  if (!RING) batchForget();
  return status;
}

/** Parses up to 32 commands, and prefetches their keys. */
function parseBatch(context: u32, connection: u32, unauthenticated: bool): void {
  releaseBigIndex(context);
  const database = connectionDatabase(connection);
  const end = load<u32>(context, CTX_END);
  const index = load<u32>(context, CTX_INDEX);
  let at = load<u32>(context, CTX_PARSED);
  let argv = index;
  let room = indexEntries();
  let count: u32 = 0;
  let entry = context + CTX_BATCH;
  let status = REQUEST_COMPLETE;
  let key: u32 = 0;
  let keyLength: u32 = 0;
  let hash: u32 = 0;
  while (count < BATCH_COMMANDS && at < end && room >= INLINE_ARGUMENTS) {
    requestResume(at, 0);
    status = parseRequest(end, argv, room, unauthenticated);
    if (status == REQUEST_INDEX_FULL) {
      // The command has many arguments. It runs after the rest of the batch, with a separate index.
      status = REQUEST_COMPLETE;
      if (count != 0) break;
      argv = bigIndexReserve(context, requestArgc);
      requestResume(at, 0);
      status = argv == 0 ? REQUEST_INDEX_FULL : parseRequest(end, argv, requestArgc, unauthenticated);
      if (status == REQUEST_COMPLETE) room = 0;
    }
    if (count != 0 && (status == REQUEST_UNAUTHENTICATED_COUNT || status == REQUEST_UNAUTHENTICATED_LENGTH)) {
      // An earlier command may authenticate the client, so the earlier commands run first.
      status = REQUEST_COMPLETE;
      break;
    }
    if (status != REQUEST_COMPLETE) break;
    const argc = requestArgc;
    at = requestPos;
    if (argc == 0) {
      // An empty command is skipped. It counts as consumed together with the previous command.
      if (count == 0) store<u32>(context, at, CTX_CONSUMED);
      else store<u32>(entry - BATCH_ENTRY_BYTES, at, BATCH_END);
      continue;
    }
    const command = identify(load<u32>(argv), load<u32>(argv, 4), argc);
    store<u32>(entry, argv, BATCH_ARGV);
    store<u32>(entry, argc, BATCH_ARGC);
    store<u32>(entry, command, BATCH_COMMAND);
    store<u32>(entry, at, BATCH_END);
    // The host runs a script, which will probably access its first key.
    const first = hashed(command) ? argv + 8 : !RING && argc > 3 && isScript(argv) ? argv + 24 : 0;
    if (first != 0) {
      // A command on a collection often has the same key as the previous command.
      const length = load<u32>(first, 4);
      if (RING || key == 0 || length != keyLength || !sameBytesOfEach(key, load<u32>(first), length)) hash = keyHash(load<u32>(first), length);
      key = load<u32>(first);
      keyLength = length;
      batchNote(context, count, hash, tableHome(database, hash));
    } else {
      batchNote(context, count, 0, 0);
    }
    entry += BATCH_ENTRY_BYTES;
    count++;
    if (room == 0) break;
    argv += argc << 3;
    room -= argc;
  }
  if (status == REQUEST_INCOMPLETE) {
    store<u32>(context, requestWanted, CTX_WANTED);
    const read = requestPos - at;
    if (read >= REREAD_BYTES) connectionProgress(connection, read, requestLeft);
  } else if (status != REQUEST_COMPLETE) {
    store<u32>(context, requestByte, CTX_ERROR);
  }
  store<u32>(context, at, CTX_PARSED);
  store<i32>(context, status, CTX_PARSE_STATUS);
  store<u32>(context, count, CTX_BATCH_COUNT);
  store<u32>(context, 0, CTX_BATCH_NEXT);
  batchLookUp(context, count);
}

const WORD_EVALSHA: u64 = 0x6168736c617665;

// @ts-ignore: decorator
@inline
function isScript(argv: u32): bool {
  return wordAt(argv, 0) == WORD_EVALSHA;
}

/** Runs the remaining commands of the batch. Returns STATUS_DONE if all have run. */
function runBatch(context: u32, flags: u32, ofRing: bool): i32 {
  let next = load<u32>(context, CTX_BATCH_NEXT);
  const count = load<u32>(context, CTX_BATCH_COUNT);
  // A command whose value the host has sent counts as consumed when the host resumes.
  if (next != 0) store<u32>(context, load<u32>(context + CTX_BATCH + (next - 1) * BATCH_ENTRY_BYTES, BATCH_END), CTX_CONSUMED);
  while (next < count) {
    const entry = context + CTX_BATCH + next * BATCH_ENTRY_BYTES;
    const command = load<u32>(entry, BATCH_COMMAND);
    const argv = load<u32>(entry, BATCH_ARGV);
    const argc = load<u32>(entry, BATCH_ARGC);
    const reply = outNext;
    if (!RING && load<u32>(context, CTX_MARKS_LEFT) != 0) passMarks(context);
    let outcome = HOST;
    if (command != 0 && !(flags & CONNECTION_HOST) && (!(flags & CONNECTION_RESTRICTED) || rulesAllow(command, argv, argc))) {
      const hash = batchHash(context, next);
      tableHint(batchSlot(context, next));
      if (!RING) batchKnow(next);
      if (outEnd - outNext < MIN_ROOM) outcome = FULL;
      else if (RING && ofRing) outcome = coordinate(command, argv, argc, hash, reply);
      else outcome = run(command, argv, argc, hash);
    } else if (RING && ofRing && command == 0 && !(flags & CONNECTION_HOST)) {
      if (startsRunOfHost(context)) return STATUS_FORWARD;
    } else if (RING && ofRing && (flags & CONNECTION_TRACKED) != 0) {
      if (startsTrackedRun(context)) return STATUS_FORWARD;
    }
    if (outcome == FULL || outcome == PEERS) {
      store<u32>(context, next, CTX_BATCH_NEXT);
      return outcome == FULL ? STATUS_OUTPUT_FULL : STATUS_OUTBOX_FULL;
    }
    if (RING && outcome == FORWARD) {
      if (startsRun(command, argv, argc, load<u32>(context, CTX_CONSUMED), load<u32>(entry, BATCH_END))) return STATUS_FORWARD;
      outcome = leaveToHost();
    }
    next++;
    if (outcome != LARGE) store<u32>(context, load<u32>(entry, BATCH_END), CTX_CONSUMED);
    if (outcome == DONE) {
      if (RING || !(flags & CONNECTION_UNHEARD)) countCall(command, reply);
      noteRan(context, 1, command);
      arenaMaintain();
      if (readyCount == 0) continue;
      store<u32>(context, next, CTX_BATCH_NEXT);
      return STATUS_READY;
    }
    store<u32>(context, next, CTX_BATCH_NEXT);
    store<u32>(context, command, CTX_COMMAND);
    if (outcome == LARGE) {
      countLarge(command);
      noteRan(context, 1, command);
      store<u32>(context, largePointer, CTX_LARGE);
      store<u32>(context, largeLength, CTX_LARGE_LENGTH);
      return STATUS_LARGE;
    }
    store<u32>(context, argc, CTX_ARGC);
    store<u32>(context, argv, CTX_ARGV);
    return STATUS_HOST;
  }
  store<u32>(context, 0, CTX_BATCH_COUNT);
  store<u32>(context, 0, CTX_BATCH_NEXT);
  return STATUS_DONE;
}

/** Records, before a command runs, where the replies of the preceding clients end. */
function passMarks(context: u32): void {
  const behind = load<u32>(context, CTX_END) - load<u32>(context, CTX_CONSUMED);
  for (let left = load<u32>(context, CTX_MARKS_LEFT); left != 0; left--) {
    const mark = context + ((left - 1) << 2);
    if (load<u32>(mark, CTX_MARKS) < behind) return;
    store<u32>(mark, load<u32>(context, CTX_TAKEN) + outNext - load<u32>(context, CTX_OUTPUT), CTX_MARKS);
    store<u32>(context, left - 1, CTX_MARKS_LEFT);
  }
}

function replyProtocolError(byte: u32, status: i32): void {
  let text = "";
  switch (status) {
    case REQUEST_BAD_COUNT:
      text = "invalid multibulk length";
      break;
    case REQUEST_LONG_COUNT:
      text = "too big mbulk count string";
      break;
    case REQUEST_BAD_LENGTH:
      text = "invalid bulk length";
      break;
    case REQUEST_LONG_LENGTH:
      text = "too big bulk count string";
      break;
    case REQUEST_LONG_INLINE:
      text = "too big inline request";
      break;
    case REQUEST_QUOTES:
      text = "unbalanced quotes in request";
      break;
    case REQUEST_NO_CRLF:
      text = "expected CR LF after bulk string";
      break;
    case REQUEST_UNAUTHENTICATED_COUNT:
      text = "unauthenticated multibulk length";
      break;
    case REQUEST_UNAUTHENTICATED_LENGTH:
      text = "unauthenticated bulk length";
      break;
    case REQUEST_NO_DOLLAR:
      // Echo the byte, unless it would end the line.
      replyErrorByte("ERR Protocol error: expected '$', got '", byte == 13 || byte == 10 ? 32 : byte, "'");
      return;
  }
  replyErrorWith("ERR Protocol error: ", 0, 0, text);
}
