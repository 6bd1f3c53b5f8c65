// Gathers the commands that a client's member forwards to an executor. The first such command
// starts a run, and the following commands join it as long as they have the same replicas and the
// same consistency level. The connection is suspended until the run is answered, so the commands of
// a pipeline take effect in order, also across keys.
//
// Plain SETs, DELs and GETs are the exception: like those that the kernel coordinates itself, they do
// not wait for each other if their replicas differ. They form one run over several groups, which the
// host splits (src/ring/commands/batches/split-run.ts). With the pipeline order "key", all commands do.
// The host also splits an MGET whose keys have different replicas.
//
// Runs also take the host's commands of run-commands.ts. A transaction qualifies if it has arrived
// completely, and all of its commands qualify and have the same replicas. A blocking pop never starts
// a run: the executor returns it if there is nothing to pop, which would cost an idle client another
// round trip. A transaction after WATCH is a run by itself, to which the host adds the watched keys.

import { countLarge, failCall, uncountCall } from "../../calls";
import { argument, argumentLength, hashOf, withKeyAt } from "../../commands/command";
import { CONNECTION_GATE, CONNECTION_ORDERED_BY_KEY, CONNECTION_RESTRICTED, CONNECTION_TRACKED, connectionFlags, GATE_EXECUTED, GATE_HOST_JSON, GATE_HOST_NEXT, GATE_HOST_SCRIPTS, GATE_WATCHING } from "../../connection";
import { CTX_CONSUMED, CTX_END, CTX_RUN_COMMANDS, CTX_RUN_GROUP, CTX_RUN_LEVEL, CTX_RUN_WRITES, noteRan } from "../../context";
import { BLIND, DELETE, EXPIRE, EXPIREAT, GET, MGET, PEXPIRE } from "../../generated/commands";
import { ordersWrites } from "../../ring-format";
import { rulesAllow } from "../../rules";
import { COMMANDS_COORDINATED, incrementCounter } from "../counters";
import { EXEC, FIRST_BY_DIGEST, FIRST_ORDINARY, FIRST_SCRIPT, isPop, MULTI } from "../execute/run-commands";
import { ARRAY_MARKER, commandArgc, commandArgv, commandEnd, firstKey, isBlind, isRead, keysEnd, kindOf, MAX_RUN_ARGUMENTS, nextKey, readCommand } from "../execute/run-reader";
import { SELF_COORDINATING, selfFlags } from "../limits";
import { areWritesObserved, client, mayBeRedirected, noteWritten, readLevel, writeLevel } from "./client";
import { isDeclaredCounter } from "./counters";
import { countCrossTag, countCrossTagTransaction, isRefusedCrossTag, isRefusedTransaction } from "./cross-tag";
import { LEVEL_ONE, LEVEL_SAFE } from "./levels";
import { executionGroup, haveSameTag, routeExecution, setAt } from "./route";
import { mayBeServed } from "./served-keys";
import { soleSetOfKey } from "./sole";

/** The limits of a run. A single command that is longer goes through the host. */
const MAX_RUN_BYTES: u32 = 64 * 1024;
const MAX_RUN_COMMANDS: u32 = 512;

/** The number of requests that startsTrackedRun() examines. */
const TRACKED_LOOKAHEAD: u32 = 8;

const NO_GROUP: u32 = u32.MAX_VALUE;
const SEVERAL_GROUPS: u32 = 1 << 31;

let hasRunCommands: bool = false;

/** Sets whether runs may contain the commands of run-commands.ts. They may not in ring format 1. */
export function allowRunCommands(allows: bool): void {
  hasRunCommands = allows;
}

function hasGateFlag(flag: u32): bool {
  return (<u32>load<u8>(client, CONNECTION_GATE) & flag) != 0;
}

/**
 * Returns the group of a command's keys, SEVERAL_GROUPS for an MGET that must be split, or NO_GROUP
 * if the command must go through the host.
 */
