// Combines the INFO texts of a machine's members. A field without a rule here has the value of the
// client's own member.

import { fragmentationLines } from "../commands/info/memory.ts";
import { humanBytes } from "../commands/info/section.ts";

export interface ServerFacts {
  readonly processId: number;
  readonly port: number;
  readonly maxMemoryBytes: number;
  /** The members that have not answered. */
  readonly missing: readonly number[];
  isStrict(database: number): boolean;
}

type Fields = Map<string, string>;

/** The sections whose numbers are added up, except for the fields that every member has in full. */
const ADDED_SECTIONS: ReadonlySet<string> = new Set([
  "Clients",
  "Memory",
  "Stats",
  "CPU",
  "Search",
]);
const ADDED_FIELDS =
  /^(rdb_changes_|rdb_last_load_|current_save_|aof_(current_size|base_size|unsynced_|rewrites$|pending_|delayed_))/;
const LARGEST_FIELDS =
  /^(client_recent_max_|paused_timeout_|number_of_|aof_rewrite_|kernel_memory_full|search_(number_of|building)_)/;
/** Durations, shares and facts about the machine, which are not added up either. */
const LARGEST_MEASURES =
  /_(rewrite_time_sec|consecutive_failures|exceeded_time|stale_perc|fork_perc|duration_usec|system_memory)$/;
/** The sections with one line of name=value pairs for each command, error or database. */
const LISTS: ReadonlySet<string> = new Set([
  "Commandstats",
  "Errorstats",
  "Latencystats",
  "Keyspace",
]);
/** These sections come from the first member, so that every connection sees one identity. */
const IDENTITY: ReadonlySet<string> = new Set(["Server", "Replication"]);

export const sum = (numbers: readonly number[]): number =>
  numbers.reduce((total, number) => total + number, 0);

/** `texts` are in the order of the members, and include `ownText`. */
export function mergeInfo(ownText: string, texts: readonly string[], server: ServerFacts): string {
  const members = texts.map(parse);
  const sections = [...parse(ownText)].map(([title, own], index) => {
    const all = members.flatMap((member) => member.get(title) ?? []);
    const fields = LISTS.has(title)
      ? mergeList(title, all)
      : mergeFields(title, IDENTITY.has(title) ? all[0]! : own, all);
    if (title === "Server") {
      fields.set("process_id", `${server.processId}`).set("tcp_port", `${server.port}`);
    } else if (title === "Memory") completeMemory(fields, own, server);
    else if (title === "Keyspace") restoreStrictCounts(fields, own, server);
    if (index === 0 && server.missing.length > 0) {
      fields.set("local_members_not_counted", server.missing.join(","));
    }
    return `# ${title}\r\n${[...fields].map(([name, value]) => `${name}:${value}\r\n`).join("")}`;
  });
  return sections.join("\r\n");
}

function parse(text: string): Map<string, Fields> {
  const sections = new Map<string, Fields>();
  for (const section of text.split(/^# /m).slice(1)) {
    const [title, ...lines] = section.split("\r\n");
    sections.set(title!, fieldsOf(lines.filter(Boolean), ":"));
  }
  return sections;
}

function fieldsOf(pairs: readonly string[], separator: string): Fields {
  return new Map(
    pairs.map((pair) => {
      const at = pair.indexOf(separator);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}

const valuesOf = (all: readonly Fields[], name: string): string[] =>
  all.flatMap((fields) => fields.get(name) ?? []);

/** Formats a number with as many decimals as `example`. */
const formatLike = (example: string, number: number): string =>
  number.toFixed(example.split(".")[1]?.length ?? 0);

function mergeFields(title: string, base: Fields, all: readonly Fields[]): Fields {
  const merge = (name: string, value: string): string => {
    const values = valuesOf(all, name);
    if (name.endsWith("_status") && values.includes("err")) return "err";
    const numbers = values.map(Number);
    // The counts of channels and patterns already cover the cluster.
    if (numbers.some(Number.isNaN) || /^pubsub.*_(channels|patterns)$/.test(name)) return value;
    if (name.startsWith("uptime_")) return `${Math.min(...numbers)}`;
    if (LARGEST_FIELDS.test(name) || LARGEST_MEASURES.test(name)) {
      return formatLike(value, Math.max(...numbers));
    }
    const isAdded = ADDED_SECTIONS.has(title) || ADDED_FIELDS.test(name);
    return isAdded ? formatLike(value, sum(numbers)) : value;
  };
  return new Map([...base].map(([name, value]) => [name, merge(name, value)]));
}

function mergeList(title: string, all: readonly Fields[]): Fields {
  const names = [...new Set(all.flatMap((fields) => [...fields.keys()]))];
  if (title === "Keyspace") names.sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  return new Map(names.map((name) => [name, mergePairs(title, valuesOf(all, name))]));
}

function mergePairs(title: string, lines: readonly string[]): string {
  const all = lines.map((line) => fieldsOf(line.split(","), "="));
  const numbersOf = (name: string) => valuesOf(all, name).map(Number);
  const per = (total: number, name: string) => total / Math.max(1, sum(numbersOf(name)));
  const merge = (name: string): number => {
    // No percentile of all calls is higher than that of the slowest member.
    if (title === "Latencystats") return Math.max(...numbersOf(name));
    if (name === "usec_per_call") return per(sum(numbersOf("usec")), "calls");
    if (name !== "avg_ttl") return sum(numbersOf(name));
    const expires = numbersOf("expires");
    return per(sum(numbersOf(name).map((ttl, i) => ttl * expires[i]!)), "expires");
  };
  return [...all[0]!].map(([name, value]) => `${name}=${formatLike(value, merge(name))}`).join(",");
}

/** The client's member has counted the strict databases as a whole, so they are not added up. */
function restoreStrictCounts(fields: Fields, own: Fields, server: ServerFacts): void {
  for (const name of fields.keys()) {
    if (name.startsWith("db") && !server.isStrict(Number(name.slice(2)))) continue;
    if (own.has(name)) fields.set(name, own.get(name)!);
    else fields.delete(name);
  }
}

/** Computes the fields that follow from the totals. */
function completeMemory(fields: Fields, own: Fields, server: ServerFacts): void {
  const number = (name: string) => Number(fields.get(name));
  const percent = (part: string, whole: string) =>
    `${((100 * number(part)) / Math.max(1, number(whole))).toFixed(2)}%`;
  fields.set("maxmemory", `${server.maxMemoryBytes}`);
  for (const name of fields.keys()) {
    if (name.endsWith("_human")) fields.set(name, humanBytes(number(name.replace("_human", ""))));
  }
  fields.set("used_memory_peak_perc", percent("used_memory", "used_memory_peak"));
  fields.set("used_memory_dataset_perc", percent("used_memory_dataset", "used_memory"));
  for (const [name, value] of fragmentationLines(number)) fields.set(name, `${value}`);
  // An import checks that one member's part of a file fits into that member's share.
  for (const name of ["used_memory", "allocator_active", "maxmemory"])
    fields.set(`member_${name}`, own.get(name)!);
}
