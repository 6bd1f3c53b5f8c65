// UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE: end some or all of a client's subscriptions.

import { fromLatin1 } from "../../../base/latin1.ts";
import type { SubscriptionKind } from "../../../cluster/messages/audience.ts";
import { NO_KEYS } from "../../../store/command.ts";
import type { SessionCommand } from "../../session-command.ts";
import { writeConfirmation } from "./confirmation.ts";

export const unsubscribe = unsubscribing("channel", {
  name: "unsubscribe",
  syntax: "[channel [channel ...]]",
  since: "2.0.0",
  summary: "Unsubscribes from the given channels, or from all channels.",
});

export const punsubscribe = unsubscribing("pattern", {
  name: "punsubscribe",
  syntax: "[pattern [pattern ...]]",
  since: "2.0.0",
  summary: "Unsubscribes from the given patterns, or from all patterns.",
});

export const sunsubscribe = unsubscribing("shard", {
  name: "sunsubscribe",
  syntax: "[shardchannel [shardchannel ...]]",
  since: "7.0.0",
  summary: "Unsubscribes from the given shard channels, or from all shard channels.",
});

function unsubscribing(
  kind: SubscriptionKind,
  facts: Pick<SessionCommand, "name" | "syntax" | "since" | "summary">,
): SessionCommand {
  const commandName = facts.name;
  return {
    ...facts,
    arity: -1,
    flags: ["pubsub", "noscript", "loading", "stale"],
    keys: NO_KEYS,
    group: "pubsub",
    complexity: "O(N) where N is the number of channels.",
    ofConnection: true,
    isForAnyTicket: true,
    run({ host, session, args, reply }) {
      const { subscriber } = session;
      const channels = host.clustering.channelsOf(session);
      const given = Array.from({ length: args.length - 1 }, (_, i) => args.text(i + 1));
      const names = given.length === 0 ? [...(subscriber?.names[kind] ?? [])] : given;
      for (const name of names) {
        if (subscriber !== undefined) channels.unsubscribe(subscriber, kind, name);
        writeConfirmation(reply, subscriber, { commandName, kind, name: fromLatin1(name) });
      }
      if (names.length === 0)
        writeConfirmation(reply, subscriber, { commandName, kind, name: undefined });
      session.noteSubscriptions();
    },
  };
}
