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
    summary: "Returns empty results, because latency is not monitored.",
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
        summary: "Returns 0, because no latency events are recorded.",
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
        summary: "Explains that latency is not monitored, and names the alternatives.",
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
        summary: "Returns an error, because no latency samples are recorded.",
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
        summary: "Returns an empty map, because per-command latencies are not tracked.",
      },
      ({ reply }) => {
        reply.map(0);
      },
    ),
  ],
);

const NOT_MONITORED =
  "Latency events are not monitored here. See INFO commandstats for the mean time of each command, and /metrics (--stats-listen) for the overall distribution.\n";
