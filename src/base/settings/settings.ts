/** Holds, validates and parses the setting values of a node. */
import type { Advice } from "../advice.ts";
import { parseBytes, type Setting } from "./setting.ts";
import { SettingError } from "./setting-error.ts";
import {
  optionFor,
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "./setting-table.ts";
import { canonicalStrict } from "./strict-value.ts";

export { SettingError } from "./setting-error.ts";

type MutableValues = { -readonly [N in SettingName]: SettingValues[N] };

/** A reload is a change by the operator. A rewrite only stores values that are already in effect. */
export type Reconfiguration = "reload" | "rewrite";

/** The settings of one node. Listeners are notified after each change. */
export class Settings {
  /** The settings that have been set since the start. */
  readonly changed = new Set<SettingName>();
  /**
   * The values of the flags, options and configuration file, without those of CONFIG SET. The owner
   * of a node whose initial values include earlier changes must correct them before the node starts.
   */
  configured: Partial<SettingValues>;
  /** For a node of a home: when its process read the configuration, in ms since the epoch. */
  configuredAt: number | undefined;
  /** For a node of a home: the settings whose configured values have never been applied. */
  unapplied: readonly SettingName[] = [];
  /** Called after reconfigure(). */
  readonly onReconfigure: ((cause: Reconfiguration) => void)[] = [];
  /** Runtime.advice, for messages about settings. */
  readonly advice: Advice | undefined;
  readonly #values: MutableValues;
  readonly #listeners = new Map<SettingName, ((value: never) => void)[]>();
  /** The number of times that a setting has changed. */
  changeCount = 0;
  readonly #defaults: Partial<SettingValues>;
  readonly #explicit = new Set<SettingName>();
  #containerBytes = Infinity;

  /** `initial` overrides `defaults`, which override the built-in defaults. Throws SettingError. */
  constructor(
    initial: Partial<SettingValues> = {},
    defaults: Partial<SettingValues> = {},
    advice?: Advice,
  ) {
    this.advice = advice;
    this.#defaults = defaults;
    this.configured = initial;
    const values: Record<string, unknown> = {};
    for (const name of settingNames) {
      const value = initial[name] ?? this.defaultOf(name);
      checkSetting(name, value);
      values[name] = value;
      if (initial[name] !== undefined) this.#explicit.add(name);
    }
    this.#values = values as MutableValues;
    this.#values.strictDatabases = canonicalStrict(this.#values.strictDatabases);
  }

  /** Returns the value that a setting has on this node if the user does not set it. */
  defaultOf<N extends SettingName>(name: N): SettingValues[N] {
    return this.#defaults[name] ?? (SETTINGS[name].default as SettingValues[N]);
  }

  get<N extends SettingName>(name: N): SettingValues[N] {
    return this.#values[name];
  }

  /** Returns true if the setting was given at the start or has been set, even to its default. */
  isExplicit(name: SettingName): boolean {
    return this.#explicit.has(name);
  }

  /** Records that a setting has its default value only because the user no longer sets it. */
  markDefault(name: SettingName): void {
    this.#explicit.delete(name);
  }

  /**
   * Changes one setting. Throws SettingError if the value is out of range or the setting cannot be
   * changed at run time.
   */
  set<N extends SettingName>(name: N, value: SettingValues[N]): void {
    this.setAll({ [name]: value } as Partial<SettingValues>);
  }

  /**
   * Changes several settings atomically. If a value is invalid or a listener throws, all settings
   * keep their old values. Listeners that were already notified are also notified of the rollback.
   */
  setAll(changes: Partial<SettingValues>): void {
    const names = Object.keys(changes) as SettingName[];
    for (const name of names) {
      checkSetting(name, changes[name]);
      if (!SETTINGS[name].atRunTime && changes[name] !== this.#values[name]) {
        throw invalid(name, "it can only be set when the node starts");
      }
    }
    const before = { ...this.#values };
    const changed: SettingName[] = [];
    try {
      for (const name of names) {
        changed.push(name);
        this.#change(name, changes[name]!);
      }
    } catch (error) {
      for (const name of changed.reverse()) this.#change(name, before[name]);
      throw error;
    }
    for (const name of names) {
      this.changed.add(name);
      this.#explicit.add(name);
    }
  }

  /** Records that the configuration file has these values, which must be in effect. */
  reconfigure(
    values: { [N in SettingName]?: SettingValues[N] | undefined },
    cause: Reconfiguration,
  ) {
    this.configured = { ...this.configured, ...values } as Partial<SettingValues>;
    for (const listener of this.onReconfigure) listener(cause);
  }

  /** Applies a value that the cluster has decided, even if clients cannot change the setting. */
  impose<N extends SettingName>(name: N, value: SettingValues[N]): void {
    if (value !== this.#values[name]) this.#change(name, value);
  }

  /** The lower of `maxMemoryBytes` and the data that the container holds. 0 means no limit. */
  get memoryLimitBytes(): number {
    return this.isLimitedByContainer ? this.#containerBytes : this.#values.maxMemoryBytes;
  }

  get isLimitedByContainer(): boolean {
    const { maxMemoryBytes, ceilingBytes } = this.#values;
    return this.#containerBytes < Math.min(maxMemoryBytes || Infinity, ceilingBytes);
  }

  /** Sets the size of the data that the container holds, and notifies the listeners of `maxMemoryBytes`. */
  limitToContainer(bytes: number): void {
    if (bytes === this.#containerBytes) return;
    this.#containerBytes = bytes;
    this.#change("maxMemoryBytes", this.#values.maxMemoryBytes);
  }

  /** Calls `listener` with the new value after each change of a setting. */
  onChange<N extends SettingName>(name: N, listener: (value: SettingValues[N]) => void): void {
    const listeners = this.#listeners.get(name) ?? [];
    listeners.push(listener);
    this.#listeners.set(name, listeners);
  }

  #change(name: SettingName, value: SettingValues[SettingName]): void {
    this.changeCount++;
    (this.#values as Record<SettingName, unknown>)[name] = value;
    for (const listener of this.#listeners.get(name) ?? []) listener(value as never);
  }
}

/** Parses a value from a flag or CONFIG SET. Throws SettingError. */
export function parseSetting<N extends SettingName>(name: N, text: string): SettingValues[N] {
  const value = parseText(name, text);
  checkSetting(name, value);
  return value as SettingValues[N];
}

const invalid = (name: SettingName, reason: string) => new SettingError(optionFor(name), reason);

function parseText(name: SettingName, text: string): string | number | boolean {
  const setting: Setting = SETTINGS[name];
  switch (setting.type) {
    case "bytes": {
      const bytes = parseBytes(text);
      if (bytes === undefined) throw invalid(name, "argument must be a memory value");
      return bytes;
    }
    case "integer": {
      if (!/^\s*-?\d{1,15}\s*$/.test(text)) {
        throw invalid(name, "argument couldn't be parsed into an integer");
      }
      return Number(text);
    }
    case "boolean": {
      const word = text.trim().toLowerCase();
      if (word === "yes") return true;
      if (word === "no") return false;
      throw invalid(name, "argument must be 'yes' or 'no'");
    }
    case "choice":
      return text.trim().toLowerCase();
    case "text":
      return setting.form === undefined ? text : text.trim();
  }
}

function checkSetting(name: SettingName, value: unknown): void {
  const setting: Setting = SETTINGS[name];
  switch (setting.type) {
    case "bytes":
    case "integer":
      if (
        typeof value !== "number" ||
        !Number.isInteger(value) ||
        value < setting.min ||
        value > setting.max
      ) {
        throw invalid(name, `argument must be between ${setting.min} and ${setting.max} inclusive`);
      }
      return;
    case "choice":
      if (typeof value !== "string" || !setting.choices.includes(value)) {
        throw invalid(
          name,
          `argument(s) must be one of the following: ${setting.choices.join(", ")}`,
        );
      }
      return;
    case "boolean":
      if (typeof value !== "boolean") throw invalid(name, "argument must be a boolean");
      return;
    case "text":
      if (typeof value !== "string") throw invalid(name, "argument must be text");
      if (setting.form?.pattern.test(value) === false) {
        throw invalid(name, `argument must be ${setting.form.wanted}`);
      }
      return;
  }
}
