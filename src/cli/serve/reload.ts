// Reloads the configuration file. Applies the settings that can change at run time, and logs the
// changes that need a restart.

import { RingletError } from "../../base/errors.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
} from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ConfiguredEntry } from "../../conf/configuration.ts";
import { COMMAND_LINE, logDiagnostic } from "../../conf/diagnostic.ts";
import { KEYS, settingOf } from "../../conf/keys.ts";
import { UsageError } from "../arguments/given.ts";
import { ConfFileError } from "./conf-file.ts";
import type { LevelledLog } from "./log.ts";
import type { ServedConfFile, ServeOptions } from "./serve-options.ts";

type Change =
  | { readonly kind: "setting"; readonly name: SettingName }
  | { readonly kind: "log-level" | "overridden" | "restart" };

/** Tracks the configuration file of a running node. */
export class Reload {
  readonly #log: LevelledLog;
  readonly #readAgain: () => ServeOptions;
  /** The entries in effect, by key: the file at startup plus the changes applied since. */
  readonly #running: Map<string, ConfiguredEntry>;

  constructor(file: ServedConfFile, log: LevelledLog) {
    this.#log = log;
    this.#readAgain = file.readAgain;
    this.#running = new Map(file.entries);
  }

  /**
   * Reloads the file into `settings`. If the file is invalid, nothing changes and the reason is
   * logged.
   */
  run(settings: Settings): void {
    const options = this.#read();
    if (options?.confFile === undefined) return;
    const { confFile } = options;
    const { entries } = confFile;
    // An empty redis.conf is valid, but a truncated file must not remove the password.
    if (confFile.pool === undefined && hasFileEntry(this.#running) && !hasFileEntry(entries)) {
      const reason = `${confFile.path} no longer sets anything: restore the file, or restart the node to use the defaults`;
      this.#refuse(new UsageError(reason));
      return;
    }
    for (const warning of options.warnings) logDiagnostic(this.#log, confFile.path, warning);
    const changes = new Map<string, Change>();
    for (const key of new Set([...this.#running.keys(), ...entries.keys()])) {
      if (this.#running.get(key)?.written === entries.get(key)?.written) continue;
      if (!hasEffect(key)) continue;
      changes.set(key, changeOf(key, confFile.overridden));
    }
    if (!this.#apply(options, settings, [...changes.values()])) return;
    for (const [key, change] of changes) {
      this.#say(key, change);
      const entry = entries.get(key);
      if (change.kind === "restart") continue;
      if (entry === undefined) this.#running.delete(key);
      else this.#running.set(key, entry);
    }
    this.#log.info("The configuration file was reloaded.", {
      file: confFile.path,
      changes: changes.size,
    });
  }

  #read(): ServeOptions | undefined {
    try {
      return this.#readAgain();
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      this.#refuse(error);
      return undefined;
    }
  }

  #refuse(error: Error): void {
    const message = "The configuration file cannot be used, and nothing was changed.";
    if (!(error instanceof ConfFileError)) {
      this.#log.error(message, { reason: error.message });
      return;
    }
    for (const { message: reason, file = error.path, line, column } of error.errors) {
      this.#log.error(message, { file, line, column, reason });
    }
  }

  /** Applies all run-time changes atomically. Returns false if they were refused. */
  #apply(
    { settings: wanted, logLevel }: ServeOptions,
    settings: Settings,
    changes: readonly Change[],
  ): boolean {
    const values: { [N in SettingName]?: SettingValues[SettingName] } = {};
    for (const change of changes) {
      if (change.kind !== "setting") continue;
      values[change.name] = wanted[change.name] ?? settings.defaultOf(change.name);
    }
    try {
      settings.setAll(values as Partial<SettingValues>);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.#refuse(error);
      return false;
    }
    for (const name of Object.keys(values) as SettingName[]) {
      if (wanted[name] === undefined) settings.markDefault(name);
    }
    const names = Object.keys(values) as SettingName[];
    settings.reconfigure(Object.fromEntries(names.map((name) => [name, wanted[name]])), "reload");
    if (changes.some(({ kind }) => kind === "log-level")) this.#log.setLevel(logLevel);
    return true;
  }

  #say(key: string, { kind }: Change): void {
    switch (kind) {
      case "setting":
      case "log-level":
        this.#log.info("A change of the configuration file is in effect.", { key });
        return;
      case "overridden":
        this.#log.info(
          "A change of the configuration file has no effect: a flag or environment variable overrides it.",
          { key },
        );
        return;
      case "restart":
        this.#log.warn("A change of the configuration file needs a restart.", { key });
        return;
    }
  }
}

function changeOf(key: string, overridden: ReadonlySet<string>): Change {
  if (overridden.has(key)) return { kind: "overridden" };
  if (key === "log_level") return { kind: "log-level" };
  const name = settingOf(key);
  return name !== undefined && SETTINGS[name].atRunTime
    ? { kind: "setting", name }
    : { kind: "restart" };
}

function hasFileEntry(entries: ReadonlyMap<string, ConfiguredEntry>): boolean {
  return [...entries.values()].some(({ file }) => file !== COMMAND_LINE);
}

function hasEffect(key: string): boolean {
  return !(Object.hasOwn(KEYS, key) && "noEffect" in KEYS[key as keyof typeof KEYS]);
}
