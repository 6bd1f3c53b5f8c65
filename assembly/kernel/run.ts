// Runs a single command for the host, with an output buffer of the host's choice. Used for commands
// queued in a transaction, for replies that exceed a context's output, and as a building block of
// the host's own commands.

import { RAN, RUN_FLAG } from "../generated/calls";
import { CONNECTION_NO_TOUCH, CONNECTION_RESP3 } from "./connection";
import { setAnew } from "./commands/collection";
import { countLarge } from "./calls";
import { argument, argumentLength, DONE, HOST, LARGE, largeLength, largePointer, setDatabase } from "./commands/command";
import { decimalsBegin, unread, unreadAs } from "./decimal";
import { RING } from "./features";
import { BLPOP, BRPOP, BZPOPMAX, BZPOPMIN, hashed, KEYLESS, run } from "./generated/commands";
import { setRunningNested } from "./intact";
import { identify } from "./names";
import { keyHash } from "./records/key-hash";
import { outNext, setOutput, setProtocol } from "./reply";
import { freeTombstones, isSoleRun, soleSet } from "./ring/coordinate/sole";
import { tableHint, tableTombstones } from "./table/table";
import { isRead, keysEnd, keyStep, kindOf } from "./ring/execute/run-reader";
import { undoWriting } from "./table/lone-undo-log";
import { undoOn } from "./table/undo-log";
import { setHostCall } from "./types/long-removal";
import { undoSaveKey } from "./undo";

/** The kernel does not implement the command. */
const UNKNOWN: i32 = RAN.unknown;

/** Flag: an argument may be a parsed number, written as a 0 byte and an 8-byte double. */
const GIVEN_NUMBERS: u32 = RUN_FLAG.givenNumbers;
/**
 * Flag for commands that add elements: create a new collection, which replaces the key's value in
 * the same change.
 */
const ANEW: u32 = RUN_FLAG.anew;

/** Flag for nestedRun(): the command writes. */
const WRITES: u32 = RUN_FLAG.writes;

let written: u32 = 0;
let ran: u32 = 0;
let isUnread: u32 = 0;

/**
 * Runs the command in `argv` and writes its reply to `out`. `room` is the size of `out`, and must
 * be at least that of a context's output. `flags` are CONNECTION_ flags. May move records. Returns:
 * - DONE or UNKNOWN.
 * - HOST if the reply needs more space. Nothing was done. See also unreadNumber().
 * - LARGE if the reply is the value at ranLarge().
 */
export function runFor(database: u32, flags: u32, argv: u32, argc: u32, out: u32, room: u32): i32 {
  const command = identify(load<u32>(argv), load<u32>(argv, 4), argc);
  if (command == 0) return UNKNOWN;
  ran = command;
  setOutput(out, out + room);
  setProtocol((flags & CONNECTION_RESP3) != 0);
  setDatabase(database, (flags & CONNECTION_NO_TOUCH) != 0);
  tableHint(0);
  decimalsBegin((flags & GIVEN_NUMBERS) != 0);
  setAnew((flags & ANEW) != 0);
  if (RING) setHostCall(true);
  const outcome = run(command, argv, argc, hashed(command) ? keyHash(load<u32>(argv, 8), load<u32>(argv, 12)) : 0);
  written = outNext - out;
  isUnread = unread;
  decimalsBegin(false);
  setAnew(false);
  if (RING) setHostCall(false);
  return outcome;
}

// ---- For the script module, which calls the kernel directly and has a separate memory ----

/**
 * Like runFor(), and also counts the command in the statistics. A sole replica leaves commands on
 * other keys to the host, which refuses them. With an undo log, undoEnd() frees the tombstones.
 */
export function nestedRun(database: u32, flags: u32, argv: u32, argc: u32, out: u32, room: u32): i32 {
  if (RING) {
    const command = identify(load<u32>(argv), load<u32>(argv, 4), argc);
    if (isSoleRun && soleSet(command, argv, argc) == 0) return HOST;
    if (undoOn && kindOf(command) != KEYLESS && !isRead(command)) saveKeys(database, command, argv, argc);
  }
  const tombstones = RING ? tableTombstones(database) : 0;
  if (!RING) undoWriting((flags & WRITES) != 0);
  setRunningNested(true);
  const outcome = runFor(database, flags, argv, argc, out, room);
  if (RING && isSoleRun && !undoOn && outcome == DONE && tableTombstones(database) > tombstones) freeTombstones(ran, argv, argc);
  setRunningNested(false);
  if (!RING) undoWriting(false);
  if (outcome == DONE || outcome == LARGE) countLarge(ran);
  return outcome;
}

/** Adds the keys of a write command to the undo log. */
function saveKeys(database: u32, command: u32, argv: u32, argc: u32): void {
  const popsAny = command == BLPOP || command == BRPOP || command == BZPOPMIN || command == BZPOPMAX;
  const end = popsAny ? argc - 1 : keysEnd(command, argc);
  for (let i: u32 = 1; i < end; i += keyStep(command)) undoSaveKey(database, argument(argv, i), argumentLength(argv, i));
}

/** Writes 32 bytes at an address. */
export function nestedPut(address: u32, first: v128, second: v128): void {
  v128.store(address, first);
  v128.store(address, second, 16);
}

/** Returns the 16 bytes at an address. */
export function nestedGet(address: u32): v128 {
  return v128.load(address);
}

// ---- Results ----

/**
 * After HOST, returns the address of a number that only the host can parse, or 0 if the reply needs
 * more space.
 */
export function unreadNumber(): u32 {
  return isUnread;
}

/** Returns the READ_AS_ mode of that number. */
export function unreadKind(): u32 {
  return unreadAs;
}

/** Returns the length of the reply that runFor() wrote. */
export function ranLength(): u32 {
  return written;
}

export function ranLarge(): u32 {
  return largePointer;
}
export function ranLargeLength(): u32 {
  return largeLength;
}
