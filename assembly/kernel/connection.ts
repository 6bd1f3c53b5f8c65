// The kernel's state for each connection, in 72 bytes. The host sets the flags and the database.
// The fields from offset 16 on are used only for the clients of a ring.
//
//    0 u32 flags   4 u32 database
//    8 u32 bytes of a partial command that have been parsed   12 u32 arguments that it still needs
//   16 u8 read level   17 u8 write level (255: not a ring client)   18 u8 GATE_ flags
//   19 u8 index of the written set plus 1 (255: several or unknown; 0: none, or known to the host)
//   20 u32 first and 24 u32 last unreleased slot, in command order (ring/waiting/slots.ts)
//   28 u32 first and 32 u32 last block of the reply stream (ring/waiting/streams.ts)
//   36 u32 taken, 40 u32 end and 44 u32 released position in the stream
//   48 u32 first and 52 u32 last splice
//   56 u32 next connection that is ready   60 u32 next one that waits for the end of the turn
//   64 u64 a bit for the hash of each key with a pending read (ring/waiting/earlier-reads.ts)

import { CONNECTION, CONNECTION_AT, CONNECTION_WORD, GATE } from "../generated/calls";
import { PAGE_BYTES, takePages } from "./memory/pages";

/** Every command goes to the host, as after MULTI or CLIENT REPLY, or before AUTH. */
export const CONNECTION_HOST: u32 = CONNECTION.host;
/** Replies use RESP3. */
export const CONNECTION_RESP3: u32 = CONNECTION.resp3;
/** Lookups do not update the access time of keys. */
export const CONNECTION_NO_TOUCH: u32 = CONNECTION.noTouch;
/** The client has not authenticated, so only short commands are accepted. */
export const CONNECTION_UNAUTHENTICATED: u32 = CONNECTION.unauthenticated;
/** The replies are discarded, so commands and errors are not counted. Not used in rings. */
export const CONNECTION_UNHEARD: u32 = CONNECTION.unheard;
/** Only the commands that the rules of the client's user allow may run (rules.ts). */
export const CONNECTION_RESTRICTED: u32 = CONNECTION.restricted;
/** In a ring, commands need not wait for earlier commands whose keys have other replicas. */
export const CONNECTION_ORDERED_BY_KEY: u32 = CONNECTION.orderedByKey;
/** In database 0, a command whose first key this node does not store goes to the host, which sends MOVED. */
export const CONNECTION_REDIRECTED: u32 = CONNECTION.redirected;
/** With CONNECTION_HOST in a ring: commands may still form runs, whose keys the host examines for tracking. */
export const CONNECTION_TRACKED: u32 = CONNECTION.tracked;

export const CONNECTION_READ_LEVEL: u32 = 16;
export const CONNECTION_WRITE_LEVEL: u32 = 17;
export const CONNECTION_GATE: u32 = CONNECTION_AT.gate;
export const CONNECTION_WRITTEN: u32 = CONNECTION_AT.writtenSet;
export const CONNECTION_FIRST_SLOT: u32 = 20;
export const CONNECTION_LAST_SLOT: u32 = 24;
export const CONNECTION_FIRST_BLOCK: u32 = 28;
export const CONNECTION_LAST_BLOCK: u32 = 32;
export const CONNECTION_TAKEN: u32 = 36;
export const CONNECTION_END: u32 = 40;
export const CONNECTION_RELEASED: u32 = 44;
export const CONNECTION_FIRST_SPLICE: u32 = 48;
export const CONNECTION_LAST_SPLICE: u32 = 52;
export const CONNECTION_NEXT_READY: u32 = 56;
export const CONNECTION_NEXT_TURN: u32 = 60;
export const CONNECTION_READS: u32 = CONNECTION_AT.reads;

/** The connection is in the list of connections that have replies to send. */
export const GATE_READY: u32 = GATE.ready;
/** The connection's replies wait until the outboxes of this turn have been flushed. */
export const GATE_TURN: u32 = GATE.turn;
/** The executor did not run the connection's next command, which must go through the host. */
export const GATE_HOST_NEXT: u32 = GATE.hostNext;
/** The client has written through an executor, so its reads at DC_ONE prefer the executor. */
export const GATE_EXECUTED: u32 = GATE.executed;
/** The client has sent WATCH, so its next transaction does not share a run. */
export const GATE_WATCHING: u32 = GATE.watching;
/** The client's scripts go through the host. */
export const GATE_HOST_SCRIPTS: u32 = GATE.hostScripts;
/** The client's JSON commands go through the host, which chooses the protocol of their replies. */
export const GATE_HOST_JSON: u32 = GATE.hostJson;

/** Records for the host that a command of a client has failed for the lack of a quorum. */
export function connectionRefused(connection: u32): void {
  store<u8>(connection, load<u8>(connection, CONNECTION_GATE) | <u8>GATE.refused, CONNECTION_GATE);
}

/** The level of a connection that is not a ring client. */
export const NO_LEVEL: u32 = 255;

const CONNECTION_BYTES: u32 = 72;

/** The list of closed connections. Each stores the address of the next at offset 0. */
let free: u32 = 0;

export function connectionsInit(): void {
  free = 0;
}

/** Allocates a connection and returns its address, or 0 at the memory ceiling. */
export function connectionOpen(): u32 {
  if (free == 0) {
    const page = takePages(1, 1);
    if (page == 0) return 0;
    for (let at = page + PAGE_BYTES - CONNECTION_BYTES; at >= page; at -= CONNECTION_BYTES) connectionGive(at);
  }
  const connection = free;
  free = load<u32>(connection);
  memory.fill(connection, 0, CONNECTION_BYTES);
  store<u16>(connection, 0xffff, CONNECTION_READ_LEVEL);
  store<u64>(connection, u64.MAX_VALUE, CONNECTION_FIRST_SLOT);
  return connection;
}

/** Frees a connection that has no pending replies. */
export function connectionGive(connection: u32): void {
  store<u32>(connection, free);
  free = connection;
}

/**
 * Sets the read and write level of a ring client. With 255 for both, the connection is not a ring
 * client.
 */
export function connectionLevels(connection: u32, read: u32, write: u32): void {
  store<u8>(connection, <u8>read, CONNECTION_READ_LEVEL);
  store<u8>(connection, <u8>write, CONNECTION_WRITE_LEVEL);
}

/** Returns true if a connection is a ring client. */
// @ts-ignore: decorator
@inline
export function connectionIsOfRing(connection: u32): bool {
  return <u32>load<u8>(connection, CONNECTION_READ_LEVEL) != NO_LEVEL;
}

// @ts-ignore: decorator
@inline
export function connectionFlags(connection: u32): u32 {
  return load<u32>(connection);
}
// @ts-ignore: decorator
@inline
export function connectionDatabase(connection: u32): u32 {
  return load<u32>(connection, CONNECTION_WORD.database * 4);
}
// @ts-ignore: decorator
@inline
export function connectionRead(connection: u32): u32 {
  return load<u32>(connection, CONNECTION_WORD.parsedBytes * 4);
}
// @ts-ignore: decorator
@inline
export function connectionLeft(connection: u32): u32 {
  return load<u32>(connection, 12);
}
// @ts-ignore: decorator
@inline
export function connectionProgress(connection: u32, read: u32, left: u32): void {
  store<u32>(connection, read, CONNECTION_WORD.parsedBytes * 4);
  store<u32>(connection, left, 12);
}
