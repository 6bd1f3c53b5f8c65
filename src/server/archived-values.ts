/**
 * Archives and restores what a node holds outside its keys. Standalone nodes and strict clusters
 * use the same encodings, which have no votes or stamps:
 *
 *   functions   a list of the source code of each library (base/fields.ts)
 *   users       a UserTable as JSON, with the hashes of the passwords
 *   settings    the cluster-wide settings that were changed at run time, as a JSON object
 *
 * All other settings describe a process rather than its data, and some are secrets.
 */
import { FieldWriter } from "../base/fields.ts";
import { fromLatin1 } from "../base/latin1.ts";
import { formatSetting, type Setting } from "../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../base/settings/setting-table.ts";
import { SettingError } from "../base/settings/settings.ts";
import { functionsIn, type ServerValues, type ValueSource } from "../bucket/table/server-values.ts";
import { TableArchive } from "../bucket/table/table-archive.ts";
import { standaloneSource, type TableSource } from "../bucket/table/table-source.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { MemoryPersistence } from "../store/memory-persistence.ts";
import type { Persistence } from "../store/persistence.ts";
import { strictSource } from "../strict/machine/archive-source.ts";
import { DEFAULT_USER } from "./client-state.ts";
import type { CommandHost } from "./session-command.ts";
import { lineOf } from "./users/rules.ts";
import { storeUsers, type UserTable, usersOf } from "./users/users.ts";

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder();
const ARCHIVED_SETTINGS = settingNames.filter(
  (name) => (SETTINGS[name] as Setting).isClusterWide === true,
);

/**
 * Starts archiving a standalone node, or a member whose databases are all strict and have no shards.
 * The node must have all commands. Call it once, after the functions and users have been loaded and
 * before any key is written. A home passes the values that it has loaded.
 */
export function archiveOf(host: CommandHost, loadedValues?: ServerValues): TableArchive {
  const { store, strict, runtime } = host;
  const isOneTable = strict
    ? strict.shards === undefined && store.databases.every(({ index }) => strict.covers(index))
    : host.ring === undefined && host.backend === undefined;
  if (!isOneTable) throw new Error("a bucket needs a node that has all data in one table");
  const source = strict ? strictSource(strict.machine) : standaloneSource(store);
  return new TableArchive({ runtime, source, values: valuesOf(host, source), loadedValues });
}

function valuesOf(host: CommandHost, source: TableSource): ValueSource {
  const { settings } = host;
  const users = usersOf(host);
  const libraries = () => (source.store?.scripts as Scripts | undefined)?.libraries;
  return {
    read(kind) {
      if (kind === "functions") return new FieldWriter().list(libraries()?.codes ?? []).done();
      if (kind === "users") return TEXT.encode(JSON.stringify(users.table));
      const names = ARCHIVED_SETTINGS.filter((name) => settings.changed.has(name));
      const changed = Object.fromEntries(names.map((name) => [name, settings.get(name)]));
      return TEXT.encode(JSON.stringify(changed));
    },
    onChange(listener) {
      const watchLibraries = () => {
        const watched = libraries();
        if (watched !== undefined) watched.onChange = () => listener("functions");
      };
      watchLibraries();
      source.onStore?.(watchLibraries);
      users.onChange = () => listener("users");
      for (const name of ARCHIVED_SETTINGS) settings.onChange(name, () => listener("settings"));
    },
  };
}

/**
 * Gives a standalone node without a disk the loaded functions and settings. Resolves to the
 * persistence from which openUsers() must then read the users, so that a changed ACL file takes
 * precedence as it does with a disk.
 */
export async function restoreValues(host: CommandHost, values: ServerValues): Promise<Persistence> {
  host.scripts?.libraries.remember(functionsIn(values));
  restoreSettings(host, values);
  const persistence = new MemoryPersistence();
  await storeUsers(persistence, usersIn(values));
  return persistence;
}

/** Gives a standalone node the loaded settings. */
export function restoreSettings({ settings, log }: CommandHost, values: ServerValues): void {
  for (const [name, value] of settingsIn(values)) {
    const fields = { setting: flagOf(name), value };
    const given = settings.get(name);
    try {
      settings.set(name, value);
      if (given !== value && given !== settings.defaultOf(name)) log.warn(OVERRIDDEN, fields);
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      log.warn(`This node cannot use a setting from the bucket: ${error.reason}.`, fields);
    }
  }
}

const OVERRIDDEN =
  "A setting has the value of an earlier CONFIG SET from the bucket, which takes precedence over flags and the configuration file. To change it, run CONFIG SET again.";

export const usersIn = ({ users }: ServerValues): UserTable =>
  users === undefined ? { users: [] } : JSON.parse(UTF8.decode(users));

/** Returns the names and values of the settings, except those that this release does not know. */
export function settingsIn(values: ServerValues): [SettingName, SettingValues[SettingName]][] {
  const stored: Partial<SettingValues> =
    values.settings === undefined ? {} : JSON.parse(UTF8.decode(values.settings));
  return ARCHIVED_SETTINGS.flatMap((name) => {
    const value = stored[name];
    return value === undefined ? [] : [[name, value]];
  });
}

/**
 * Returns the commands that give a running node or cluster the settings and users. The default user
 * comes last, because its rules may lock out the connection that sends the commands.
 */
export function commandsFor(values: ServerValues): Uint8Array[][] {
  const { users } = usersIn(values);
  const others = users.filter(({ name }) => name !== DEFAULT_USER);
  const commands = [
    ...settingsIn(values).map(([name, value]) => [
      "CONFIG",
      "SET",
      flagOf(name),
      formatSetting(value),
    ]),
    ...[...others, ...users.filter(({ name }) => name === DEFAULT_USER)].map((user) => {
      const [, name, ...rules] = lineOf(user).split(" ");
      return ["ACL", "SETUSER", name!, "reset", ...rules];
    }),
  ];
  return commands.map((words) => words.map((word) => fromLatin1(word)));
}

export function flagOf(name: SettingName): string {
  const { flag, redisNames }: Setting = SETTINGS[name];
  return flag ?? redisNames![0]!;
}
