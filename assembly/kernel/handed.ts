// Lets the host give a command back to the kernel after feed() has handed it over (STATUS_HOST). The
// host can then observe the command's keys, or frame a transaction, without running any command
// itself. Not used in rings.

import { MEMORY } from "../generated/table";
import { parseRequest, REQUEST_COMPLETE, requestArgc, requestPos, requestResume } from "../codec/resp-request";
import { countCall } from "./calls";
import { DONE, wordAt } from "./commands/command";
import { OUTPUT_BYTES } from "./commands/get";
import { CONNECTION_NO_TOUCH, CONNECTION_RESP3, CONNECTION_RESTRICTED, CONNECTION_UNHEARD, connectionDatabase, connectionFlags } from "./connection";
import {
  BATCH_ARGC,
  BATCH_ARGV,
  BATCH_COMMAND,
  BATCH_END,
  BATCH_ENTRY_BYTES,
  CTX_ARGC,
  CTX_ARGV,
  CTX_BATCH,
  CTX_BATCH_COUNT,
  CTX_BATCH_NEXT,
  CTX_COMMAND,
  CTX_CONNECTION,
  CTX_CONSUMED,
  CTX_END,
  CTX_OUT_LENGTH,
  CTX_OUTPUT,
  CTX_PARSE_STATUS,
  noteRan,
} from "./context";
import { identify } from "./names";
import { MIN_ROOM } from "./reply";
import { rulesAllow } from "./rules";
import { ranLength, runFor } from "./run";
import { hasRoom } from "./table/room";

const WORD_MULTI: u64 = 0x69746c756d;
const WORD_EXEC: u64 = 0x63657865;
const STAR: u8 = 42;
/** The memory that a write needs in addition to its arguments. */
const RECORD_BYTES: u32 = MEMORY.writeOverheadBytes;

/** The arguments of a command after the current batch. A longer command ends the look-ahead. */
const AHEAD_ARGUMENTS: u32 = 256;
const ahead: u32 = <u32>memory.data(AHEAD_ARGUMENTS * 8, 8);

/** A result of scanTransaction(): the host must check the command at scannedArgv(). */
const ASK_HOST: i32 = -1;

/** The last command that was scanned: its arguments, the address after it, and the count so far. */
let argv: u32 = 0;
let argc: u32 = 0;
let at: u32 = 0;
let scanned: u32 = 0;

/** Returns the number of the handed-over command if runHanded() may be called, and otherwise 0. */
export function handedCommand(context: u32): u32 {
  const command = load<u32>(context, CTX_COMMAND);
  return mayRun(context, command, load<u32>(context, CTX_ARGV), load<u32>(context, CTX_ARGC)) ? command : 0;
}

/**
 * Runs the handed-over command and appends its reply to the output. Returns false, with no key
 * changed, if the host must run the command after all.
 */
export function runHanded(context: u32): bool {
  const connection = load<u32>(context, CTX_CONNECTION);
  const flags = connectionFlags(connection);
  const length = load<u32>(context, CTX_OUT_LENGTH);
  const reply = load<u32>(context, CTX_OUTPUT) + length;
  if (OUTPUT_BYTES - length < MIN_ROOM) return false;
  const outcome = runFor(
    connectionDatabase(connection),
    flags & (CONNECTION_RESP3 | CONNECTION_NO_TOUCH),
    load<u32>(context, CTX_ARGV),
    load<u32>(context, CTX_ARGC),
    reply,
    OUTPUT_BYTES - length,
  );
  if (outcome != DONE) return false;
  if (!(flags & CONNECTION_UNHEARD)) countCall(load<u32>(context, CTX_COMMAND), reply);
  noteRan(context, 1, load<u32>(context, CTX_COMMAND));
  store<u32>(context, length + ranLength(), CTX_OUT_LENGTH);
  return true;
}

/**
 * If the handed-over command is MULTI, returns the number of commands before the next EXEC. Returns
 * 0 unless the EXEC is in the input, and the commands fit into memory without eviction. Returns
 * ASK_HOST at a command that the kernel may not run, after which scanOn() continues.
 */
export function scanTransaction(context: u32): i32 {
  if (load<u32>(context, CTX_ARGC) != 1 || wordAt(load<u32>(context, CTX_ARGV), 0) != WORD_MULTI) return 0;
  at = load<u32>(context, CTX_CONSUMED);
  scanned = 0;
  return scanOn(context);
}

export function scanOn(context: u32): i32 {
  const end = load<u32>(context, CTX_END);
  while (at < end) {
    const next = load<u32>(context, CTX_BATCH_NEXT) + scanned++;
    let command: u32;
    if (next < load<u32>(context, CTX_BATCH_COUNT)) {
      const entry = context + CTX_BATCH + next * BATCH_ENTRY_BYTES;
      argv = load<u32>(entry, BATCH_ARGV);
      argc = load<u32>(entry, BATCH_ARGC);
      command = load<u32>(entry, BATCH_COMMAND);
      at = load<u32>(entry, BATCH_END);
    } else {
      // An inline command can be parsed only once, because parsing rewrites its bytes.
      if (load<i32>(context, CTX_PARSE_STATUS) != REQUEST_COMPLETE || load<u8>(at) != STAR) return 0;
      argv = ahead;
      requestResume(at, 0);
      if (parseRequest(end, argv, AHEAD_ARGUMENTS, false) != REQUEST_COMPLETE || requestArgc == 0) return 0;
      argc = requestArgc;
      command = identify(load<u32>(argv), load<u32>(argv, 4), argc);
      at = requestPos;
    }
    if (mayRun(context, command, argv, argc)) continue;
    if (argc != 1 || wordAt(argv, 0) != WORD_EXEC) return ASK_HOST;
    return hasRoom(at - load<u32>(context, CTX_CONSUMED) + RECORD_BYTES) ? <i32>scanned - 1 : 0;
  }
  return 0;
}

export function scannedArgv(): u32 {
  return argv;
}
export function scannedArgc(): u32 {
  return argc;
}
export function scannedEnd(): u32 {
  return at;
}

function mayRun(context: u32, command: u32, words: u32, count: u32): bool {
  const isRestricted = (connectionFlags(load<u32>(context, CTX_CONNECTION)) & CONNECTION_RESTRICTED) != 0;
  return command != 0 && (!isRestricted || rulesAllow(command, words, count));
}
