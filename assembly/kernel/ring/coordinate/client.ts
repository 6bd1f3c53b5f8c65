// The state of the ring client whose commands are running: its consistency levels, where its
// replies go, and the coordinator's error replies. Replies are written to the context's output as
// usual. If the connection is gated, the whole output is appended to its stream when feed()
// returns. The position of a reply in the stream is therefore known as soon as the reply is
// written.

import { CONNECTION_END, CONNECTION_ORDERED_BY_KEY, CONNECTION_READ_LEVEL, CONNECTION_REDIRECTED, CONNECTION_WRITE_LEVEL, CONNECTION_WRITTEN, connectionDatabase, connectionFlags, connectionRefused } from "../../connection";
import { argument, argumentLength, DONE, HOST } from "../../commands/command";
import { outNext, replyError, setOutput } from "../../reply";
import { hasAllTypes } from "../../ring-format";
import { COMMANDS_LEFT, incrementCounter, QUORUMS_REFUSED, SLOTS_REFUSED } from "../counters";
import { replyNoQuorum } from "../waiting/reply-replacement";
import { slotsLeave } from "../waiting/release";
import { hasOwnSlots, isInOwnSlot } from "./own-slots";
import { routeMembers, setHasSelf, setNumber, setSelfBeside } from "./route";
import { holdForTurn, isGated, markReady, streamPut } from "../waiting/streams";

/**
 * An outcome of a command in addition to those of commands/command.ts: an outbox has no space for
 * the command's frames. Nothing was done.
 */
export const PEERS: i32 = 4;
/** A further outcome: the command must run at the executor of its keys. Nothing was done. */
export const FORWARD: i32 = 5;

/** The client's connection and consistency levels. */
export let client: u32 = 0;
export let readLevel: u32 = 0;
export let writeLevel: u32 = 0;

/** Whether the replies go into the client's stream, and the address at which they start. */
let gated: bool = false;
let output: u32 = 0;

export let areWritesObserved: bool = false;

/** Sets whether writes produce keyspace notifications. Only the host or an executor may then run them. */
export function observeWrites(observes: bool): void {
  areWritesObserved = observes;
}

/** Starts to run commands of a connection, whose replies are written from `from` on. */
export function clientBegin(connection: u32, from: u32): void {
  client = connection;
  readLevel = load<u8>(connection, CONNECTION_READ_LEVEL);
  writeLevel = load<u8>(connection, CONNECTION_WRITE_LEVEL);
  output = from;
  gated = isGated(connection);
}

/**
 * Finishes what clientBegin() started. Returns false if there is no memory for the replies, in
 * which case the connection must close.
 */
export function clientEnd(): bool {
  if (!gated) return true;
  if (outNext != output) {
    if (!streamPut(client, output, outNext - output)) {
      slotsLeave(client);
      setOutput(output, output);
      return false;
    }
    setOutput(output, output);
  }
  markReady(client);
  return true;
}

/** Returns true if the next command may have to wait for earlier commands on other keys. */
// @ts-ignore: decorator
@inline
export function mayHaveToWait(): bool {
  return gated && !(connectionFlags(client) & CONNECTION_ORDERED_BY_KEY);
}

/** Directs the client's replies into its stream. */
// @ts-ignore: decorator
@inline
export function gate(): void {
  gated = true;
}

/** Holds back the client's replies until the outboxes of this turn have been flushed. */
// @ts-ignore: decorator
@inline
export function gateForTurn(): void {
  gated = true;
  holdForTurn(client);
}

/** Returns the position in the stream that an address in the output will have. */
// @ts-ignore: decorator
@inline
export function place(address: u32): u32 {
  return load<u32>(client, CONNECTION_END) + (address - output);
}

/** Records the replica set of a write for WAIT, or 255 if the client has written to several. */
// @ts-ignore: decorator
@inline
export function noteWritten(set: u32): void {
  const mark = min(setNumber(set) + 1, 255);
  const earlier = <u32>load<u8>(client, CONNECTION_WRITTEN);
  store<u8>(client, <u8>(earlier == 0 || earlier == mark ? mark : 255), CONNECTION_WRITTEN);
}

/** Returns true if the host may answer a command on keys with MOVED (CONNECTION_REDIRECTED). */
// @ts-ignore: decorator
@inline
export function mayBeRedirected(argv: u32): bool {
  if (!(connectionFlags(client) & CONNECTION_REDIRECTED) || connectionDatabase(client) != 0) return false;
  if (hasOwnSlots) return !isInOwnSlot(argument(argv, 1), argumentLength(argv, 1));
  const set = routeMembers(argument(argv, 1), argumentLength(argv, 1));
  return !setHasSelf(set) && !setSelfBeside(set);
}

/** Leaves the command to the host. */
export function leaveToHost(): i32 {
  incrementCounter(COMMANDS_LEFT, 1);
  return HOST;
}

/** Leaves the command to the executor. Before the switch, only the host can reach the executor. */
export function leaveToExecutor(): i32 {
  return hasAllTypes ? FORWARD : leaveToHost();
}

/** Replies that too few replicas are up. Nothing was written. */
export function refuse(needed: u32, replicas: u32, answered: u32): i32 {
  incrementCounter(QUORUMS_REFUSED, 1);
  connectionRefused(client);
  replyNoQuorum(needed, replicas, answered, false, false);
  return DONE;
}

/** Replies that too many requests are pending. Nothing was written. */
export function refuseMore(): i32 {
  incrementCounter(SLOTS_REFUSED, 1);
  replyError("ERR Dynomite: too many requests wait for replicas: nothing was written, try again");
  return DONE;
}
