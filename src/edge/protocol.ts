// Protocol constants shared by edge nodes and the members that they connect to.

/**
 * The maximum number of numbered writes in flight per connection. The member remembers this many.
 */
export const MAX_SERIES_WRITES = 128;

/**
 * The topic of pushes that carry a MemberEvent.kind and the member's state in the format of RINGLET
 * MEMBERS.
 */
export const MEMBERS_TOPIC = "ringlet:members";
