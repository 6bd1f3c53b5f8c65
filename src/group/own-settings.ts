/** Per-group settings, which override the node's settings for one Raft group. */
import { wholeNumber } from "../base/options/readers.ts";
import { GROUP_SETTINGS } from "../base/settings/group-settings.ts";
import type { Settings } from "../base/settings/settings.ts";

/** The source from which a group reads its settings. */
export type GroupSettings = Pick<Settings, "get">;

/** Maps each group option to the node setting that it overrides. */
const OWN_SETTINGS = {
  voters: "groupVoters",
  heartbeatMs: "groupHeartbeatMs",
  electionMs: "groupElectionMs",
  timeoutMs: "groupTimeoutMs",
  maxCommandBytes: "groupMaxCommandBytes",
  maxWaitingBytes: "groupMaxWaitingBytes",
  maxCollections: "groupMaxCollections",
  snapshotEntries: "groupSnapshotEntries",
  syncBatchBytes: "groupSyncBatchBytes",
  syncRetryMs: "groupSyncRetryMs",
  syncTimeoutMs: "groupSyncTimeoutMs",
  syncKeepMs: "groupSyncKeepMs",
} as const;

type OwnName = keyof typeof OWN_SETTINGS;

export type OwnSettings = { readonly [Name in OwnName]?: number | undefined };

/** The parsers for the options. Each option has the same range as the node setting. */
export const OWN_SETTING_READERS = Object.fromEntries(
  Object.entries(OWN_SETTINGS).map(([name, setting]) => {
    const { min, max } = GROUP_SETTINGS[setting];
    return [name, wholeNumber(min, max)];
  }),
) as Readonly<Record<OwnName, ReturnType<typeof wholeNumber>>>;

/** Returns the node's settings with the group's overrides applied. */
export function withOwn(settings: GroupSettings, own: OwnSettings): GroupSettings {
  const values = new Map<string, unknown>();
  for (const [name, setting] of Object.entries(OWN_SETTINGS)) {
    const value = own[name as OwnName];
    if (value !== undefined) values.set(setting, value);
  }
  if (values.size === 0) return settings;
  return {
    get: (name) => (values.has(name) ? values.get(name) : settings.get(name)) as never,
  };
}
