// The directives of redis.conf that Ringlet implements, and how their values are read.

import type { LogLevel } from "../../base/logger.ts";
import { ownValue } from "../../base/own-value.ts";
import { LEVEL_OF } from "../../base/settings/redis-log-levels.ts";
import { parseBytes, type Setting, wantedBy } from "../../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../../base/settings/setting-table.ts";
import { parseSetting, SettingError } from "../../base/settings/settings.ts";
import { shown } from "../../cluster/placement/seed.ts";
import { parsePercentiles } from "../../server/latency/percentiles.ts";
import { eventLetters } from "../../server/messages/event-classes.ts";
import {
  BIND_WANTED,
  PERMISSIONS_WANTED,
  PORT_WANTED,
  parsePermissions,
  parsePort,
  splitBind,
} from "../client-listeners.ts";
import { moduleAt, SEARCH_ARGUMENTS } from "./modules.ts";
import { FIXED_FILTER_DEFAULTS } from "./unsupported.ts";
import { splitLine } from "./words.ts";

/** The values of the directives that are not settings. */
export interface OtherValues {
  readonly bind: readonly string[];
  readonly port: number;
  readonly tlsPort: number;
  readonly unixsocket: string;
  readonly unixsocketperm: number;
  readonly logLevel: LogLevel;
  readonly logfile: string;
  readonly dir: string;
  readonly dbfilename: string;
  readonly appendonly: boolean;
  readonly appenddirname: string;
  readonly appendfilename: string;
  /** The pairs of seconds and changes. False after `save ""`. */
  readonly save: string | false;
  readonly enableDebugCommand: boolean;
}

export type DirectiveValues = Partial<OtherValues & SettingValues>;

/** Thrown for invalid values. The message continues a sentence that starts with the directive. */
export class BadValue extends Error {}

/** Receives what a reader has to say about values that it accepts. */
export interface Remarks {
  /** Reports a value that Ringlet replaces with a similar one. */
  warn(message: string): void;
  /** Reports that a part of the directive is ignored. */
  ignore(part: string): void;
}

/** Reads the values of one directive. Throws BadValue. */
type DirectiveRule = (values: readonly string[], remarks: Remarks) => DirectiveValues;

/** Returns the only value of a directive. The errors omit the value, which may be a password. */
function only(values: readonly string[]): string {
  const [value] = values;
  if (value === undefined) throw new BadValue('needs a value: write "" for an empty one');
  if (values.length > 1) {
    throw new BadValue(`takes one value, not ${values.length}: quote a value with spaces`);
  }
  if (value.includes("\ufffd")) throw new BadValue("is not valid UTF-8: save the file as UTF-8");
  if (value.includes("\0")) throw new BadValue("contains a null character: remove it");
  return value;
}

function refuse(value: string, wanted: string): never {
  throw new BadValue(`cannot be ${shown(value)}: give ${wanted}`);
}

function port(values: readonly string[]): number {
  const value = only(values);
  return parsePort(value) ?? refuse(value, PORT_WANTED);
}

function fileName(values: readonly string[]): string {
  const value = only(values);
  return /^[^/\\]+$/.test(value) ? value : refuse(value, "a name without a directory");
}

function word<T>(values: readonly string[], meanings: Readonly<Record<string, T>>): T {
  const value = only(values);
  const meaning = ownValue(meanings, value.toLowerCase());
  return meaning ?? refuse(value, `one of ${Object.keys(meanings).join(", ")}`);
}

/** Splits values such as "60 1", which Redis also accepts as one quoted value. */
function splitAll(values: readonly string[]): string[] {
  return values.flatMap((value) => value.split(/\s+/)).filter((value) => value !== "");
}

function settingRule(name: SettingName): DirectiveRule {
  return (values) => {
    const setting: Setting = SETTINGS[name];
    const value = only(values);
    try {
      return { [name]: parseSetting(name, value) };
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      return refuse(value, wantedBy(setting, value));
    }
  };
}

