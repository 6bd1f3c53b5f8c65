// The parameters that CONFIG GET and SET know: settings of the node by Redis's names, or by their flags' where Redis has none, and
// what tools ask for that never changes here, as constants.

import { formatSetting, parseBytes } from "../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../base/settings/setting-table.ts";
import { parseSetting, SettingError, type Settings } from "../base/settings/settings.ts";
import { eventLetters } from "./messages/event-classes.ts";

/** A parameter. Its names are in lower case. */
export interface Parameter {
  /** Two names of the same thing (an old and a new one) have the same subject. */
  readonly subject: string;
  read(settings: Settings): string;
  /** What setting it to `text` changes. Throws SettingError or FixedParameter. */
  parse(text: string): Partial<SettingValues>;
  /** What the log says when it is set to `text`; undefined: nothing. */
  warning?(text: string): string | undefined;
}

/** A parameter that cannot be set to something else. */
export class FixedParameter extends Error {}

/** A parameter that is what it is; `why`: it cannot be changed. */
export function fixedParameter(name: string, value: string, why: string): Parameter {
  return {
    subject: name,
    read: () => value,
    parse: (text) => {
      if (text !== value) throw new FixedParameter(why);
      return {};
    },
  };
}

const DATA_FLAG = "what keeps the data is --data, when the node starts";

/** What Redis calls these, what they always are here, and why. */
const FIXED: readonly (readonly [name: string, value: string, why: string])[] = [
  ["save", "", DATA_FLAG],
  ["databases", "16", "can't set immutable config: there are always 16"],
  ["daemonize", "no", "can't set immutable config: a node never goes to the background by itself"],
  ["hz", "10", "background work always runs 10 times a second"],
  ["maxmemory-samples", "10", "eviction always compares 10 keys"],
  ["maxmemory-clients", "0", "limit clients with client-output-buffer-limit instead"],
  [
    "activedefrag",
    "no",
    "memory is always compacted as it is written; there is nothing to turn on",
  ],
  ["lazyfree-lazy-eviction", "no", "memory is freed at once, at a cost that does not depend on it"],
  ["lazyfree-lazy-expire", "no", "memory is freed at once, at a cost that does not depend on it"],
  [
    "lazyfree-lazy-server-del",
    "no",
    "memory is freed at once, at a cost that does not depend on it",
  ],
  ["lazyfree-lazy-user-del", "no", "memory is freed at once, at a cost that does not depend on it"],
  [
    "lazyfree-lazy-user-flush",
    "no",
    "memory is freed at once, at a cost that does not depend on it",
  ],
  ["slowlog-log-slower-than", "-1", "slow commands are not logged"],
  ["slowlog-max-len", "0", "slow commands are not logged"],
  ["latency-monitor-threshold", "0", "latency events are not monitored"],
  ["latency-tracking", "no", "latencies per command are not tracked"],
  ["min-replicas-to-write", "0", "there are no replicas of Redis's kind"],
  ["replica-read-only", "yes", "there are no replicas of Redis's kind"],
  ["replicaof", "", "there are no replicas of Redis's kind"],
  ["slaveof", "", "there are no replicas of Redis's kind"],
  ["io-threads", "1", "can't set immutable config: one thread answers all clients"],
];

function parameters(): [string, Parameter][] {
  const rows: [string, Parameter][] = FIXED.map(([name, value, why]) => [
    name,
    fixedParameter(name, value, why),
  ]);
  rows.push(["appendonly", APPEND_ONLY], ["list-compress-depth", LIST_COMPRESSION]);
  for (const setting of settingNames) {
    const facts = SETTINGS[setting];
    const parameter = WRITTEN_OTHERWISE[setting] ?? settingParameter(setting);
    if ("redisNames" in facts) {
      for (const name of facts.redisNames) rows.push([name, parameter]);
    } else if ("flag" in facts) rows.push([facts.flag, parameter]);
  }
  return rows;
}

function settingParameter(setting: SettingName): Parameter {
  return {
    subject: setting,
    read: (settings) => formatSetting(settings.get(setting)),
    parse: (text) => ({ [setting]: parseSetting(setting, text) }),
  };
}

/** Whether the node has a directory for its data. */
const APPEND_ONLY: Parameter = {
  subject: "appendonly",
  read: (settings) => (settings.get("dataFolder") === "" ? "no" : "yes"),
  parse: (text) => {
    if (text !== "no") throw new FixedParameter(DATA_FLAG);
    return { dataFolder: "" };
  },
};

/** No reply depends on it, so programs that tune their server need not fail. */
const LIST_COMPRESSION: Parameter = {
  subject: "list-compress-depth",
  read: () => "0",
  parse: (text) => {
    if (/^\d+$/.test(text)) return {};
    throw new FixedParameter("argument couldn't be parsed into an integer");
  },
  warning: (text) =>
    Number(text) === 0
      ? undefined
      : "A client has set list-compress-depth. It stays 0: lists are not compressed, and may take more memory than in Redis.",
};

/** "<class> <hard> <soft> <seconds> …", with hard limits only. */
const OUTPUT_LIMIT: Parameter = {
  subject: "outputLimitBytes",
  read: (settings) =>
    `normal ${settings.get("outputLimitBytes")} 0 0 pubsub ${settings.get("subscriberLimitBytes")} 0 0`,
  parse: (text) => {
    const words = text.trim().split(/\s+/);
    if (words.length % 4 !== 0) {
      throw limitError("Wrong number of arguments in buffer limit configuration.");
    }
    let changes: Partial<SettingValues> = {};
    for (let i = 0; i < words.length; i += 4) {
      changes = { ...changes, ...parseLimit(words.slice(i, i + 4)) };
    }
    return changes;
  },
};

function parseLimit([name, hardText, softText, secondsText]: string[]): Partial<SettingValues> {
  const hard = parseBytes(hardText!);
  const soft = parseBytes(softText!);
  if (hard === undefined || soft === undefined || !/^\d+$/.test(secondsText!)) {
    throw limitError("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
  }
  const setting = LIMITED[name!.toLowerCase()];
  if (setting === undefined) {
    throw limitError("Invalid client class specified in buffer limit configuration.");
  }
  if (setting === "none") {
    throw limitError("ringlet has clients of the classes normal and pubsub only");
  }
  if (soft !== 0) throw limitError("ringlet has hard limits only: the soft one must be 0");
  return { [setting]: hard };
}

/** By class of clients. */
const LIMITED: Readonly<Record<string, "outputLimitBytes" | "subscriberLimitBytes" | "none">> = {
  normal: "outputLimitBytes",
  pubsub: "subscriberLimitBytes",
  slave: "none",
  replica: "none",
};

const limitError = (reason: string) => new SettingError("outputLimitBytes", reason);

/** Redis's letters, in its order. */
const EVENTS: Parameter = {
  subject: "keyspaceEvents",
  // Redis leaves out the letter of new keys where it says A.
  read: (settings) => eventLetters(settings.get("keyspaceEvents")).replace("An", "A"),
  parse: (text) => ({ keyspaceEvents: eventLetters(text) }),
};

/** Settings that Redis writes in another way. */
const WRITTEN_OTHERWISE: Readonly<Partial<Record<SettingName, Parameter>>> = {
  outputLimitBytes: OUTPUT_LIMIT,
  keyspaceEvents: EVENTS,
};

/** Every parameter by name, but for the port, which the door knows. */
export const PARAMETERS: ReadonlyMap<string, Parameter> = new Map(parameters());
