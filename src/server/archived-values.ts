/**
 * Archives and restores what a node holds outside its keys. Standalone nodes and strict clusters
 * use the same encodings, which have no votes or stamps:
 *
 *   functions   a list of the source code of each library (base/fields.ts)
 *   users       a UserTable as JSON, with the hashes of the passwords
 *   settings    the cluster-wide settings that were changed at run time, as a JSON object
 *
 * A home has no disk, so its users and settings also have the record of its configuration, in the
 * field `start`. All other settings describe a process rather than its data, and some are secrets.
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
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { functionsIn, type ServerValues, type ValueSource } from "../bucket/table/server-values.ts";
import { TableArchive } from "../bucket/table/table-archive.ts";
import { standaloneSource, type TableSource } from "../bucket/table/table-source.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { MemoryPersistence } from "../store/memory-persistence.ts";
import type { Persistence } from "../store/persistence.ts";
import { strictSource } from "../strict/machine/archive-source.ts";
import { DEFAULT_USER } from "./client-state.ts";
import { homeContradiction } from "./configuration-warning.ts";
import { isOutdated } from "./configured-changes.ts";
import type { CommandHost } from "./session-command.ts";
import type { StartRecord } from "./users/configured-users.ts";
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
  return new TableArchive({
    runtime,
    source,
    values: valuesOf(host, source, loadedValues),
    loadedValues,
  });
}

function valuesOf(host: CommandHost, source: TableSource, ofHome?: ServerValues): ValueSource {
  const { settings } = host;
  let start = ofHome && settingsStart(host, ofHome).record;
  const users = usersOf(host);
  const libraries = () => (source.store?.scripts as Scripts | undefined)?.libraries;
  return {
    read(kind) {
      if (kind === "functions") return new FieldWriter().list(libraries()?.codes ?? []).done();
      if (kind === "users") {
        return TEXT.encode(JSON.stringify({ ...users.table, start: ofHome && users.startRecord }));
      }
      const names = ARCHIVED_SETTINGS.filter((name) => settings.changed.has(name));
      const changed = Object.fromEntries(names.map((name) => [name, settings.get(name)]));
      return TEXT.encode(JSON.stringify({ ...changed, start }));
    },
    onChange(listener) {
      const watchLibraries = () => {
        const watched = libraries();
        if (watched !== undefined) watched.onChange = () => listener("functions");
      };
      watchLibraries();
      source.onStore?.(watchLibraries);
      settings.onReconfigure.push(() => {
        if (start === undefined) return;
        start = { ...start, values: configuredOf(settings) };
        listener("settings");
      });
      users.onChange = () => listener("users");
      for (const name of ARCHIVED_SETTINGS) settings.onChange(name, () => listener("settings"));
    },
  };
}

/**
 * Gives a standalone node without a disk the loaded functions and settings. Resolves to the
 * persistence from which openUsers() must then read the users, so that a changed password or ACL
 * file takes effect as it does with a disk.
 */
export async function restoreValues(host: CommandHost, values: ServerValues): Promise<Persistence> {
  host.scripts?.libraries.remember(functionsIn(values));
  const { changed, record } = settingsStart(host, values);
  restoreSettings(host, values, changed);
  host.settings.unapplied = record.unapplied;
  const contradiction = homeContradiction(host.settings);
  if (contradiction !== undefined) host.log.warn(`This node ${contradiction}.`);
  const persistence = new MemoryPersistence();
  await storeUsers(persistence, usersIn(values), startIn<StartRecord>(values.users));
  return persistence;
}

/** The cluster-wide settings with which the writer of a home was configured. */
interface SettingsStart {
  readonly values: Partial<SettingValues>;
  /** The settings whose configured values have never been applied. */
  readonly unapplied: readonly SettingName[];
  /** Settings.configuredAt of the process that made the last change. */
  readonly at?: number | undefined;
}

const startIn = <T>(value: Uint8Array | undefined): T | undefined =>
  value && JSON.parse(UTF8.decode(value)).start;

const configuredOf = ({ configured }: Settings): Partial<SettingValues> =>
  Object.fromEntries(ARCHIVED_SETTINGS.map((name) => [name, configured[name]]));

/** Returns the settings that the operator has changed since a home's last start, and the new record. */
function settingsStart({ settings, runtime }: CommandHost, loaded: ServerValues) {
  const recorded = startIn<SettingsStart>(loaded.settings);
  const values = configuredOf(settings);
  const at = settings.configuredAt;
  const contradicted = settingsIn(loaded)
    .filter(([name, value]) => (values[name] ?? value) !== value)
    .map(([name]) => name);
  if (recorded === undefined)
    return { changed: [], record: { values, unapplied: contradicted, at } };
  if (isOutdated(at, recorded.at, runtime.now())) return { changed: [], record: recorded };
  const differing = ARCHIVED_SETTINGS.filter((name) => values[name] !== recorded.values[name]);
  const changed = differing.filter((name) => values[name] !== undefined);
  const unapplied = recorded.unapplied.filter(
    (name) => contradicted.includes(name) && !changed.includes(name),
  );
  return { changed, record: { values, unapplied, at: differing.length > 0 ? at : recorded.at } };
}

/** Gives a standalone node the loaded settings, except those in `omitted`. */
export function restoreSettings(
  { settings, log }: CommandHost,
  values: ServerValues,
  omitted: readonly SettingName[] = [],
): void {
  for (const [name, value] of settingsIn(values)) {
    if (omitted.includes(name)) continue;
    const fields = { setting: flagOf(name), value };
    try {
      settings.set(name, value);
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      log.warn(`This node cannot use a setting from the bucket: ${error.reason}.`, fields);
    }
  }
}

export function usersIn({ users }: ServerValues): UserTable {
  if (users === undefined) return { users: [] };
  const { start: _, ...table } = JSON.parse(UTF8.decode(users));
  return table;
}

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