function groupOfCommand(command: u32, argv: u32, argc: u32): u32 {
  // In ring format 1, the host handles an expiry that has an option.
  if (!hasRunCommands && argc == 4 && (command == EXPIRE || command == PEXPIRE || command == EXPIREAT)) return NO_GROUP;
  let group = NO_GROUP;
  const first = firstKey(command);
  const last = keysEnd(command, argc);
  // The host counts its own writes and scripts on keys with different hash tags, and may refuse them.
  const needsOneTag = command >= FIRST_SCRIPT || (command >= FIRST_ORDINARY && !isRead(command));
  for (let i = first; i < last; i = nextKey(command, i)) {
    const key = argument(argv, i);
    const length = argumentLength(argv, i);
    const next = executionGroup(routeExecution(key, length));
    if ((i != first && isRefusedCrossTag(command, argv)) || isDeclaredCounter(key, length)) return NO_GROUP;
    if (i == first) group = next;
    else if (needsOneTag && !haveSameTag(argument(argv, first), argumentLength(argv, first), key, length)) return NO_GROUP;
    else if (next != group) {
      if (command != MGET || !ordersWrites || readLevel == LEVEL_ONE) return NO_GROUP;
      group = SEVERAL_GROUPS;
    }
  }
  return group;
}

/** Returns true if the client may put the command that readCommand() has returned into a run. */
function isAllowed(command: u32): bool {
  if (command >= FIRST_SCRIPT) {
    // A run that is split would not count the errors of the scripts that an executor returns.
    const isByKey = (connectionFlags(client) & CONNECTION_ORDERED_BY_KEY) != 0;
    if (!hasRunCommands || isByKey || hasGateFlag(GATE_HOST_SCRIPTS)) return false;
  }
  if (command >= FIRST_ORDINARY && hasGateFlag(GATE_HOST_JSON) && isJsonCommand()) return false;
  if (!(connectionFlags(client) & CONNECTION_RESTRICTED)) return true;
  return command < FIRST_ORDINARY && rulesAllow(command, commandArgv, commandArgc);
}

/** Returns true if the name of the command that readCommand() has returned starts with "json", in any case. */
function isJsonCommand(): bool {
  return argumentLength(commandArgv, 0) > 4 && (load<u32>(argument(commandArgv, 0)) | 0x20202020) == 0x6e6f736a;
}

/** Calls mayBeRedirected() for the first key of the command that readCommand() has returned. */
function isRedirectable(command: u32): bool {
  return mayBeRedirected(withKeyAt(commandArgv, firstKey(command)));
}

/** Returns true if this node is the sole replica of the first key of that command. */
function isOfSoleReplica(command: u32): bool {
  const first = firstKey(command);
  return soleSetOfKey(argument(commandArgv, first), argumentLength(commandArgv, first)) != 0;
}

/** Set by groupOfTransaction(): the number of requests from MULTI to EXEC, and the address after them. */
let transactionRequests: u32 = 0;
let transactionEnd: u32 = 0;

/** Like groupOfCommand(), for the transaction whose MULTI readCommand() has returned. */
function groupOfTransaction(end: u32): u32 {
  const isWatched = hasGateFlag(GATE_WATCHING);
  if (isWatched && !hasRunCommands) return NO_GROUP;
  const body = commandEnd;
  let group = NO_GROUP;
  let scripts: u32 = 0;
  let hasDigest = false;
  for (transactionRequests = 2; transactionRequests <= MAX_RUN_COMMANDS; transactionRequests++) {
    const command = readCommand(commandEnd, end);
    if (command == 0 || !isAllowed(command)) break;
    if (command == EXEC) {
      transactionEnd = commandEnd;
      return isRefusedTransaction(body, end) ? NO_GROUP : group;
    }
    if (command == MULTI || isRedirectable(command)) break;
    if (command >= FIRST_SCRIPT) {
      // The executor looks up one digest in advance, and another script could evict it.
      hasDigest = hasDigest || command >= FIRST_BY_DIGEST;
      if (++scripts > 1 && hasDigest) break;
      noteSource(command);
    }
    if ((isWatched || command >= FIRST_SCRIPT) && isOfSoleReplica(command)) break;
    const next = groupOfCommand(command, commandArgv, commandArgc);
    if (next == NO_GROUP || next == SEVERAL_GROUPS || (group != NO_GROUP && next != group)) break;
    group = next;
  }
  return NO_GROUP;
}