const save: DirectiveRule = (values) => {
  const numbers = splitAll(values);
  if (numbers.length % 2 === 0 && numbers.every((number) => /^\d+$/.test(number))) {
    return { save: numbers.length > 0 && numbers.join(" ") };
  }
  return refuse(values.join(" "), 'pairs of seconds and changes, as in 3600 1, or ""');
};

const evictionPolicy: DirectiveRule = (values, remarks) => {
  const policy = only(values).toLowerCase();
  const similar = policy.replace(/^(allkeys|volatile)-lrm$/, "$1-lru");
  if (similar !== policy) remarks.warn(`${policy} is not supported: Ringlet uses ${similar}`);
  return settingRule("maxMemoryPolicy")([similar], remarks);
};

const keyspaceEvents: DirectiveRule = (values) => {
  const letters = only(values);
  try {
    return { keyspaceEvents: eventLetters(letters) };
  } catch (error) {
    if (!(error instanceof SettingError)) throw error;
    return refuse(letters, 'the letters of event classes, as in KEA, or ""');
  }
};

const percentiles: DirectiveRule = (values) => {
  try {
    return { latencyPercentiles: parsePercentiles(values.join(" ")).join(" ") };
  } catch (error) {
    if (!(error instanceof SettingError)) throw error;
    return refuse(values.join(" "), "up to 100 numbers from 0 to 100, as in 50 99 99.9");
  }
};

const outputLimits: DirectiveRule = (values, remarks) => {
  const words = splitAll(values);
  const limits: { outputLimitBytes?: number; subscriberLimitBytes?: number } = {};
  do {
    const [kind = "", hardText = "", softText = "", seconds = ""] = words.splice(0, 4);
    const [hard, soft] = [parseBytes(hardText), parseBytes(softText)];
    const isClass = /^(normal|pubsub|replica|slave)$/i.test(kind);
    if (!isClass || hard === undefined || soft === undefined || !/^\d+$/.test(seconds)) {
      const wanted = "a class, a hard limit, a soft limit and seconds, as in pubsub 32mb 8mb 60";
      return refuse(values.join(" "), wanted);
    }
    if (/^normal$/i.test(kind)) limits.outputLimitBytes = hard;
    else if (/^pubsub$/i.test(kind)) limits.subscriberLimitBytes = hard;
    if (soft !== 0 || /^(replica|slave)$/i.test(kind)) remarks.ignore("soft and replica limits");
  } while (words.length > 0);
  return limits;
};

const renameCommand: DirectiveRule = (values) => {
  // Compose files often have the whole flag in one argument.
  const split = values.length === 1 ? splitLine(values[0]!) : { words: values };
  const [name = "", newName, ...rest] = "words" in split ? split.words : [];
  if (!/^[^\s,]+$/.test(name) || newName === undefined || rest.length > 0) {
    throw new BadValue('takes a command and "", as in rename-command FLUSHDB ""');
  }
  // Without a shell, as in the arguments of a container, the quotes remain in the value.
  if (/^(""|'')?$/.test(newName)) return { disabledCommands: name };
  // The error omits the new name, which is a secret.
  throw new BadValue(
    `cannot give ${shown(name)} another name: write "" to disable the command, or restrict it with ACL users`,
  );
};

const enableDebugCommand: DirectiveRule = (values, remarks) => {
  const choice = word(values, { yes: "yes", no: "no", local: "local" });
  if (choice === "local") {
    remarks.warn("local disables DEBUG for local clients too: set yes if they need it");
  }
  return { enableDebugCommand: choice === "yes" };
};

