// Publishes the message of a client's PUBLISH or SPUBLISH.

import { RingletError } from "../../base/errors.ts";
import { CommandError } from "../../store/command.ts";
import type { Channels } from "./channels.ts";

/** Returns the number of recipients. Throws CommandError if the message is too long. */
export function publishMessage(
  channels: Pick<Channels, "publish">,
  kind: "channel" | "shard",
  channel: Uint8Array,
  text: Uint8Array,
): number {
  try {
    return channels.publish(kind, channel, text);
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new CommandError(`ERR ${error.message}`);
  }
}
