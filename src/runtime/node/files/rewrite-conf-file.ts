/** Implements CONFIG REWRITE for a redis.conf and for a YAML file. */

import { readFileSync } from "node:fs";
import { RingletError } from "../../../base/errors.ts";
import { LOG_LEVELS, type LogLevel } from "../../../base/logger.ts";
import { confKeyOf } from "../../../base/settings/setting.ts";
import { SETTINGS, type SettingName } from "../../../base/settings/setting-table.ts";
import { type NodeConfiguration, readNodeConfiguration } from "../../../conf/node-configuration.ts";
import { isRedisFormat } from "../../../conf/redis/names.ts";
import { rewriteLines, saveRulesOf } from "../../../conf/rewrite.ts";
import type { CommandHost } from "../../../server/session-command.ts";
import { readUsers, sourceOfLines } from "../../../server/users/acl-file.ts";
import { lineOf } from "../../../server/users/rules.ts";
import { type Users, usersOf } from "../../../server/users/users.ts";
import type { UsedConfFile } from "../node-options.ts";
import { CONF_FILES } from "./conf-files.ts";
import { whyNot } from "./named-file.ts";
import { replaceFile } from "./replace-file.ts";

const LINE_BREAK = /\r\n|\r|\n/;

/**
 * Writes the settings that were set at run time, and the users unless they have an ACL file. Rejects
 * with RingletError BAD_CONF_FILE, in which case the file is unchanged. `firstLogLevel` is the
 * level with which the node started.
 */
export async function rewriteConfFile(
  { path, overridden }: UsedConfFile,
  host: CommandHost,
  firstLogLevel: LogLevel | undefined,
): Promise<void> {
  const { settings, log } = host;
  const refused = (why: string) =>
    new RingletError("BAD_CONF_FILE", `${path} is unchanged: ${why}`);
  const attempt = <T>(access: () => T, remedy: string): T => {
    try {
      return access();
    } catch (error) {
      throw refused(`${whyNot(path, error)}; ${remedy}`);
    }
  };
  const text = attempt(() => CONF_FILES.read(path), "restore the file");
  const read = (lines: readonly string[]) => {
    const file = { path, text: lines.join("\n") };
    return readNodeConfiguration({ file, flags: [], listeners: {}, given: overridden }, CONF_FILES);
  };
  const lines = text.split(LINE_BREAK);
  const before = read(lines);
  const isRedis = isRedisFormat(path, text);
  if (!isRedis && before.yaml === undefined) throw refused("it has errors; run --test-conf");

  const set = [...settings.changed].filter(
    (name) => SETTINGS[name].atRunTime && confKeyOf(SETTINGS[name]) !== undefined,
  );
  const current = (name: SettingName) =>
    (name === "maxMemoryBytes" ? host.state.machine?.maxMemoryBytes : undefined) ??
    settings.get(name);
  const differing = set.filter(
    (name) => current(name) !== (before.settings[name] ?? settings.defaultOf(name)),
  );
  const users = isRedis ? changedUsers(host, before) : undefined;
  const nextLevel = overridden.has("log_level") ? firstLogLevel : (before.logLevel ?? "info");
  // A fixed level belongs to the application, and CONFIG SET cannot have changed it.
  const levels = log.setLevel === undefined ? [] : LOG_LEVELS;
  const logLevel = levels.find((level) => level === log.level && level !== nextLevel);
  const saves = host.state.rdbFile?.status;
  const areRulesNew = saves?.areRulesSet === true && saves.rules !== saveRulesOf(before);
  const saveRules = areRulesNew && isRedis ? saves.rules : undefined;
  if (areRulesNew && !isRedis) {
    log.warn(
      "CONFIG REWRITE did not write the save rules, because a YAML file has none. Pass them as --save at the next start.",
    );
  }
  const keysOf = (names: readonly SettingName[]) => [
    ...names.map((name) => confKeyOf(SETTINGS[name])!),
    ...(logLevel === undefined ? [] : ["log_level"]),
    ...(saveRules === undefined ? [] : ["save"]),
  ];
  if (keysOf(differing).length > 0 || users !== undefined) {
    const values = Object.fromEntries(differing.map((name) => [name, current(name)]));
    const edited = rewriteLines(lines, { settings: values, users, logLevel, saveRules }, read);
    if (edited === undefined) {
      const keys = keysOf(differing).join(", ");
      throw refused(`its layout or a value does not allow writing ${keys}; edit the file yourself`);
    }
    const source = sourceOfLines(read(edited).settings.aclUsers ?? "");
    if (users !== undefined && linesOf(usersOf(host), source?.read() ?? "") !== users.join("\n")) {
      throw refused("the ACL users do not fit into it, or are in an included file; use aclfile");
    }
    attempt(
      () => replaceFile(path, bytesOf(edited, lines, readFileSync(path))),
      "the node must be able to write the file and its directory",
    );
    log.info("The configuration file was rewritten.", { file: path });
    if (users !== undefined) {
      usersOf(host).source = source;
      await usersOf(host).noteSaved(source?.read() ?? "");
    }
  }
  const written = set.filter((name) => !overridden.has(confKeyOf(SETTINGS[name])!));
  const isInFile = (name: SettingName) =>
    differing.includes(name) || before.settings[name] !== undefined;
  const inFile = written.filter(isInFile).map((name) => [name, current(name)]);
  settings.reconfigure(Object.fromEntries(inFile), "rewrite");
  await host.access.users?.startRecordStored;
  for (const key of keysOf(set)) {
    if (!overridden.has(key)) continue;
    const message =
      "A flag, variable or option overrides a setting of the configuration file. Remove it before the next start, to keep the value of CONFIG SET.";
    log.warn(message, { key });
  }
}

/** Returns the lines of the users if they have changed, and if the file is where they belong. */
function changedUsers(host: CommandHost, file: NodeConfiguration): string[] | undefined {
  if (host.access.users === undefined || host.settings.get("aclFile") !== "") return undefined;
  const users = usersOf(host);
  const loaded = users.source?.read() ?? "";
  const current = users.all.filter(({ name }) => users.get(name) !== undefined).map(lineOf);
  if (current.join("\n") === linesOf(users, loaded)) return undefined;
  const inFile = sourceOfLines(file.settings.aclUsers ?? "")?.read() ?? "";
  if (linesOf(users, inFile) === linesOf(users, loaded)) return current;
  host.log.warn(
    "CONFIG REWRITE did not write the ACL users, because they were configured outside the file, or its user lines have been edited since the start.",
  );
  return undefined;
}

/** Returns the users of a text as ACL LIST prints them, or undefined if the text is invalid. */
function linesOf({ context }: Users, text: string): string | undefined {
  try {
    const users = readUsers(text, "", context);
    return users
      .sort((one, other) => (one.name < other.name ? -1 : 1))
      .map(lineOf)
      .join("\n");
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    return undefined;
  }
}

/** Encodes the lines. Unchanged lines keep their bytes, even if they are not valid UTF-8. */
function bytesOf(edited: readonly string[], lines: readonly string[], file: Buffer): Buffer {
  const old = file.toString("latin1");
  const isUtf16 = /^(\xff\xfe|\xfe\xff)/.test(old);
  const oldLines = isUtf16 ? [] : old.split(LINE_BREAK);
  const encoded = edited.map(
    (line, index) =>
      (line === lines[index] ? oldLines[index] : undefined) ?? Buffer.from(line).toString("latin1"),
  );
  return Buffer.from(encoded.join(/\r\0?\n/.test(old) ? "\r\n" : "\n"), "latin1");
}
