// Combines the replies of a machine's members, with one function for each scope.

import { latin1 } from "../../base/latin1.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { contentOf, integerOf, isError, itemEnd, itemsOf } from "../../engine/encoded-replies.ts";
import type { MemberScope } from "../../store/command.ts";
import type { CommandLog } from "../latency/command-log.ts";
import { MAX_SAMPLES } from "../latency/latency-event.ts";
import type { CommandHost } from "../session-command.ts";
import { sum } from "./merge-info.ts";
import type { Answers, CommandResult } from "./messages.ts";

interface MergeInput {
  readonly host: CommandHost;
  /** The command in lower case. */
  readonly words: readonly string[];
  /** Both are in the order of the members. */
  readonly results: Answers<CommandResult>["results"];
  readonly replies: readonly Uint8Array[];
}

type Merge = (input: MergeInput, to: RespWriter) => void;

const DEFAULT_LOG_COUNT = 10;
const LF = 10;
const VERBATIM = 61;

/** Returns the text of a bulk or verbatim string. */
export const textOf = (reply: Uint8Array): string =>
  decodeUtf8(contentOf(reply).subarray(reply[0] === VERBATIM ? "txt:".length : 0));

/** Returns the log that a valid SLOWLOG or COMMANDLOG command reads. */
export function logOf({ timings: { logs } }: CommandHost, words: readonly string[]): CommandLog {
  return words[0] === "slowlog" ? logs.slow : logs[words.at(-1) as keyof typeof logs];
}

/** Returns the encoded keys and values of a map in either protocol. */
function pairsOf(map: Uint8Array): [Uint8Array, Uint8Array][] {
  const pairs: [Uint8Array, Uint8Array][] = [];
  for (let at = map.indexOf(LF) + 1; at < map.length;) {
    const middle = itemEnd(map, at);
    const end = itemEnd(map, middle);
    pairs.push([map.subarray(at, middle), map.subarray(middle, end)]);
    at = end;
  }
  return pairs;
}

/** Groups values by a name that is encoded as a bulk string. */
function byName<T>(pairs: readonly (readonly [Uint8Array, T])[]): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const [encoded, value] of pairs) {
    const name = latin1(contentOf(encoded));
    groups.set(name, [...(groups.get(name) ?? []), value]);
  }
  return groups;
}

/** Numbers the entries of all members in the order of time, as one log would. */
const logEntries: Merge = ({ host, words, results }, to) => {
  const asked = Number(words[2] ?? DEFAULT_LOG_COUNT);
  const { maxEntries } = logOf(host, words);
  const entries = results
    .flatMap(({ result: { reply, log } }) =>
      itemsOf(reply).map((entry, i) => ({ entry, time: log!.times[i]! })),
    )
    .sort((one, other) => other.time - one.time)
    .slice(0, asked < 0 ? maxEntries : Math.min(asked, maxEntries));
  let id = sum(results.map(({ result }) => result.log!.total));
  to.array(entries.length);
  for (const { entry } of entries) {
    const fields = itemsOf(entry);
    to.array(fields.length);
    to.integer(--id);
    for (const field of fields.slice(1)) to.raw(field);
  }
};

const denials: Merge = ({ words, replies }, to) => {
  const updatedAt = (entry: Uint8Array) =>
    integerOf(byName(pairsOf(entry)).get("timestamp-last-updated")![0]!);
  const entries = replies
    .flatMap(itemsOf)
    .map((entry) => ({ entry, time: updatedAt(entry) }))
    .sort((one, other) => other.time - one.time)
    .slice(0, Number(words[2] ?? DEFAULT_LOG_COUNT));
  to.array(entries.length);
  for (const { entry } of entries) to.raw(entry);
};

const latestSpikes: Merge = ({ replies }, to) => {
  const rows = replies.flatMap(itemsOf).map(itemsOf);
  const events = byName(rows.map(([name, ...numbers]) => [name!, numbers.map(integerOf)] as const));
  to.array(events.size);
  for (const [name, spikes] of events) {
    const [time, ms] = spikes.sort((one, other) => other[0]! - one[0]! || other[1]! - one[1]!)[0]!;
    to.array(4);
    to.bulk(name);
    to.integer(time!);
    to.integer(ms!);
    to.integer(Math.max(...spikes.map(([, , maxMs]) => maxMs!)));
  }
};

/** Lists the highest spike of each second. */
const spikeHistory: Merge = ({ replies }, to) => {
  const highest = new Map<number, number>();
  for (const sample of replies.flatMap(itemsOf)) {
    const [time, ms] = itemsOf(sample).map(integerOf);
    highest.set(time!, Math.max(ms!, highest.get(time!) ?? 0));
  }
  const samples = [...highest].sort(([one], [other]) => one - other).slice(-MAX_SAMPLES);
  to.array(samples.length);
  for (const sample of samples) {
    to.array(2);
    for (const number of sample) to.integer(number);
  }
};

const histograms: Merge = ({ replies }, to) => {
  const commands = byName(replies.flatMap(pairsOf));
  to.map(commands.size);
  for (const [name, reports] of commands) {
    const fields = byName(reports.flatMap(pairsOf));
    const members = fields
      .get("histogram_usec")!
      .map((steps) => pairsOf(steps).map((step) => step.map(integerOf)));
    const bounds = [...new Set(members.flat().map(([bound]) => bound!))].sort((a, b) => a - b);
    to.bulk(name);
    to.map(2);
    to.bulk("calls");
    to.integer(sum(fields.get("calls")!.map(integerOf)));
    to.bulk("histogram_usec");
    to.map(bounds.length);
    for (const bound of bounds) {
      const reached = members.map((steps) => steps.filter(([own]) => own! <= bound).at(-1));
      to.integer(bound);
      to.integer(sum(reached.map((step) => step?.[1] ?? 0)));
    }
  }
};

const memoryStats: Merge = ({ replies }, to) => {
  const fields = byName(replies.flatMap(pairsOf));
  const total = (name: string) => sum(fields.get(name)!.map(integerOf));
  const keys = total("keys.count");
  const used = total("dataset.bytes") + total("overhead.hashtable.main");
  to.map(fields.size);
  for (const name of fields.keys()) {
    to.bulk(name);
    to.integer(name === "keys.bytes-per-key" ? keys && Math.floor(used / keys) : total(name));
  }
};

/** Lists the text of each member that has one, unless all texts are equal. */
const reports: Merge = ({ results, replies }, to) => {
  if (new Set(replies.map((reply) => latin1(reply))).size === 1) return to.raw(replies[0]!);
  const texts = results.flatMap(({ member, result: { reply } }) =>
    isError(reply) ? [] : `Member ${member}:\n${textOf(reply)}`,
  );
  to.verbatim("txt", texts.join("\n"));
};

export type MergedScope = Exclude<MemberScope, "any" | "owner" | "info" | "monitor" | "redirect">;

export const MERGES: Readonly<Record<MergedScope, Merge>> = {
  all: ({ replies }, to) => to.raw(replies[0]!),
  sum: ({ replies }, to) => to.integer(sum(replies.map(integerOf))),
  max: ({ replies }, to) => to.integer(Math.max(...replies.map(integerOf))),
  lines: ({ replies }, to) => to.verbatim("txt", replies.map(textOf).join("")),
  logLength: ({ host, words, replies }, to) =>
    to.integer(Math.min(sum(replies.map(integerOf)), logOf(host, words).maxEntries)),
  logEntries,
  denials,
  latestSpikes,
  spikeHistory,
  histograms,
  memoryStats,
  reports,
};
