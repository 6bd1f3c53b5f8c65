/** Computes the gossip fanout: the number of peers to which a node forwards an update. */

/** A fixed number of peers, the square root of the number of peers, or all peers. */
export type Fanout = number | "sqrt" | "unbounded";

/**
 * The largest number of peers for which "auto" sends to all. With more peers, a square-root fanout
 * reaches all of them in a few rounds.
 */
const MOST_FOR_ALL = 32;

/** Returns the fanout that "auto" selects for this number of peers. */
export function defaultFanout(peers: number): Fanout {
  return peers > MOST_FOR_ALL ? "sqrt" : "unbounded";
}

/**
 * Returns how many of `peers` other members to contact. The result is at least 1 if there are any
 * peers.
 */
export function fanoutOf(fanout: Fanout, peers: number): number {
  if (fanout === "unbounded") return peers;
  return Math.min(peers, fanout === "sqrt" ? Math.floor(Math.sqrt(peers)) : fanout);
}
