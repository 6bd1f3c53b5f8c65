/**
 * The settings that a joining node takes from the cluster. They rank below the node's own flags,
 * environment variables and configuration file.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
} from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { TopologyDocument } from "./document.ts";

/** The settings that must be the same on all members. */
const AGREED = [
  "counters",
  "maxStampAheadMs",
  "mapMaxEntries",
  "groupVoters",
  "groupReaders",
  "groupSnapshotEntries",
  "strictShards",
] as const satisfies readonly SettingName[];

const SHARED = [
  ...AGREED,
  // Members must agree on this one too, which every handshake checks.
  "strictDatabases",
  // A member may have its own value for the rest.
  "readConsistency",
  "writeConsistency",
  "pipelineOrder",
  "splitTransactions",
  "requireHashTags",
  "repairSettleMs",
  "groupHeartbeatMs",
  "groupElectionMs",
  "maxBulkBytes",
  "maxFrameBytes",
] as const satisfies readonly SettingName[];

export type SharedSettings = Partial<Pick<SettingValues, (typeof SHARED)[number]>>;

/** The options and settings that must be the same on all members. Omitted values match any value. */
export interface AgreedOptions extends Partial<Pick<SettingValues, (typeof AGREED)[number]>> {
  readonly hash?: string | undefined;
  readonly hashTag?: string | undefined;
}

/** Returns the values that a member passes on to a joining node. */
export const sharedSettingsOf = (settings: Settings): SharedSettings =>
  Object.fromEntries(SHARED.map((name) => [name, settings.get(name)]));

/** Returns the shared settings among `values`. Names that this release does not share are dropped. */
export const sharedAmong = (values: SharedSettings): SharedSettings => pick(values, SHARED);

/** Returns the settings among `values` that must be the same on all members. */
export const agreedAmong = (values: Partial<SettingValues>): AgreedOptions => pick(values, AGREED);

function pick<Values extends object>(values: Values, names: readonly string[]): Partial<Values> {
  const entries = Object.entries(values).filter(([name]) => names.includes(name));
  return Object.fromEntries(entries) as Partial<Values>;
}

/**
 * Describes the options of a joining node that differ from those of the cluster, and the remedy.
 * Returns undefined if there are none.
 */
export function conflictOf(
  given: AgreedOptions,
  { hash, hashTag }: TopologyDocument,
  shared: SharedSettings,
  advice?: Advice,
): string | undefined {
  const conflicts = [
    { flag: "hash", own: given.hash, theirs: hash },
    { flag: "hash-tag", own: given.hashTag, theirs: hashTag },
    ...AGREED.map((name) => ({
      flag: SETTINGS[name].flag,
      own: itemsOf(given[name]),
      theirs: itemsOf(shared[name]),
    })),
  ].filter(({ own, theirs }) => own !== undefined && theirs !== undefined && own !== theirs);
  if (conflicts.length === 0) return undefined;
  const nameOf = (flag: string) => flagName(advice, `--${flag}`);
  const differences = conflicts.map(
    ({ flag, own, theirs }) =>
      `${nameOf(flag)} is ${own || "none"} on the new node and ${theirs || "none"} in the cluster`,
  );
  const flags = conflicts.map(({ flag }) => nameOf(flag)).join(" and ");
  return `${differences.join(", ")}. All members need the same value: omit ${flags}, and the node takes it from the cluster`;
}

/** Returns a value as text in which the order of list items and the spaces around them are ignored. */
function itemsOf(value: string | number | boolean | undefined): string | undefined {
  if (value === undefined) return undefined;
  const items = String(value).split(",");
  return items
    .map((item) => item.trim())
    .sort()
    .join(",");
}
