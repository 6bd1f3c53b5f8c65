/** Finds the next time at which an idle node has something to tell a client. */
import type { ServedNode } from "../../../doors/served-node.ts";
import type { ClientState } from "../../../server/client-state.ts";
import { wantedEvents } from "../../../server/messages/event-classes.ts";
import { DATABASES } from "../../../store/kernel/kernel.ts";

/** The common prefix of the channels of keyspace notifications. */
const EVENT_CHANNELS = "__key";

const followsKeys = (session: ClientState): boolean =>
  session.following !== undefined ||
  session.pageFeed !== undefined ||
  session.replicaFeed?.keys.isActive === true;

function subscribesToEvents({ subscriber }: ClientState): boolean {
  if (subscriber === undefined) return false;
  for (const name of subscriber.names.channel) if (name.startsWith(EVENT_CHANNELS)) return true;
  for (const pattern of subscriber.names.pattern) {
    const literal = /^[^*?[\\]*/.exec(pattern)![0];
    if (EVENT_CHANNELS.startsWith(literal) || literal.startsWith(EVENT_CHANNELS)) return true;
  }
  return false;
}

/** Returns true if a client would be notified of expired keys, provided that the settings allow. */
export const mayHearOfExpiry = (session: ClientState): boolean =>
  followsKeys(session) || subscribesToEvents(session);

/** Returns true if some client waits to be notified when a key or a hash field expires. */
export function isExpiryAwaited({ node, dispatcher }: ServedNode): boolean {
  if (!node.settings.get("activeExpiry")) return false;
  const { classes } = wantedEvents(node.settings.get("keyspaceEvents"));
  const hasEvents = classes.has("x") || classes.has("h") || classes.has("g");
  for (const { session } of dispatcher.clients) {
    if (followsKeys(session) || (hasEvents && subscribesToEvents(session))) return true;
  }
  return false;
}

/**
 * Returns the earliest expiry of a key or hash field in ms since the epoch, or Infinity. This reads
 * every key that has an expiry.
 */
export function nextExpiry({ node }: ServedNode): number {
  let next = Number.POSITIVE_INFINITY;
  for (let database = 0; database < DATABASES; database++) {
    next = Math.min(next, node.store.types.earliestExpiry(database));
  }
  return next;
}