/** Returns true if a command need not wait for such commands on other replicas. */
function isIndependent(command: u32, argv: u32, argc: u32): bool {
  const kind = kindOf(command);
  if (kind == BLIND) return isBlind(command, argv, argc);
  return command == GET || (kind == DELETE && argc == 2);
}

/** Returns true if the current client's command, whose request spans `start` to `end`, can start a run. */
export function startsRun(command: u32, argv: u32, argc: u32, start: u32, end: u32): bool {
  if (takeHostNext() || <u32>load<u8>(start) != ARRAY_MARKER) return false;
  if (end - start > MAX_RUN_BYTES || argc > MAX_RUN_ARGUMENTS) return false;
  return groupOfCommand(command, argv, argc) != NO_GROUP;
}

/** Like startsRun(), for the command at CTX_CONSUMED, which the kernel does not implement. */
export function startsRunOfHost(context: u32): bool {
  if (!hasRunCommands || !(selfFlags & SELF_COORDINATING)) return false;
  const end = runLimit(context);
  const command = readCommand(load<u32>(context, CTX_CONSUMED), end);
  if (takeHostNext() || command == 0 || !isAllowed(command)) return false;
  const level = isRead(command) ? readLevel : writeLevel;
  if (level > LEVEL_SAFE) return false;
  if (command == MULTI) return groupOfTransaction(end) != NO_GROUP;
  // At DC_ONE, and at a sole replica, the host may need no other member.
  const needsExecutor = level != LEVEL_ONE || (command >= FIRST_SCRIPT && !isRead(command));
  if (command == EXEC || isPop(command) || !needsExecutor) return false;
  return !isOfSoleReplica(command) && mayBeFirst(command);
}

/** Like startsRunOfHost(), for a client with CONNECTION_TRACKED. Its runs only read or only write. */
export function startsTrackedRun(context: u32): bool {
  if (!hasRunCommands || !(selfFlags & SELF_COORDINATING)) return false;
  const end = runLimit(context);
  const command = readCommand(load<u32>(context, CTX_CONSUMED), end);
  if (takeHostNext() || !isOfKernel(command) || !isAllowed(command) || !mayBeFirst(command)) return false;
  // The host sends a mix of reads, writes and other commands in fewer round trips.
  for (let i: u32 = 1; i < TRACKED_LOOKAHEAD && commandEnd < end; i++) {
    const next = readCommand(commandEnd, end);
    if (!isOfKernel(next) || isRead(next) != isRead(command)) return false;
  }
  return true;
}

function isOfKernel(command: u32): bool {
  return command != 0 && command < MULTI;
}

/** Returns true if the keys of the command that readCommand() has returned let it start a run. */
function mayBeFirst(command: u32): bool {
  if (isRedirectable(command)) return false;
  for (let i = firstKey(command), last = keysEnd(command, commandArgc); i < last; i = nextKey(command, i)) {
    if (mayBeServed(hashOf(commandArgv, i))) return false;
  }
  return groupOfCommand(command, commandArgv, commandArgc) != NO_GROUP;
}

/** Clears GATE_HOST_NEXT, and returns true if it was set. */
function takeHostNext(): bool {
  const gate = <u32>load<u8>(client, CONNECTION_GATE);
  store<u8>(client, <u8>(gate & ~GATE_HOST_NEXT), CONNECTION_GATE);
  return (gate & GATE_HOST_NEXT) != 0;
}

