// The parameters of CONFIG GET and CONFIG SET. A setting has its Redis names and its flag name.
// Redis parameters that tools query but that Ringlet does not implement are constants.

import { ownValue } from "../base/own-value.ts";
import { formatSetting, parseBytes, type Setting } from "../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../base/settings/setting-table.ts";
import { parseSetting, SettingError, type Settings } from "../base/settings/settings.ts";
import { parsePercentiles } from "./latency/percentiles.ts";
import { eventLetters } from "./messages/event-classes.ts";

/** A configuration parameter. Parameter names are lower case. */
export interface Parameter {
  /** Identifies the underlying setting. Aliases of a parameter have the same subject. */
  readonly subject: string;
  read(settings: Settings): string;
  /** Returns the settings that the value `text` changes. Throws SettingError or FixedParameter. */
  parse(text: string, settings: Settings): Partial<SettingValues>;
  /** Returns a warning to log when the parameter is set to `text`, if any. */
  warning?(text: string): string | undefined;
  /** Applies a valid value that is not stored in the settings. */
  apply?(text: string): void;
}

/** The part of a parameter that CONFIG SET uses. */
export type SettableParameter = Omit<Parameter, "read">;

/** Thrown on an attempt to change a constant parameter. */
export class FixedParameter extends Error {}

/** Creates a constant parameter. `why` explains why it cannot be changed. */
export function fixedParameter(name: string, value: string, why: string): Parameter {
  return {
    subject: name,
    read: () => value,
    parse: (text) => {
      if (text.toLowerCase() !== value) throw new FixedParameter(why);
      return {};
    },
  };
}

const ENCRYPTED_KEY = "encrypted keys are not supported: decrypt the key with openssl pkey";

/** Constant parameters: the Redis name, the value, and the reason why it cannot be changed. */
const FIXED: readonly (readonly [name: string, value: string, why: string])[] = [
  ["daemonize", "no", "can't set immutable config: a node always runs in the foreground"],
  ["hz", "10", "background work runs 10 times a second while there is any"],
  ["maxmemory-samples", "10", "eviction always compares 10 keys"],
  ["maxmemory-clients", "0", "limit the memory of all clients with in-flight-budget instead"],
  ["activedefrag", "no", "memory is always compacted during writes, so there is nothing to enable"],
  [
    "lazyfree-lazy-eviction",
    "no",
    "lazy freeing does not apply: this setting does not affect the cost of freeing memory",
  ],
  [
    "lazyfree-lazy-expire",
    "no",
    "lazy freeing does not apply: this setting does not affect the cost of freeing memory",
  ],
  [
    "lazyfree-lazy-server-del",
    "no",
    "lazy freeing does not apply: this setting does not affect the cost of freeing memory",
  ],
  [
    "lazyfree-lazy-user-del",
    "no",
    "lazy freeing does not apply: this setting does not affect the cost of freeing memory",
  ],
  [
    "lazyfree-lazy-user-flush",
    "no",
    "lazy freeing does not apply: this setting does not affect the cost of freeing memory",
  ],
  ["min-replicas-to-write", "0", "Redis replication is not supported"],
  ["replica-read-only", "yes", "a replica is always read-only"],
  ["replicaof", "", "use the REPLICAOF command"],
  ["slaveof", "", "use the REPLICAOF command"],
  ["tls-key-file-pass", "", ENCRYPTED_KEY],
  ["tls-client-key-file-pass", "", ENCRYPTED_KEY],
  ["io-threads", "1", "can't set immutable config: one thread serves all clients"],
];

function parameters(): [string, Parameter][] {
  const rows: [string, Parameter][] = FIXED.map(([name, value, why]) => [
    name,
    fixedParameter(name, value, why),
  ]);
  rows.unshift(["save", SAVE]);
  rows.push(["appendonly", APPEND_ONLY], ["list-compress-depth", LIST_COMPRESSION]);
  for (const setting of settingNames) {
    const { flag, redisNames = flag === undefined ? [] : [flag] }: Setting = SETTINGS[setting];
    const parameter = WRITTEN_OTHERWISE[setting] ?? settingParameter(setting);
    for (const name of redisNames) rows.push([name, parameter]);
    if (flag !== undefined && !redisNames.includes(flag))
      rows.push([flag, settingParameter(setting)]);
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

/** `appendonly` is "yes" if the node has a data directory. */
const APPEND_ONLY: Parameter = {
  subject: "appendonly",
  read: (settings) => (settings.get("dataFolder") === "" ? "no" : "yes"),
  parse: (text, settings) => {
    if (text.toLowerCase() !== APPEND_ONLY.read(settings)) throw fixedPersistence(settings);
    return {};
  },
};

const SAVE: Parameter = {
  subject: "save",
  read: () => "",
  parse: (text, settings) => {
    if (text !== "") throw fixedPersistence(settings);
    return {};
  },
};

const fixedPersistence = ({ advice }: Settings) =>
  new FixedParameter(
    advice?.fixedPersistence ?? "persistence is configured at startup with --data",
  );

/** Accepted and ignored. It affects no reply, so applications that set it should not fail. */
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
      : "A client set list-compress-depth, which is ignored: lists are not compressed, and may use more memory than in Redis.",
};

/** The format is "<class> <hard> <soft> <seconds> …". Only hard limits are supported. */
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
  const setting = ownValue(LIMITED, name!.toLowerCase());
  if (setting === undefined) {
    throw limitError("Invalid client class specified in buffer limit configuration.");
  }
  if (setting === "none") {
    throw limitError("only the client classes normal and pubsub are supported");
  }
  if (soft !== 0) throw limitError("only hard limits are supported: the soft limit must be 0");
  return { [setting]: hard };
}

/** The setting that holds the limit of each client class. */
const LIMITED: Readonly<Record<string, "outputLimitBytes" | "subscriberLimitBytes" | "none">> = {
  normal: "outputLimitBytes",
  pubsub: "subscriberLimitBytes",
  slave: "none",
  replica: "none",
};

const limitError = (reason: string) => new SettingError("outputLimit", reason);

/** `notify-keyspace-events`, with the same letters and order as Redis. */
const EVENTS: Parameter = {
  subject: "keyspaceEvents",
  // Redis omits "n" (new keys) when it reports "A".
  read: (settings) => eventLetters(settings.get("keyspaceEvents")).replace("An", "A"),
  parse: (text) => ({ keyspaceEvents: eventLetters(text) }),
};

const PERCENTILES: Parameter = {
  ...settingParameter("latencyPercentiles"),
  parse: (text) => ({ latencyPercentiles: parsePercentiles(text).join(" ") }),
};

const DATABASE_COUNT: Parameter = {
  ...settingParameter("databases"),
  parse: (text, settings) => {
    if (text === String(settings.get("databases"))) return {};
    throw new FixedParameter("can't set immutable config: it can only be set when the node starts");
  },
};

/** Settings whose Redis parameter has a different format. */
const WRITTEN_OTHERWISE: Readonly<Partial<Record<SettingName, Parameter>>> = {
  databases: DATABASE_COUNT,
  outputLimitBytes: OUTPUT_LIMIT,
  keyspaceEvents: EVENTS,
  latencyPercentiles: PERCENTILES,
};

/** All parameters by name, except the port and the log level, which are not in the settings. */
export const PARAMETERS: ReadonlyMap<string, Parameter> = new Map(parameters());
