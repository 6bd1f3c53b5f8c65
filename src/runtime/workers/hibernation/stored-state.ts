/**
 * The part of a hibernating object's state that is stored in rows: the settings that CONFIG SET has
 * changed, and socket states that are too large for an attachment. Both are rare, because every
 * written row is billed.
 */
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Setting } from "../../../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingValues,
  settingNames,
} from "../../../base/settings/setting-table.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import { decodeUtf8 } from "../../../base/utf8.ts";
import { AREA, type Change, type Persistence } from "../../../store/persistence.ts";

const SETTINGS_KEY = "settings";
const TEXT = new TextEncoder();

interface StoredSettings {
  /** The fingerprint of the options that were in effect when the settings were changed. */
  readonly options: string;
  readonly changed: Partial<SettingValues>;
  /** The cluster-wide settings among those options. Release 0.9.0 omits them. */
  readonly configured?: Partial<SettingValues>;
}

const CLUSTER_WIDE = settingNames.filter((name) => (SETTINGS[name] as Setting).isClusterWide);

const clusterWideOf = (values: Partial<SettingValues>): Partial<SettingValues> =>
  Object.fromEntries(CLUSTER_WIDE.map((name) => [name, values[name]]));

export class StoredState {
  readonly #persistence: Persistence;
  readonly #log: Logger;
  /** The stored texts by key. */
  readonly #texts = new Map<string, string>();

  private constructor(persistence: Persistence, log: Logger) {
    this.#persistence = persistence;
    this.#log = log;
  }

  static async load(persistence: Persistence, log: Logger): Promise<StoredState> {
    const state = new StoredState(persistence, log);
    const end = Uint8Array.of(AREA.hibernation + 1);
    for (const { key, value } of await persistence.scan(keyOf(""), end)) {
      state.#texts.set(latin1(key, 1), decodeUtf8(value));
    }
    return state;
  }

  /**
   * Returns the changed settings. Other options or another version reset them, but a cluster-wide
   * setting is reset only by a new value of its own option. `given` are the object's settings.
   */
  changedSettings(options: string, given: Partial<SettingValues>): Partial<SettingValues> {
    const text = this.#texts.get(SETTINGS_KEY);
    if (text === undefined) return {};
    const stored: StoredSettings = JSON.parse(text);
    if (stored.options === options) return stored.changed;
    const kept = CLUSTER_WIDE.filter(
      (name) =>
        stored.changed[name] !== undefined &&
        (given[name] === undefined || given[name] === stored.configured?.[name]),
    );
    const changed = Object.fromEntries(kept.map((name) => [name, stored.changed[name]]));
    const next = JSON.stringify({ options, changed, configured: clusterWideOf(given) });
    this.#set(SETTINGS_KEY, kept.length === 0 ? undefined : next);
    return changed;
  }

  /** Stores every later change of `settings`. `options` is the fingerprint of the options. */
  followSettings(settings: Settings, options: string): void {
    const configured = clusterWideOf(settings.configured);
    const changed: Record<string, unknown> = { ...this.changedSettings(options, configured) };
    for (const name of settingNames) {
      let last = settings.get(name);
      settings.onChange(name, (value) => {
        if (value === last) return;
        last = value;
        changed[name] = value;
        this.#set(SETTINGS_KEY, JSON.stringify({ options, changed, configured }));
      });
    }
  }

  /** Returns the state of the socket with this client ID. */
  socket(id: number): string | undefined {
    return this.#texts.get(String(id));
  }

  /** Stores the state of a socket, or deletes it if `text` is undefined. */
  setSocket(id: number, text: string | undefined): void {
    this.#set(String(id), text);
  }

  /** Deletes the states of the sockets that are no longer open. */
  keepSockets(isOpen: (id: number) => boolean): void {
    for (const key of this.#texts.keys()) {
      if (key !== SETTINGS_KEY && !isOpen(Number(key))) this.#set(key, undefined);
    }
  }

  #set(name: string, text: string | undefined): void {
    if (this.#texts.get(name) === text) return;
    const key = keyOf(name);
    const change: Change =
      text === undefined ? { kind: "delete", key } : { kind: "put", key, value: TEXT.encode(text) };
    if (text === undefined) this.#texts.delete(name);
    else this.#texts.set(name, text);
    this.#persistence.write([change], true).catch((error: Error) => {
      this.#log.warn("Could not store a changed setting or a socket's state for hibernation.", {
        reason: error.message,
      });
    });
  }
}

const keyOf = (name: string): Uint8Array => Uint8Array.of(AREA.hibernation, ...fromLatin1(name));