/** Returns the address at which the run that starts at CTX_CONSUMED must end. */
function runLimit(context: u32): u32 {
  const start = load<u32>(context, CTX_CONSUMED);
  return start + min(load<u32>(context, CTX_END) - start, MAX_RUN_BYTES);
}

let gatheredHostReads: bool = false;

/** Returns true if the run that was gathered last has reads that the host runs. */
export function hasHostReads(): bool {
  return gatheredHostReads;
}

let gatheredSources: bool = false;

/** Returns true if the run that was gathered last may contain the source of a script. */
export function hasScriptSources(): bool {
  return gatheredSources;
}

/** EVAL and EVAL_RO are the first two scripts. */
function noteSource(command: u32): void {
  if (command - FIRST_SCRIPT < 2) gatheredSources = true;
}

/**
 * Gathers the run that starts at CTX_CONSUMED after STATUS_FORWARD, and counts its commands. Moves
 * CTX_CONSUMED to the end of the run, and describes the run in the CTX_RUN_ fields. The group is
 * NO_GROUP if the run has several. The feed cannot be resumed afterwards.
 */
export function gatherRun(context: u32): void {
  let at = load<u32>(context, CTX_CONSUMED);
  const end = runLimit(context);
  const isTracked = (connectionFlags(client) & CONNECTION_TRACKED) != 0;
  // A read at a safe level may have to be repeated, so it never shares a run with a write.
  const mayMix = readLevel == writeLevel && readLevel != LEVEL_SAFE && !isTracked;
  let group = NO_GROUP;
  let written = NO_GROUP;
  let writes = false;
  // Keyspace notifications would reveal that the writes of a split run have no order.
  let maySplit = ordersWrites && writeLevel != LEVEL_ONE && !areWritesObserved;
  const isByKey = ordersWrites && (connectionFlags(client) & CONNECTION_ORDERED_BY_KEY) != 0;
  let isSplit = false;
  let hasPop = false;
  let count: u32 = 0;
  let listed: u32 = 0;
  gatheredHostReads = false;
  gatheredSources = false;
  while (count < MAX_RUN_COMMANDS) {
    const command = readCommand(at, end);
    if (command == 0 || command == EXEC || (command >= MULTI && !hasRunCommands) || !isAllowed(command)) break;
    if (isTracked && !isOfKernel(command)) break;
    const isTransaction = command == MULTI;
    const isWatched = isTransaction && hasGateFlag(GATE_WATCHING);
    if (isWatched && count != 0) break;
    if (count != 0 && !isTransaction && isRedirectable(command)) break;
    const next = isTransaction ? groupOfTransaction(end) : groupOfCommand(command, commandArgv, commandArgc);
    if (count != 0 && (next == NO_GROUP || (!mayMix && isRead(command) == writes))) break;
    listed += isTransaction ? transactionRequests : next == SEVERAL_GROUPS ? commandArgc : 1;
    if (listed > MAX_RUN_COMMANDS) break;
    // A pop waits for all earlier commands, and all later commands wait for the pop.
    hasPop = hasPop || isPop(command);
    if (hasPop && (isSplit || next != group)) break;
    maySplit = maySplit && isIndependent(command, commandArgv, commandArgc);
    if (count != 0 && (isSplit || next != group)) {
      if (!isByKey && (!maySplit || !writes)) break;
      isSplit = true;
    }
    if (next == SEVERAL_GROUPS) isSplit = true;
    group = next;
    if (!isRead(command)) {
      writes = true;
      written = group;
    } else if (command >= FIRST_ORDINARY) {
      gatheredHostReads = true;
    }
    if (isTransaction) {
      countRequests(at, transactionEnd, 1);
      noteRan(context, transactionRequests, EXEC);
      count += transactionRequests;
      at = transactionEnd;
      if (isWatched) break;
      continue;
    }
    noteSource(command);
    countLarge(command);
    countCrossTag(command, commandArgv, 1);
    noteRan(context, 1, command);
    count++;
    at = commandEnd;
  }
  if (writes) {
    noteWritten(setAt(written));
    store<u8>(client, load<u8>(client, CONNECTION_GATE) | <u8>GATE_EXECUTED, CONNECTION_GATE);
  }
  incrementCounter(COMMANDS_COORDINATED, count);
  store<u32>(context, at, CTX_CONSUMED);
  store<u32>(context, count, CTX_RUN_COMMANDS);
  store<u32>(context, isSplit ? NO_GROUP : group, CTX_RUN_GROUP);
  store<u32>(context, writes ? writeLevel : readLevel, CTX_RUN_LEVEL);
  store<u32>(context, writes ? 1 : 0, CTX_RUN_WRITES);
}

