// Implements `ringlet serve`. Starts a node, prints the ready line, reloads files on SIGHUP, and
// drains the node on SIGINT, SIGTERM or SHUTDOWN.

import { resolve } from "node:path";
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { asOptions } from "../../base/settings/setting-options.ts";
import { HOW_TO_JOIN } from "../../cluster/membership/agreed-members.ts";
import type { ClusterOptions } from "../../cluster/placement/cluster-options.ts";
import { isDynomiteFile } from "../../conf/configuration.ts";
import { COMMAND_LINE, logDiagnostic } from "../../conf/diagnostic.ts";
import type { IncompleteCluster } from "../../runtime/node/cluster/complete-cluster.ts";
import { createNode, type Node } from "../../runtime/node/create-node.ts";
import { loadedKeys } from "../../runtime/node/loaded-keys.ts";
import type { Supervised } from "../../runtime/node/node-options.ts";
import { StopRequest } from "../../runtime/node/stop-request.ts";
import { unknownVariables } from "../arguments/environment.ts";
import { enableProbeThread } from "../probes/enable.ts";
import { cannotServe } from "./cannot-serve.ts";
import { HangUp } from "./hang-up.ts";
import { allowHeapGrowth } from "./heap-growth.ts";
import { leaveFirst } from "./leave-first.ts";
import { openLog } from "./log.ts";
import { warnOfOpenListeners } from "./open-listeners.ts";
import { scheduleOptimizingCompiler } from "./optimizing-compiler.ts";
import { print } from "./output.ts";
import { readyLine } from "./ready-line.ts";
import { Reload } from "./reload.ts";
import type { NodeServeOptions, ServeOptions } from "./serve-options.ts";
import { warnOfUnreadDump } from "./storage.ts";

/**
 * Runs a node, and resolves to the exit code once it has stopped. Throws CannotServeError if the
 * node cannot start.
 */
export async function serve(options: ServeOptions): Promise<number> {
  const log = openLog(options.logLevel, options.logFile);
  enableProbeThread(log);
  // As in Redis, a repeated SIGTERM, or one after SHUTDOWN, does not interrupt the last save.
  const stop = new StopRequest(options.savesAtStop ? ["SIGINT"] : undefined);
  const hangUp = new HangUp(log);
  for (const sentence of unknownVariables(process.env, "serve")) log.warn(sentence);
  for (const warning of options.warnings) logDiagnostic(log, options.confFile?.path ?? "", warning);
  const reload = options.confFile === undefined ? undefined : new Reload(options.confFile, log);
  const cluster = await Promise.race([
    completed(options.cluster, log),
    stop.requested.then((): typeof STOPPED => STOPPED),
  ]);
  if (cluster === STOPPED) return 0;
  const stopping = new AbortController();
  void stop.requested.then(() => stopping.abort(STOPPED));
  const shutdown = () => stop.request("SHUTDOWN");
  const starting = start(options, cluster, log, shutdown, undefined, stopping.signal).catch(
    (error): typeof STOPPED => {
      if (error !== STOPPED) throw error;
      log.info("Stopped while waiting for the bucket.");
      return STOPPED;
    },
  );
  // A node that is new in --peers may wait indefinitely for a member that is down.
  const node = await (cluster?.peers === undefined
    ? starting
    : Promise.race([starting, stop.requested.then((): typeof STOPPED => STOPPED)]));
  if (node === STOPPED) return 0;
  const keys = loadedKeys(node.served);
  print(readyLine(node, options, { keys }));
  warnOfOpenListeners(options, log);
  if (keys === 0) warnOfUnreadDump(options, log);
  hangUp.begin(filesOf(node, reload, log));

  whenLeft(node, () => stop.request(LEFT));

  const reason = await Promise.race([stop.requested, node.closed]);
  // The node has logged why it closed.
  if (typeof reason !== "string") return FAILED;
  const { keeper } = node.served.node.ring ?? {};
  const leaves = node.served.node.settings.get("leaveOnStop") && keeper !== undefined;
  const hasLeft = reason === LEFT || (leaves && (await leaveFirst(keeper, node.served.node, log)));
  // Explain the exit, in case the user has restarted a member that left the cluster earlier.
  if (hasLeft) log.warn(`The node has left the cluster: ${HOW_TO_JOIN}.`);
  log.info(DRAINING, { reason, clients: node.served.clientCount });
  await drain(node, log);
  const hasSaveFailed = (await node.served.saveAtStop(options.savesAtStop)) === false;
  if (hasLeft) await keeper?.letGo();
  try {
    await node.close();
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    log.error(error.message, { code: error.code });
    return FAILED;
  }
  if ((await node.closed) !== undefined || hasSaveFailed) return FAILED;
  log.info("Stopped.");
  return 0;
}

