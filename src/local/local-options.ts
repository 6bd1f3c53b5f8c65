/** The options of a local database, and their validation. */
import { type Logger, SILENT } from "../base/logger.ts";
import { readOptions } from "../base/options/options.ts";
import { callable, choice, text } from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import {
  SETTING_READERS,
  type SettingOptions,
  settingsAmong,
} from "../base/settings/setting-options.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { type AnyFormat, REPLY_FORMATS } from "../client/reply-format.ts";
import { eventLetters } from "../server/messages/event-classes.ts";

type SettingOption = "maxmemory" | "maxmemoryPolicy" | "notifyKeyspaceEvents";

/** The options of openLocal(). The settings have the same meaning as in createNode(). */
export interface LocalOptions extends Pick<SettingOptions, SettingOption> {
  /**
   * Stores the database in IndexedDB under this name, and shares it with the other tabs and workers
   * of the origin. Without a name, the database is in memory only.
   */
  readonly name?: string | undefined;
  /** Receives the node's log messages. You can pass `console`. By default, nothing is logged. */
  readonly log?: Logger | undefined;
}

/** Validated LocalOptions. */
export interface ReadLocalOptions {
  readonly name: string | undefined;
  readonly log: Logger;
  readonly as: AnyFormat | undefined;
  readonly settings: Partial<SettingValues>;
}

/** Validates the options of a local database. Throws RingletError BAD_SETTING. */
export function readLocalOptions(options: unknown): ReadLocalOptions {
  const { name, log = SILENT, as, ...others } = readOptions(READERS, options);
  return { name, log, as, settings: settingsAmong(others) };
}

/** Validates the name of a stored database. Throws RingletError BAD_SETTING. */
export function readName(value: unknown, at = "name"): string {
  if (value === "") throw new SettingError(at, "must not be empty");
  return text(value, at);
}

/** Checks the letters now. Otherwise a tab would fail only when it takes over the database. */
function readEvents(value: unknown, at: string): string {
  try {
    return eventLetters(text(value, at));
  } catch (error) {
    throw new SettingError(at, (error as SettingError).reason);
  }
}

const READERS = {
  name: readName,
  maxmemory: SETTING_READERS.maxmemory!,
  maxmemoryPolicy: SETTING_READERS.maxmemoryPolicy!,
  notifyKeyspaceEvents: readEvents,
  as: choice(REPLY_FORMATS),
  log: callable<Logger>("debug", "info", "warn", "error"),
} as const;
