/** Implements joinCluster() under Next.js. See docs/cluster/frameworks.md. */
import { subscribe } from "node:diagnostics_channel";
import type { Server, ServerResponse } from "node:http";
import { pollUntil } from "../../../autopilot/forwarding/poll-until.ts";
import { SILENT } from "../../../base/logger.ts";
import { isNextHelper, standInOptions } from "../next-process.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { startOnce } from "../start-once.ts";
import { warnVisibly } from "../visible-warning.ts";
import { startInstance, startStandIn } from "./instance.ts";
import type { ClusterInstance, JoinClusterOptions } from "./instance-api.ts";
import { signalStop } from "./signal-stop.ts";

export function joinInNext(options: JoinClusterOptions): Promise<ClusterInstance> {
  const { dynListen, cluster, data, discover, bucket } = options;
  return startOnce({
    kind: "nextInstances",
    // Two instances of a process differ in their peer address, their directory or their bucket.
    name: JSON.stringify([dynListen ?? cluster?.listen, data, discover === undefined, bucket]),
    options,
    whenChanged:
      "the instance is already running with a different value: restart Next.js to apply the change",
    start: () => start(options),
  });
}

async function start(options: JoinClusterOptions): Promise<ClusterInstance> {
  const isLocal = process.env.NODE_ENV === "development" && options.discover === undefined;
  // In development, the variables that name the cluster or the bucket are usually not set.
  const lacksBucket = "bucket" in options && !(options.bucket || options.data || options.dir);
  if (isNextHelper() || (isLocal && (options.bootstrap !== undefined || lacksBucket))) {
    const hasPort = Boolean(options.listen) || options.port !== undefined;
    const standIn = await startStandIn(standInOptions(options, hasPort));
    // It has nothing to hand over, so Next.js stays in charge of the signals.
    return Object.assign(standIn, { handleSignals() {} });
  }
  if (!hasSignalHandler()) signalStop().drain ??= watchServers();
  else if (!isLocal) warnVisibly(SILENT, "RINGLET_NEXT_SIGNALS", EXITS_AT_ONCE);
  return startInstance(options);
}

/** Next.js installs its handler before it reads the .env files, which may set the variable too. */
function hasSignalHandler(): boolean {
  const isInstalled = process.listeners("SIGTERM").some(({ name }) => name === "cleanup");
  return isInstalled || !process.env.NEXT_MANUAL_SIG_HANDLE;
}

/**
 * Returns a function that closes the HTTP servers, and waits for their requests. With
 * NEXT_MANUAL_SIG_HANDLE, Next.js does not do this, and gives the application no access to them.
 */
function watchServers(): (timeoutMs: number) => Promise<void> {
  const open = new Set<Server>();
  let isDraining = false;
  subscribe("http.server.request.start", (message) => {
    const { server, response } = message as { server: Server; response: ServerResponse };
    if (isDraining) response.setHeader("connection", "close");
    if (open.has(server)) return;
    open.add(server);
    server.once("close", () => open.delete(server));
  });
  return (timeoutMs) => {
    isDraining = true;
    return pollUntil(nodeRuntime, timeoutMs, () => {
      for (const server of open) {
        if (server.listening) server.close();
        else server.closeIdleConnections();
      }
      return open.size === 0;
    });
  };
}

const EXITS_AT_ONCE =
  "Next.js will exit on SIGTERM without waiting for the handover, so a deployment can lose all data. Set NEXT_MANUAL_SIG_HANDLE=true in the environment of the process (not in a .env file), and call handleSignals() on the instance: see docs/cluster/frameworks.md.";
