/** Warns about settings that a Durable Object accepts, but that have no effect on it. */
import { type Logger, SILENT } from "../../base/logger.ts";
import { CLUSTER_ONLY } from "../../base/settings/requirements.ts";
import {
  optionFor,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";

/** The parts of a node that determine which settings apply. */
interface ObjectNode {
  readonly settings: Settings;
  readonly log: Logger;
  readonly ring: unknown;
  readonly groups: unknown;
}

/** Returns a logger for problems that the user must see even without the option `log`. */
export const visibleLog = (log: Logger): Logger =>
  log === SILENT ? { ...SILENT, warn: console.warn, error: console.error } : log;

/** Warns once per setting: now if the options set it, or else when it changes. */
export function warnOfIneffectiveSettings(given: Partial<SettingValues>, node: ObjectNode): void {
  const { settings, log } = node;
  for (const name of settingNames) {
    let reason: string | undefined;
    const check = () => {
      const neutral = ACTUAL[name] ?? settings.defaultOf(name);
      if (reason !== undefined || settings.get(name) === neutral) return;
      reason = reasonFor(name, node);
      if (reason === undefined) return;
      visibleLog(log).warn(`${optionFor(name)} has no effect: ${reason}.`);
    };
    if (name in given) check();
    settings.onChange(name, check);
  }
}

/** The values that describe how an object behaves, where they differ from the defaults. */
const ACTUAL: Partial<SettingValues> = { fsync: "always", peerTransport: "websocket" };

/** Patterns for the names of settings, each with the end of a sentence about any object. */
const IN_ANY_OBJECT: readonly (readonly [RegExp, string])[] = [
  [/^fsync$/, "persists every write before it replies"],
  [/^peerTransport$/, "connects to members only over WebSockets"],
  [/^(tcpKeepalive|httpKeepAliveSeconds)$|tlsAuthClients$/i, "leaves TCP and TLS to the platform"],
  [/^(clientAddress|clusterRedirects)$/, "has no port for Redis clients"],
  [/^stats|^consoleData$/, "has no HTTP endpoints for operators. Use ringlet status"],
  [/^skipUnsupported/, "imports no files at its start. Use ringlet snapshot import"],
  [/^(rdb|entropy)/, "does not save or send snapshots by itself. Use ringlet snapshot"],
  [/^primary|^tls(Replication|Cluster)$/, "cannot follow a server with REPLICAOF"],
  [/^gossipJson|^mapMaxVersionAhead$/, "has no gossip JSON connections"],
  [/^maxVersion1Connections$/, "cannot connect to Dynomite nodes"],
  [/^blockedRetryMs$/, "has no proxy mode"],
  [/^(strictClock|oneServer)$/, "has no strict databases"],
  [/^leave/, "is stopped without notice. Use ringlet member leave"],
];

const MEMBER_ONLY = [...CLUSTER_ONLY, "formatUpgrade", "handshakeTimeoutMs", "drainTimeoutMs"];

function reasonFor(name: SettingName, { ring, groups }: ObjectNode): string | undefined {
  const fact = IN_ANY_OBJECT.find(([names]) => names.test(name))?.[1];
  if (fact !== undefined) return `a Durable Object ${fact}`;
  if (ring === undefined && MEMBER_ONLY.includes(name)) {
    return "this is a standalone node. Use memberObject() for a member of a ring";
  }
  const lacksGroups = groups === undefined && name.startsWith("group");
  return lacksGroups ? "this object has no collections" : undefined;
}
