/** The options of a node in a Durable Object, and their validation. */

import { type Logger, SILENT } from "../../base/logger.ts";
import {
  type Naming,
  type OptionReader,
  readOptions,
  wrongOption,
} from "../../base/options/options.ts";
import { callable, type SizeOption, size, text, truth } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import {
  KEY_NAMES,
  SETTING_READERS,
  type SettingOptions,
  settingsAmong,
} from "../../base/settings/setting-options.ts";
import { optionFor, type SettingName } from "../../base/settings/setting-table.ts";
import { canonicalStrict } from "../../base/settings/strict-value.ts";

/**
 * The options of nodeObject(). Settings have the same names as in createNode(). Settings that name
 * a file, a directory or a bucket, and strict databases, are not supported.
 */
export interface NodeObjectOptions extends Omit<SettingOptions, "ticketKeys"> {
  /**
   * The keys that verify tickets (JWTs): a JSON Web Key Set or a single secret, as in the file of
   * `--ticket-keys`. If omitted, tickets are disabled.
   */
  readonly ticketKeys?: string | undefined;
  /**
   * The total memory that all objects in one isolate may use for tables, values and client buffers,
   * in bytes. They share the isolate's 128 MB. Near the limit, idle objects are unloaded. If busy
   * objects reach it, writes are rejected and no further object starts. Default: 96 MiB.
   */
  readonly isolateMemoryBytes?: SizeOption | undefined;
  /** Whether the object runs Lua scripts and functions. Default: true. */
  readonly scripts?: boolean | undefined;
  /** Enables the `FT.*` commands. Pass the `search` export of `ringlet/search`. */
  readonly search?: SearchOption | undefined;
  /** Receives the node's log messages. You can pass `console`. By default, nothing is logged. */
  readonly log?: Logger | undefined;
}

/** The search engine, as `ringlet/search` exports it. */
export interface SearchOption {
  /** Called by the object when it starts. */
  attach(dispatcher: never, sizes?: never): void;
}

const MIB = 1024 ** 2;
const DEFAULT_ISOLATE_BYTES = 96 * MIB;

const searchOption: OptionReader<SearchOption> = (value, at) => {
  if (typeof (value as SearchOption | null)?.attach === "function") return value as SearchOption;
  throw wrongOption(at, 'the export `search` of "ringlet/search"', value);
};

export const OBJECT_READERS = {
  ...SETTING_READERS,
  ticketKeys: text,
  isolateMemoryBytes: size(16 * MIB, 4096 * MIB),
  scripts: truth,
  search: searchOption,
  log: callable<Logger>("debug", "info", "warn", "error"),
} as const;

/** Upstash calls the password a token. */
export const OBJECT_NAMING: Naming = { alsoCalled: { ...KEY_NAMES, token: "password" } };

/**
 * Validates the options of an object. Throws SettingError for an unknown option or an invalid
 * value.
 */
export function readObjectOptions(given: unknown) {
  const {
    ticketKeys,
    log = SILENT,
    scripts = true,
    search,
    isolateMemoryBytes = DEFAULT_ISOLATE_BYTES,
    ...others
  } = readOptions(OBJECT_READERS, given, OBJECT_NAMING);
  const settings = settingsAmong(others);
  const file = Object.keys(settings).find((name) => /(File|Folder)$/.test(name));
  if (file !== undefined) {
    throw new SettingError(
      optionFor(file as SettingName),
      "a Durable Object has no files, and persists its data in its own storage: remove this option",
    );
  }
  const bucket = Object.keys(settings).find((name) => name.startsWith("bucket"));
  if (bucket !== undefined) {
    throw new SettingError(
      bucket,
      "a Durable Object cannot use a bucket, and persists its data in its own storage: remove this option",
    );
  }
  if (canonicalStrict(settings.strictDatabases ?? "") !== "" || settings.strictShards) {
    throw new SettingError(
      "strict",
      "a Durable Object has no strict databases; nothing was started. Remove this option, or run the members on Node.js, Deno or Bun",
    );
  }
  if (settings.members || settings.memberPort) {
    throw new SettingError("members", "a Durable Object has no processes: remove this option");
  }
  if (settings.answerAs === "sentinel" || settings.sentinelPort || settings.openSentinel) {
    throw new SettingError("answerAs", "a Durable Object has no Sentinel port: remove this option");
  }
  return { ticketKeys, log, scripts, search, isolateMemoryBytes, settings };
}
