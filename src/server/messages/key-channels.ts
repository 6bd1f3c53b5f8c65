/**
 * Redis's channels of keys.
 *
 *   __keyspace@DATABASE__:KEY   EVENT        __keyevent@DATABASE__:EVENT   KEY
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Channels } from "./channels.ts";
import type { WantedEvents } from "./event-classes.ts";

/** Tells those who listen what has become of a key, on the channels that are wanted. */
export function tellOfKey(
  channels: Pick<Channels, "tell">,
  { byKey, byEvent }: Pick<WantedEvents, "byKey" | "byEvent">,
  { database, key }: { readonly database: number; readonly key: Uint8Array },
  event: string,
): void {
  if (byKey) {
    const channel = fromLatin1(`__keyspace@${database}__:${latin1(key)}`);
    channels.tell("channel", channel, fromLatin1(event));
  }
  if (byEvent) channels.tell("channel", fromLatin1(`__keyevent@${database}__:${event}`), key);
}
