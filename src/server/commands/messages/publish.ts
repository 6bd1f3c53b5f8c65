// PUBLISH, SPUBLISH: all who have subscribed to a channel are sent a message.

import { RingletError } from "../../../base/errors.ts";
import { CommandError, NO_KEYS } from "../../../store/commands/command.ts";
import type { SessionCommand } from "../../session-command.ts";

export const publish = publishing("channel", {
  name: "publish",
  syntax: "channel message",
  since: "2.0.0",
  complexity: "O(N + M), N being the number of subscribers, M that of all patterns",
  summary:
    "Sends a message to all who have subscribed to a channel, and returns how many they are.",
});

export const spublish = publishing("shard", {
  name: "spublish",
  syntax: "shardchannel message",
  since: "7.0.0",
  complexity: "O(N), N being the number of subscribers",
  summary: "The same as PUBLISH for channels that SSUBSCRIBE subscribes to.",
});

function publishing(
  kind: "channel" | "shard",
  facts: Pick<SessionCommand, "name" | "syntax" | "since" | "complexity" | "summary">,
): SessionCommand {
  return {
    ...facts,
    arity: 3,
    flags: ["pubsub", "loading", "stale", "fast"],
    keys: NO_KEYS,
    group: "pubsub",
    isAllowed: ({ write }, args) => write.has(args.text(1)),
    run({ host, args, reply }) {
      try {
        reply.integer(host.channels.publish(kind, args.view(1), args.view(2)));
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        throw new CommandError(`ERR ${error.message}`);
      }
    },
  };
}