/** Returns true if a connection's run from `start` to `end` is a transaction after WATCH. */
export function isWatchedRun(connection: u32, start: u32, end: u32): bool {
  return (<u32>load<u8>(connection, CONNECTION_GATE) & GATE_WATCHING) != 0 && readCommand(start, end) == MULTI;
}

const runGroups: u32 = <u32>memory.data(MAX_RUN_COMMANDS * 8, 8);

/**
 * Returns the address of two u32 for each command of a run: its group, and the offset of its end. An
 * MGET that must be split has SEVERAL_GROUPS plus the number of its keys, and the offset of the first
 * key. The group and the end of each key follow.
 */
export function listRunGroups(start: u32, end: u32): u32 {
  let out = runGroups;
  let previous: u32 = 0;
  for (let command = readCommand(start, end); command != 0; command = readCommand(commandEnd, end)) {
    // MULTI and EXEC belong to the group of the commands between them.
    const group = command == EXEC ? load<u32>(out - 8) : groupOfCommand(command, commandArgv, commandArgc);
    if (previous == MULTI) store<u32>(out - 8, group);
    previous = command;
    if (group != SEVERAL_GROUPS) {
      store<u32>(out, group);
      store<u32>(out, commandEnd - start, 4);
      out += 8;
      continue;
    }
    for (let i: u32 = 0; i < commandArgc; i++) {
      const word = argument(commandArgv, i);
      const length = argumentLength(commandArgv, i);
      store<u32>(out, i == 0 ? SEVERAL_GROUPS + commandArgc - 1 : executionGroup(routeExecution(word, length)));
      store<u32>(out, word + length + 2 - start, 4);
      out += 8;
    }
  }
  return runGroups;
}

/**
 * Counts the commands of a run as failed with an error whose code starts with `letter`. Of a
 * transaction, only EXEC fails.
 */
export function countRunFailed(at: u32, end: u32, letter: u32): void {
  let isQueued = false;
  for (let command = readCommand(at, end); command != 0; command = readCommand(commandEnd, end)) {
    isQueued = command == MULTI || (isQueued && command != EXEC);
    if (!isQueued) failCall(command, letter);
  }
}

/** Adds requests to the statistics if `by` is 1, and subtracts them if it is -1. */
function countRequests(at: u32, end: u32, by: f64): void {
  let isQueued = false;
  for (let command = readCommand(at, end); command != 0; command = readCommand(at, end)) {
    at = commandEnd;
    if (by > 0) countLarge(command);
    else uncountCall(command);
    isQueued = command == MULTI || (isQueued && command != EXEC);
    if (command == MULTI) countCrossTagTransaction(at, end, by);
    else if (!isQueued) countCrossTag(command, commandArgv, by);
  }
}

/**
 * Prepares a connection to feed the part of a run that the executor did not run. The commands will
 * be counted again, so their calls are subtracted. If `toHost` is set, the first command is not
 * forwarded again.
 */
export function returnRun(connection: u32, at: u32, end: u32, toHost: bool): void {
  countRequests(at, end, -1);
  if (toHost) store<u8>(connection, load<u8>(connection, CONNECTION_GATE) | <u8>GATE_HOST_NEXT, CONNECTION_GATE);
}
