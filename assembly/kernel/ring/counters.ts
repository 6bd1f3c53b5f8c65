// Statistics of the ring: u64 counters by number (RING_COUNTER in src/store/kernel/kernel-ring.ts).

const COUNTERS: u32 = 64;
const counters: usize = memory.data(64 * 8, 16);

// Frames received and sent, by type. The counter's number is this base plus the type minus 0x10.
export const FRAMES_IN: u32 = 0;
export const FRAMES_OUT: u32 = 16;
/** Bytes of frames received, and written to outboxes. */
export const BYTES_IN: u32 = 32;
export const BYTES_OUT: u32 = 33;
/**
 * Requests acknowledged to peers and by peers. Each request in a run of acknowledgements counts.
 */
export const ACKS_SENT: u32 = 34;
export const ACKS_RECEIVED: u32 = 35;
/** Records from peers that were applied, were already stored, or were rejected as older. */
export const APPLIED_RECORDS: u32 = 36;
export const EQUAL_RECORDS: u32 = 37;
export const STALE_RECORDS: u32 = 38;
/**
 * Rejected frames, by reason: the stamp is too far ahead, there is no memory, this node is not a
 * replica, or this node is fenced (a read, or a write that it now stores). See also REFUSED_BEHIND.
 */
export const REFUSED_AHEAD: u32 = 39;
export const REFUSED_MEMORY: u32 = 40;
export const REFUSED_FOREIGN: u32 = 41;
export const REFUSED_FENCED: u32 = 42;
/** Records sent to repair a replica. */
export const REPAIRS_SENT: u32 = 43;
/** Records forwarded to other racks of this datacenter. */
export const SPREAD_RECORDS: u32 = 44;
/** Times that a link reached its limit of unanswered requests and paused. */
export const LINK_OVERFLOWS: u32 = 45;
/** Malformed frames, each of which closed its link. */
export const BROKEN_FRAMES: u32 = 46;
/** Frames handed to the host. */
export const HOST_FRAMES: u32 = 47;
/** Requests that failed because their link went down. */
export const LOST_REQUESTS: u32 = 48;
/**
 * Slots opened, slots decided without the required answers, and those failures that were timeouts.
 */
export const SLOTS_OPENED: u32 = 49;
export const SLOTS_FAILED: u32 = 50;
export const SLOTS_EXPIRED: u32 = 51;
/** Commands rejected, with nothing written, because too few replicas were up. */
export const QUORUMS_REFUSED: u32 = 52;
/** Commands rejected because too many were already waiting for replicas. */
export const SLOTS_REFUSED: u32 = 53;
/** Replies that were changed by the answers of other nodes. */
export const REPLIES_CHANGED: u32 = 54;
/** Writes resent with a new stamp because a replica had a newer version. */
export const WRITES_RESTAMPED: u32 = 55;
/** Requests handed to the host to be retried. */
export const REQUESTS_RETRIED: u32 = 56;
/** Client commands with keys that the kernel coordinated, and that it left to the host. */
export const COMMANDS_COORDINATED: u32 = 57;
export const COMMANDS_LEFT: u32 = 58;
/**
 * Records not sent to a member because its link accepted no requests or, with hints enabled, was
 * down.
 */
export const UNSENT_RECORDS: u32 = 59;
/** Requests from peers rejected because the answers would have arrived too late. */
export const REFUSED_BEHIND: u32 = 60;
/** Expired strings whose values the sweep has dropped. */
export const DROPPED_VALUES: u32 = 61;

export function ringCountersInit(): void {
  memory.fill(counters, 0, COUNTERS * 8);
}

// @ts-ignore: decorator
@inline
export function incrementCounter(counter: u32, by: u64): void {
  const at = counters + (counter << 3);
  store<u64>(at, load<u64>(at) + by);
}

/** Counts events that the host has seen. */
export function addToCounter(counter: u32, by: u32): void {
  if (counter < COUNTERS) incrementCounter(counter, by);
}

/** Returns the value of a counter. */
// @ts-ignore: decorator
@inline
export function counterOf(counter: u32): f64 {
  return <f64>load<u64>(counters + (counter << 3));
}
