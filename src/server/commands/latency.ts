// LATENCY: reports the events of the latency monitor, and the latency histograms of commands.

import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { doctorReport, graphOf } from "../latency/latency-reports.ts";
import { container, type SessionCommand, subcommand } from "../session-command.ts";

const FAMILY = { group: "server", flags: ["admin", "noscript", "loading", "stale"] } as const;

export const latency: SessionCommand = container(
  {
    name: "latency",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "2.8.13",
    summary: "Reports the node's latency spikes, and the latency distribution of each command.",
  },
  [
    subcommand(
      FAMILY,
      {
        name: "latest",
        scope: "latestSpikes",
        arity: 2,
        shards: "first",
        since: "2.8.13",
        summary:
          "Returns the time and latency of each event's last spike, and its highest latency.",
      },
      ({ host, reply }) => {
        reply.array(host.timings.events.size);
        for (const [name, { samples, maxMs }] of host.timings.events) {
          const { time, ms } = samples.at(-1)!;
          reply.array(4);
          reply.bulk(name);
          for (const number of [time, ms, maxMs]) reply.integer(number);
        }
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "history",
        scope: "spikeHistory",
        arity: 3,
        shards: "first",
        syntax: "event",
        since: "2.8.13",
        summary: "Returns the time and latency of an event's last 160 spikes.",
      },
      ({ host, args, reply }) => {
        const samples = host.timings.events.get(args.word(2))?.samples ?? [];
        reply.array(samples.length);
        for (const { time, ms } of samples) {
          reply.array(2);
          reply.integer(time);
          reply.integer(ms);
        }
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "reset",
        scope: "max",
        arity: -2,
        shards: "max",
        syntax: "[event [event ...]]",
        since: "2.8.13",
        summary: "Deletes the given events or all events, and returns their number.",
      },
      ({ host, args, reply }) => {
        const { events } = host.timings;
        const names = args.length === 2 ? [...events.keys()] : namesIn(args);
        reply.integer(names.filter((name) => events.delete(name)).length);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "doctor",
        scope: "reports",
        arity: 2,
        shards: "first",
        since: "2.8.13",
        summary: "Summarizes the events as text.",
      },
      ({ host: { timings, settings }, reply }) => {
        reply.verbatim("txt", doctorReport(timings.events, settings.get("latencyMonitorMs")));
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "graph",
        scope: "reports",
        arity: 3,
        shards: "first",
        syntax: "event",
        since: "2.8.13",
        summary: "Draws the spikes of an event as text.",
      },
      ({ host, args, reply }) => {
        const event = host.timings.events.get(args.word(2));
        if (event === undefined) {
          throw new CommandError(`ERR No samples available for event '${args.text(2)}'`);
        }
        reply.verbatim("txt", graphOf(args.word(2), event));
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "histogram",
        scope: "histograms",
        arity: -2,
        shards: "first",
        syntax: "[command [command ...]]",
        since: "7.0.0",
        complexity: "O(N) where N is the number of commands.",
        summary:
          "Returns the cumulative latency histogram of the given commands or of all commands.",
      },
      ({ host, args, reply }) => {
        const asked = new Set(namesIn(args));
        const isAsked = (name: string) =>
          asked.size === 0 || asked.has(name) || asked.has(name.split("|")[0]!);
        const found = [...host.timings.byCommand].filter(
          ([name, { calls }]) => calls !== 0 && isAsked(name),
        );
        reply.map(found.length);
        for (const [name, durations] of found) {
          const steps = durations.cumulative();
          reply.bulk(name);
          reply.map(2);
          reply.bulk("calls");
          reply.integer(durations.calls);
          reply.bulk("histogram_usec");
          reply.map(steps.length);
          for (const number of steps.flat()) reply.integer(number);
        }
      },
    ),
  ],
);

const namesIn = (args: Arguments): string[] =>
  Array.from({ length: args.length - 2 }, (_, index) => args.word(index + 2));
