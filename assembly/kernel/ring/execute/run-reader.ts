// Reads the commands of a run. A run is a sequence of consecutive requests of one client, in RESP
// as the client sent them, that is forwarded to the executor of their keys.

import { parseRequest, REQUEST_COMPLETE, requestArgc, requestPos, requestResume } from "../../../codec/resp-request";
import { isBlindSet } from "../../commands/set";
import { BLIND, EFFECT, hashed, KEYLESS, MSET, READ, READ_MANY, ringKinds, SET } from "../../generated/commands";
import { identify } from "../../names";
import { foundAfter, foundEnd, foundFirst } from "./key-layouts";
import { EXEC, identifyRunCommand, kindOfRunCommand, MULTI } from "./run-commands";

/** The first byte of a RESP array. */
export const ARRAY_MARKER: u32 = 42;

/** The maximum number of arguments of a command in a run. Longer commands go through the host. */
export const MAX_RUN_ARGUMENTS: u32 = 512;

/** The arguments of the command that readCommand() returned, and the address after it. */
export const commandArgv: u32 = <u32>memory.data(512 * 8, 8);
export let commandArgc: u32 = 0;
export let commandEnd: u32 = 0;

/**
 * Parses the request at `at` and returns its command number. Returns 0 unless the request is a
 * complete array that names a kernel command with keys, or one of run-commands.ts. Inline commands
 * are excluded because parsing modifies them.
 */
export function readCommand(at: u32, end: u32): u32 {
  if (at >= end || <u32>load<u8>(at) != ARRAY_MARKER) return 0;
  const argv = commandArgv;
  requestResume(at, 0);
  if (parseRequest(end, argv, MAX_RUN_ARGUMENTS, false) != REQUEST_COMPLETE || requestArgc == 0) return 0;
  commandArgc = requestArgc;
  commandEnd = requestPos;
  const command = identify(load<u32>(argv), load<u32>(argv, 4), commandArgc);
  if (command == 0) return identifyRunCommand(argv, commandArgc);
  return kindOf(command) == KEYLESS ? 0 : command;
}

/** Returns how a ring handles a command. */
export function kindOf(command: u32): u32 {
  return command >= MULTI ? kindOfRunCommand(command) : <u32>load<u8>(ringKinds + command);
}

export function isRead(command: u32): bool {
  const kind = kindOf(command);
  return kind == READ || kind == READ_MANY;
}

/** Returns true if neither the effect nor the reply of a write depends on what its keys hold. */
export function isBlind(command: u32, argv: u32, argc: u32): bool {
  if (command == SET) return argc == 3 || isBlindSet(argv, argc);
  return command == MSET || kindOf(command) == BLIND;
}

/**
 * Returns the index of the first key. Here and in nextKey() and keysEnd(), a command of the host must
 * be the one that readCommand() has returned last.
 */
export function firstKey(command: u32): u32 {
  return command > EXEC ? foundFirst : 1;
}

/** Returns the index of the key after the key at `index`. */
export function nextKey(command: u32, index: u32): u32 {
  return command > EXEC ? foundAfter(index) : index + keyStep(command);
}

/** Returns the index after the last argument that is a key. */
export function keysEnd(command: u32, argc: u32): u32 {
  if (command >= MULTI) return command > EXEC ? foundEnd : 0;
  if (hashed(command)) return 2;
  // LMOVE and RPOPLPUSH have a source and a destination.
  return <u32>load<u8>(ringKinds + command) == EFFECT ? 3 : argc;
}

/** Returns true for a command that the kernel knows, if it has exactly one key. */
export function hasOneKey(command: u32, argc: u32): bool {
  return <u32>load<u8>(ringKinds + command) != KEYLESS && keysEnd(command, argc) <= 1 + keyStep(command);
}

/** Returns the distance between the keys in a kernel command's arguments. */
export function keyStep(command: u32): u32 {
  return command == MSET ? 2 : 1;
}
