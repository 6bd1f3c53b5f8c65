// Running one command for the host, with an output of its choice: what is queued in a transaction,
// a reply that is longer than the output of a context, and commands that the host's own are made
// of.

import { CONNECTION_NO_TOUCH, CONNECTION_RESP3 } from "./connection";
import { setAnew } from "./commands/collection";
import { countLarge } from "./calls";
import { DONE, LARGE, largeLength, largePointer, setDatabase } from "./commands/command";
import { decimalsBegin, unread, unreadAs } from "./decimal";
import { hashed, run } from "./generated/commands";
import { setRunningNested } from "./intact";
import { identify } from "./names";
import { keyHash } from "./records/key-hash";
import { outNext, setOutput, setProtocol } from "./reply";
import { tableHint } from "./table/table";

/** The kernel does not have the command. */
const UNKNOWN: i32 = -1;

/** Among the flags: numbers may stand as a 0 and their 8 bytes. */
const GIVEN_NUMBERS: u32 = 0x100;
/**
 * The command, which adds elements to a collection, makes that anew: what is at the key goes with
 * the same change.
 */
const ANEW: u32 = 0x200;

let written: u32 = 0;
let ran: u32 = 0;
let isUnread: u32 = 0;

/**
 * Runs the command whose arguments `argv` points at, and writes its reply to `out`, which has
 * `room` bytes, not less than a context has. `flags`: CONNECTION_ flags. DONE; UNKNOWN; HOST: its
 * reply takes more room, and nothing was done; LARGE: the reply is the value at ranLarge(). Records
 * may move.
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
  const outcome = run(command, argv, argc, hashed(command) ? keyHash(load<u32>(argv, 8), load<u32>(argv, 12)) : 0);
  written = outNext - out;
  isUnread = unread;
  decimalsBegin(false);
  setAnew(false);
  return outcome;
}

// ---- For scripts, whose module calls this one without the host, and has another memory
// -----------------------------------

/** As runFor(), and counts the command. */
export function nestedRun(database: u32, flags: u32, argv: u32, argc: u32, out: u32, room: u32): i32 {
  setRunningNested(true);
  const outcome = runFor(database, flags, argv, argc, out, room);
  setRunningNested(false);
  if (outcome == DONE || outcome == LARGE) countLarge(ran);
  return outcome;
}

/** Writes 32 bytes at an address. */
export function nestedPut(address: u32, first: v128, second: v128): void {
  v128.store(address, first);
  v128.store(address, second, 16);
}

/** The 16 bytes at an address. */
export function nestedGet(address: u32): v128 {
  return v128.load(address);
}

// ---- What came of it
// ------------------------------------------------------------------------------------------------------

/**
 * After HOST: the address of a number that only the host can read, 0: it is the reply that needs
 * more room.
 */
export function unreadNumber(): u32 {
  return isUnread;
}

/** What it is: one of READ_AS. */
export function unreadKind(): u32 {
  return unreadAs;
}

/** Bytes of the reply that runFor() has written. */
export function ranLength(): u32 {
  return written;
}

export function ranLarge(): u32 {
  return largePointer;
}
export function ranLargeLength(): u32 {
  return largeLength;
}
