// SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE: subscribe a client to channels or patterns.

import type { SubscriptionKind } from "../../../cluster/messages/audience.ts";
import { CommandError, NO_KEYS } from "../../../store/command.ts";
import { MAX_OPEN_SUBSCRIPTIONS } from "../../clustering/open-sentinel.ts";
import { Subscriber, subscriptionNeed } from "../../messages/subscriber.ts";
import type { SessionCommand } from "../../session-command.ts";
import { writeConfirmation } from "./confirmation.ts";

export const subscribe = subscribing("channel", {
  name: "subscribe",
  syntax: "channel [channel ...]",
  since: "2.0.0",
  summary: "Subscribes this connection to one or more channels.",
});

export const psubscribe = subscribing("pattern", {
  name: "psubscribe",
  syntax: "pattern [pattern ...]",
  since: "2.0.0",
  summary: "Subscribes this connection to all channels that match one or more patterns.",
});

export const ssubscribe = subscribing("shard", {
  name: "ssubscribe",
  syntax: "shardchannel [shardchannel ...]",
  since: "7.0.0",
  summary: "Subscribes this connection to shard channels, which receive the messages of SPUBLISH.",
});

function requireBelowLimit(subscriber: Subscriber | undefined, added: number): void {
  const held = subscriber ? subscriber.names.channel.size + subscriber.names.pattern.size : 0;
  if (held + added <= MAX_OPEN_SUBSCRIPTIONS) return;
  throw new CommandError(
    `ERR a connection to the Sentinel port can have at most ${MAX_OPEN_SUBSCRIPTIONS} subscriptions; none was added. Use PSUBSCRIBE *`,
  );
}

function subscribing(
  kind: SubscriptionKind,
  facts: Pick<SessionCommand, "name" | "syntax" | "since" | "summary">,
): SessionCommand {
  return {
    ...facts,
    arity: -2,
    flags: ["pubsub", "noscript", "loading", "stale"],
    keys: NO_KEYS,
    group: "pubsub",
    complexity: "O(N) where N is the number of channels.",
    ofConnection: true,
    needs: (args) =>
      Array.from({ length: args.length - 1 }, (_, i) => subscriptionNeed(kind, args.text(i + 1))),
    run({ host, session, args, reply }) {
      if (host.clustering.ports.isOpenSentinel(session))
        requireBelowLimit(session.subscriber, args.length - 1);
      const channels = host.clustering.channelsOf(session);
      session.subscriber ??= new Subscriber(host.clients.get(session.facts.id)!, channels);
      for (let i = 1; i < args.length; i++) {
        channels.subscribe(session.subscriber, kind, args.text(i));
        writeConfirmation(reply, session.subscriber, {
          commandName: facts.name,
          kind,
          name: args.view(i),
        });
      }
      session.noteSubscriptions();
    },
  };
}
