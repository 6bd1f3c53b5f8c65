/** Resolves and checks `--answer-as`, `--sentinel-port` and `--open-sentinel`. */
import { SettingError } from "./setting-error.ts";
import type { SettingValues } from "./setting-table.ts";
import type { Settings } from "./settings.ts";

/** The default distance from the client port to the Sentinel port, as from 6379 to 26379. */
const SENTINEL_OFFSET = 20_000;
const LAST_PORT = 65_535;

/** Clients split the messages of a Sentinel at spaces, and INFO at commas and equals signs. */
const MASTER_NAME = /^[\w.:@/-]{1,128}$/;
/** `--open-sentinel no` must not open the port. */
const BOOLEAN = /^(?:yes|no|true|false|on|off|0|1)$/i;

/** Returns the value of `--answer-as`, which shards and the flags for clients imply. */
export function answerAsOf(settings: Settings): SettingValues["answerAs"] {
  if (settings.get("sentinelPort") !== 0 || settings.get("openSentinel") !== "") return "sentinel";
  const hasClusterClients =
    settings.get("clusterEnabled") ||
    settings.get("clusterRedirects") ||
    settings.get("strictShards");
  return hasClusterClients && !settings.isExplicit("answerAs") ? "any" : settings.get("answerAs");
}

export interface AnsweringNode {
  readonly hasBackend: boolean;
  /** The first client port, which is 0 if any free port will do. Undefined if there is none. */
  readonly port: number | undefined;
}

/** Throws SettingError if the settings contradict each other or the mode of the node. */
export function checkAnswerAs(settings: Settings, { hasBackend, port }: AnsweringNode): void {
  const given = settings.get("answerAs");
  const kind = answerAsOf(settings);
  const masterName = settings.get("openSentinel");
  const implying = masterName === "" ? "sentinelPort" : "openSentinel";
  const refuse = (reason: string): never => {
    throw new SettingError(given === kind ? "answerAs" : implying, reason);
  };
  if (masterName !== "" && (!MASTER_NAME.test(masterName) || BOOLEAN.test(masterName))) {
    throw new SettingError(
      "openSentinel",
      "give the master name that your clients use, such as mymaster, with at most 128 letters, digits and characters of _.:@/-. To turn the setting off, remove it",
    );
  }
  if (settings.isExplicit("answerAs") && given !== kind && given !== "any") {
    refuse(`--answer-as ${given} has no Sentinel port: set --answer-as sentinel, or remove this`);
  }
  if (kind === "any") return;
  if (hasBackend && kind !== "plain") {
    refuse(
      "in proxy mode the backend answers INFO and PUBSUB, so the node cannot act as a Redis Cluster node or a Sentinel: use --answer-as plain",
    );
  }
  if (kind === "cluster") return;
  const redirects = settings.get("clusterRedirects");
  // With --members, the shared port can be plain while the members' own ports are Cluster nodes.
  const servesBoth = kind === "plain" && redirects && settings.get("members") !== "";
  if ((redirects || settings.get("clusterEnabled")) && !servesBoth) {
    refuse(
      `${kind} contradicts --cluster-${redirects ? "redirects" : "enabled"}, which makes the port a Redis Cluster node: remove one of them. To serve plain and Cluster clients on separate ports, use --members with --answer-as plain and --cluster-redirects yes`,
    );
  }
  if (kind !== "sentinel") return;
  if (port === undefined) {
    refuse("a Sentinel sends its clients to a TCP port, and this node has none: set --port");
  } else if (port !== 0 && settings.get("sentinelPort") === port) {
    throw new SettingError(
      "sentinelPort",
      `${port} is the client port, which serves the data: choose another port for the Sentinel`,
    );
  } else if (sentinelPortOf(settings, port)! > LAST_PORT) {
    refuse(
      `the Sentinel port would be the client port plus ${SENTINEL_OFFSET}, and ports end at ${LAST_PORT}: set --sentinel-port`,
    );
  }
}

/** Returns the Sentinel port, which is 0 if any free port will do. Undefined if there is none. */
export function sentinelPortOf(settings: Settings, clientPort: number): number | undefined {
  if (answerAsOf(settings) !== "sentinel") return undefined;
  return settings.get("sentinelPort") || (clientPort && clientPort + SENTINEL_OFFSET);
}