const loadModule: DirectiveRule = (values, remarks) => {
  const isOneValue = values.length === 1 && /\.so\s/.test(values[0]!);
  const [path, ...options] = isOneValue ? splitAll(values) : values;
  if (!path) throw new BadValue("needs the path of a module");
  const kind = moduleAt(path);
  if (kind === undefined) {
    throw new BadValue(
      "is not supported: Ringlet has search, JSON and Bloom filters built in, and cannot load other modules. If your application uses the module's commands or data types, keep that data in Redis. To start anyway, remove loadmodule",
    );
  }
  if (kind === "absent") {
    remarks.warn(
      `has no effect: Ringlet does not have the commands and data types of ${shown(path.replace(/^.*\//s, ""))}. If your application uses them, keep that data in Redis`,
    );
    return {};
  }
  if (kind === "bloom") {
    const ofOptions =
      options.length > 0 ? `. Its arguments have no effect: ${FIXED_FILTER_DEFAULTS}` : "";
    remarks.warn(
      `is not needed for Bloom filters, which are built in. Ringlet has no CF, CMS, TOPK or TDIGEST commands${ofOptions}`,
    );
    return {};
  }
  const read: DirectiveValues = {};
  const words = splitAll(options);
  while (words.length > 0) {
    const option = words.shift()!;
    const name = kind === "search" ? ownValue(SEARCH_ARGUMENTS, option.toUpperCase()) : undefined;
    if (name !== undefined) Object.assign(read, settingRule(name)(words.splice(0, 1), remarks));
    else remarks.ignore("arguments other than TIMEOUT and DEFAULT_DIALECT");
  }
  return read;
};

/** Every setting is a directive, under its names in Redis and under the name of its flag. */
const SETTING_RULES = settingNames.flatMap((name) => {
  const { flag, redisNames = [] }: Setting = SETTINGS[name];
  return [...redisNames, ...(flag === undefined ? [] : [flag])].map((directive) => [
    directive,
    settingRule(name),
  ]);
});

export const SUPPORTED: Readonly<Record<string, DirectiveRule>> = {
  ...Object.fromEntries(SETTING_RULES),
  bind: (values) => ({ bind: splitBind(values) ?? refuse(values.join(" "), BIND_WANTED) }),
  port: (values) => ({ port: port(values) }),
  "tls-port": (values) => ({ tlsPort: port(values) }),
  unixsocket: (values) => ({ unixsocket: only(values) }),
  unixsocketperm: (values) => ({
    unixsocketperm: parsePermissions(only(values)) ?? refuse(only(values), PERMISSIONS_WANTED),
  }),
  loglevel: (values) => ({ logLevel: word(values, LEVEL_OF) }),
  logfile: (values) => ({ logfile: only(values) }),
  dir: (values) => ({ dir: only(values) || refuse("", "the path of a directory") }),
  dbfilename: (values) => ({ dbfilename: fileName(values) }),
  appendonly: (values) => ({ appendonly: word(values, { yes: true, no: false }) }),
  appenddirname: (values) => ({ appenddirname: fileName(values) }),
  appendfilename: (values) => ({ appendfilename: fileName(values) }),
  save,
  // A directive of Redis for Windows.
  "persistence-available": (values) =>
    word<DirectiveValues>(values, { yes: {}, no: { save: false, appendonly: false } }),
  user: (values) => {
    if (values.length === 0) throw new BadValue("needs the name of a user, and its rules");
    if (values.some((value) => /[\r\n]/.test(value) || /^[<>].*\s/.test(value))) {
      throw new BadValue(
        "has a password with white space, or a line break: give the password as #<SHA-256>",
      );
    }
    return { aclUsers: `user ${values.join(" ")}` };
  },
  "rename-command": renameCommand,
  "disable-commands": (values) => ({ disabledCommands: values.join(",") }),
  "enable-debug-command": enableDebugCommand,
  loadmodule: loadModule,
  "maxmemory-policy": evictionPolicy,
  "notify-keyspace-events": keyspaceEvents,
  "client-output-buffer-limit": outputLimits,
  "latency-tracking-info-percentiles": percentiles,
};
