// LATENCY: returns empty results. Latency is not monitored, and latency-monitor-threshold is always
// 0.

import { CommandError } from "../../store/commands/command.ts";
import { container, type SessionCommand, subcommand } from "../session-command.ts";

const FAMILY = { group: "server", flags: ["admin", "noscript", "loading", "stale"] } as const;

export const latency: SessionCommand = container(
  {
    name: "latency",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "2.8.13",
    summary: "The monitor of latency events, which is always empty.",
  },
  [
    subcommand(
      FAMILY,
      { name: "latest", arity: 2, since: "2.8.13", summary: "Returns an empty list." },
      ({ reply }) => {
        reply.array(0);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "history",
        arity: 3,
        syntax: "event",
        since: "2.8.13",
        summary: "Returns an empty list.",
      },
      ({ reply }) => {
        reply.array(0);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "reset",
        arity: -2,
        syntax: "[event [event ...]]",
        since: "2.8.13",
        summary: "Returns 0: there is nothing to reset.",
      },
      ({ reply }) => {
        reply.integer(0);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "doctor",
        arity: 2,
        since: "2.8.13",
        summary: "Says that nothing is monitored, and what to look at instead.",
      },
      ({ reply }) => {
        reply.verbatim("txt", NOT_MONITORED);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "graph",
        arity: 3,
        syntax: "event",
        since: "2.8.13",
        summary: "Refused: there are no samples of any event.",
      },
      ({ args }) => {
        throw new CommandError(`ERR No samples available for event '${args.text(2)}'`);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "histogram",
        arity: -2,
        syntax: "[command [command ...]]",
        since: "7.0.0",
        summary: "Returns an empty map: latencies per command are not tracked.",
      },
      ({ reply }) => {
        reply.map(0);
      },
    ),
  ],
);

const NOT_MONITORED =
  "Latency events are not monitored here. INFO commandstats has the mean time of each command, and /metrics (--stats-listen) the distribution of all.\n";
