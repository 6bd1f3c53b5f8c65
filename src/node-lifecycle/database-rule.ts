/** Decides how many databases a node has, and checks that its data fits into them. */
import { flagName } from "../base/advice.ts";
import { RingletError } from "../base/errors.ts";
import type { Logger } from "../base/logger.ts";
import { HOW_TO_CHANGE_MODE } from "../base/mode-advice.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES, MAX_DATABASES } from "../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";

interface Mode {
  readonly isMember: boolean;
  readonly hasBackend: boolean;
}

/**
 * Raises the setting `databases` to the number that every node has. Throws SettingError if it asks
 * for more databases than the node can have.
 */
export function limitDatabases(settings: Settings, mode: Mode, log: Logger): void {
  const given = settings.get("databases");
  if (given === DATABASES) return;
  const reason = given < DATABASES ? undefined : whyNoMore(settings, mode);
  const count = reason ? DATABASES : Math.min(Math.max(given, DATABASES), MAX_DATABASES);
  if (count === given) return;
  if (given > count) {
    throw new SettingError(
      "databases",
      `${given} databases were asked for, but ${reason ?? `a node has at most ${count}`}; nothing was changed. Set it to ${count}, and make sure that no client selects a database that does not exist: ioredis would continue in database 0, and share its keys`,
    );
  }
  settings.impose("databases", count);
  log.warn(`The setting databases is ${given}, but a node has at least ${count} databases.`);
}

function whyNoMore(settings: Settings, { isMember, hasBackend }: Mode): string | undefined {
  if (hasBackend) return "in proxy mode the backend decides which databases there are";
  if (settings.advice !== undefined) return `this runtime has ${DATABASES} databases`;
  const strict = strictDatabasesIn(settings.get("strictDatabases")).size;
  if (strict === DATABASES || (strict === 0 && !isMember)) return undefined;
  return `a node with ${isMember ? "ring" : "only some strict"} databases has ${DATABASES}, and more need a standalone node or ${flagName(settings.advice, "--strict")} all`;
}

/**
 * Gives the node's own table its number of databases. Throws RingletError DATA_DATABASES if the
 * loaded data would be out of reach.
 */
export function fitDatabases(store: EmbeddedStore, settings: Settings): void {
  // Strict databases have a table of their own.
  const hasStrict = strictDatabasesIn(settings.get("strictDatabases")).size !== 0;
  const count = hasStrict || store.hasRingKernel ? DATABASES : settings.get("databases");
  const last = store.usedDatabases.findLast(
    ({ index, size }) => index >= count && (size !== 0 || store.indexCatalog?.has(index)),
  );
  if (last !== undefined) {
    const remedy = hasStrict
      ? `Start the node without ${flagName(settings.advice, "--strict")}. ${HOW_TO_CHANGE_MODE}`
      : `Set ${flagName(settings.advice, "--databases")} to at least ${last.index + 1}`;
    throw new RingletError(
      "DATA_DATABASES",
      `the stored data uses database ${last.index}, and the node would have only ${count} databases for it; nothing was changed. ${remedy}`,
    );
  }
  store.setDatabaseCount(count);
}
