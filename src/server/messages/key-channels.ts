/**
 * Publishes keyspace notifications on the two kinds of channels that Redis uses:
 *
 *   __keyspace@DATABASE__:KEY     the message is the event
 *   __keyevent@DATABASE__:EVENT   the message is the key
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Channels } from "./channels.ts";
import type { WantedEvents } from "./event-classes.ts";

/** Publishes an event for a key on the enabled channels. */
export function publishKeyEvent(
  channels: Pick<Channels, "deliver">,
  { byKey, byEvent }: Pick<WantedEvents, "byKey" | "byEvent">,
  { database, key }: { readonly database: number; readonly key: Uint8Array },
  event: string,
): void {
  if (byKey) {
    const channel = fromLatin1(`__keyspace@${database}__:${latin1(key)}`);
    channels.deliver("channel", channel, fromLatin1(event));
  }
  if (byEvent) channels.deliver("channel", fromLatin1(`__keyevent@${database}__:${event}`), key);
}
