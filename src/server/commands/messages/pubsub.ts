// PUBSUB: reports active channels and subscriber counts.

import { fromLatin1 } from "../../../base/latin1.ts";
import type { SubscriptionKind } from "../../../cluster/messages/audience.ts";
import { databaseOfChannel } from "../../../engine/permissions/databases-of.ts";
import { Glob } from "../../../store/glob.ts";
import {
  container,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../../session-command.ts";

const FAMILY = { group: "pubsub", flags: ["pubsub", "loading", "stale"] } as const;

export const pubsub: SessionCommand = container(
  {
    name: "pubsub",
    group: "pubsub",
    since: "2.8.0",
    summary: "Reports active channels and subscriber counts.",
  },
  [
    namesOf("channel", {
      name: "channels",
      since: "2.8.0",
      summary: "Lists the channels that have subscribers, optionally filtered by a pattern.",
    }),
    subcommand(
      FAMILY,
      {
        name: "numpat",
        arity: 2,
        since: "2.8.0",
        summary: "Counts the distinct patterns that have subscribers.",
      },
      (call) => {
        call.reply.integer(countsFor(call, "pattern").size);
      },
    ),
    countsOf("channel", {
      name: "numsub",
      syntax: "[channel [channel ...]]",
      since: "2.8.0",
      summary: "Counts the subscribers of each given channel.",
    }),
    namesOf("shard", {
      name: "shardchannels",
      since: "7.0.0",
      summary: "Lists the shard channels that have subscribers, optionally filtered by a pattern.",
    }),
    countsOf("shard", {
      name: "shardnumsub",
      syntax: "[shardchannel [shardchannel ...]]",
      since: "7.0.0",
      summary: "Counts the subscribers of each given shard channel.",
    }),
  ],
);

type Facts = Pick<SessionCommand, "name" | "syntax" | "since" | "summary">;

const countsFor = ({ host, session }: SessionCall, kind: SubscriptionKind) =>
  host.channels.counts(kind, host.clustering.shares.scopeOf(session));

/** The channel of a keyspace notification contains a key, so it belongs to the key's database. */
function isVisible({ permissions }: SessionCall["session"], channel: string): boolean {
  const database = permissions && databaseOfChannel(channel);
  return database === undefined || permissions!.selectorsIn(database).length !== 0;
}

function namesOf(kind: SubscriptionKind, facts: Omit<Facts, "syntax">): SessionCommand {
  const complexity = "O(N) where N is the number of channels.";
  return subcommand(FAMILY, { ...facts, arity: -2, syntax: "[pattern]", complexity }, (call) => {
    const { args, reply } = call;
    const names = [...countsFor(call, kind).keys()]
      .filter((name) => isVisible(call.session, name))
      .map(fromLatin1);
    const pattern = args.length > 2 ? new Glob(args.bytes(2)) : undefined;
    const found = pattern === undefined ? names : names.filter((name) => pattern.matches(name));
    reply.array(found.length);
    for (const name of found) reply.bulk(name);
  });
}

function countsOf(kind: SubscriptionKind, facts: Facts): SessionCommand {
  const complexity = "O(N) where N is the number of requested channels.";
  return subcommand(
    FAMILY,
    { ...facts, arity: -2, complexity },
    ({ host, session, args, reply }) => {
      const scope = host.clustering.shares.scopeOf(session);
      reply.array((args.length - 2) * 2);
      for (let i = 2; i < args.length; i++) {
        reply.bulk(args.view(i));
        const name = args.text(i);
        reply.integer(isVisible(session, name) ? host.channels.count(kind, name, scope) : 0);
      }
    },
  );
}
