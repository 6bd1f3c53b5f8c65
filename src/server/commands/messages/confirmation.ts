// The confirmation that the SUBSCRIBE and UNSUBSCRIBE commands send for each channel or pattern.

import type { SubscriptionKind } from "../../../cluster/messages/audience.ts";
import type { RespWriter } from "../../../codec/resp-writer.ts";
import type { Subscriber } from "../../messages/subscriber.ts";

/** Writes one confirmation, including the client's remaining number of subscriptions. */
export function writeConfirmation(
  reply: RespWriter,
  subscriber: Subscriber | undefined,
  about: {
    /** The command name in lower case. */
    readonly commandName: string;
    readonly kind: SubscriptionKind;
    /** The channel or pattern. Undefined if there was nothing to unsubscribe from. */
    readonly name: Uint8Array | undefined;
  },
): void {
  reply.push(3);
  reply.latin1(about.commandName);
  if (about.name === undefined) reply.null();
  else reply.bulk(about.name);
  const { channel, pattern, shard } = subscriber?.names ?? NOTHING;
  reply.integer(about.kind === "shard" ? shard.size : channel.size + pattern.size);
}

const NOTHING = { channel: { size: 0 }, pattern: { size: 0 }, shard: { size: 0 } };