/** Disconnects the clients after their replies. */
export async function drain(node: Node, log: Logger): Promise<void> {
  const left = await node.drain();
  if (left > 0)
    log.warn(
      "Draining timed out. The node closed the connections of clients that had a paused or running command, or had not read their replies.",
      { clients: left },
    );
}

export const DRAINING =
  "Draining: new clients are refused, and commands that have arrived are answered.";
/** The exit code after a kernel trap, or if the stop could not store the last writes. */
const FAILED = 1;
const STOPPED = "stopped";
const LEFT = "it has left the cluster";

/** Calls `listener` when the node has left its cluster. */
export function whenLeft(node: Node, listener: () => void): void {
  let watched = node.served.node.ring;
  watched?.keeper.onLeave(listener);
  // A node restarts with a new ring if it has to join a cluster, or to replace old data.
  node.onMember(() => {
    if (node.served.node.ring === watched) return;
    watched = node.served.node.ring;
    watched?.keeper.onLeave(listener);
  });
}

/** Returns a reload function for each kind of file that the node was started with. */
export function filesOf(node: Node, reload: Reload | undefined, log: Logger): (() => void)[] {
  const { settings } = node.served.node;
  const hasCertificates =
    settings.get("tlsCertFile") !== "" || settings.get("peerTlsCertFile") !== "";
  const hasTicketKeys =
    settings.get("ticketKeysFile") !== "" || settings.get("groupTicketKeysFile") !== "";
  return [
    ...(reload === undefined ? [] : [() => reload.run(node.served.node.settings)]),
    ...(hasCertificates ? [() => reloadCertificates(node, log)] : []),
    ...(hasTicketKeys ? [() => reloadTicketKeys(node, log)] : []),
  ];
}

/** Reloads the certificates. If they are invalid, nothing changes and the reason is logged. */
function reloadCertificates(node: Node, log: Logger): void {
  try {
    node.reloadCertificates();
    log.info("The certificates were reloaded; new connections use them.");
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    log.error("The certificates cannot be used; the node keeps the previous ones.", {
      reason: error.message,
    });
  }
}

/** Reloads the ticket keys. If they are invalid, nothing changes and the reason is logged. */
function reloadTicketKeys(node: Node, log: Logger): void {
  node.reloadTicketKeys().then(
    () =>
      log.info(
        "The ticket keys were reloaded; tickets signed with other keys are no longer valid.",
      ),
    (error) => {
      if (!(error instanceof RingletError)) throw error;
      log.error("The ticket keys cannot be used; the node keeps the previous ones.", {
        reason: error.message,
      });
    },
  );
}

/** Reads the secret, and finds this node in --peers. Throws CannotServeError. */
export async function completed(
  cluster: IncompleteCluster | undefined,
  log: Logger,
): Promise<ClusterOptions | undefined> {
  if (cluster === undefined) return undefined;
  try {
    const { completeCluster } = await import("../../runtime/node/cluster/complete-cluster.ts");
    return await completeCluster(cluster, log);
  } catch (error) {
    throw cannotServe(error);
  }
}

/**
 * Starts the node. `shutdown` is called for SHUTDOWN. Throws CannotServeError, or the reason of
 * `signal` if that has cancelled the wait for a bucket.
 */
export async function start(
  options: NodeServeOptions,
  cluster: ClusterOptions | undefined,
  log: Logger,
  shutdown: () => void,
  supervised?: Supervised,
  signal?: AbortSignal,
): Promise<Node> {
  const { confFile } = options;
  const used = confFile && {
    path: resolve(confFile.path),
    isDynomite: isDynomiteFile(confFile.entries),
    overridden: new Set([
      ...confFile.overridden,
      ...[...confFile.entries].filter(([, { file }]) => file === COMMAND_LINE).map(([key]) => key),
    ]),
  };
  try {
    const node = await createNode(
      {
        ...asOptions(options.settings),
        data: options.settings.dataFolder || false,
        ...options.listeners,
        memcachedListen: options.memcached,
        gossipJsonListen: options.gossipJson,
        webListen: options.web,
        statsListen: options.stats,
        entropyListen: options.entropy,
        cluster,
        backend: options.backend,
        redisFiles: options.redisFiles,
        log,
        shutdown,
        signal,
      },
      used,
      supervised,
      true,
    );
    const isMember = node.served.node.ring !== undefined;
    if (isMember) allowHeapGrowth();
    scheduleOptimizingCompiler(isMember ? "member" : "standalone");
    return node;
  } catch (error) {
    throw cannotServe(error, supervised ? undefined : options);
  }
}
