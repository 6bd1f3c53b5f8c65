/** Prepares a Next.js server for a stop in which a node or an instance must save its data. */
import { subscribe } from "node:diagnostics_channel";
import type { Server, ServerResponse } from "node:http";
import { pollUntil } from "../../../autopilot/forwarding/poll-until.ts";
import { RingletError } from "../../../base/errors.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { DEFAULT_LOG, warnVisibly } from "../visible-warning.ts";
import { frameworkServers } from "./exit-watch.ts";

/** Lets open requests finish before the stop, or emits `warning` if Next.js would not wait for it. */
export function prepareNextStop(warning: string | undefined): void {
  if (!hasSignalHandler()) frameworkServers().drain ??= watchServers();
  else if (warning !== undefined) warnVisibly(DEFAULT_LOG, "RINGLET_NEXT_SIGNALS", warning);
}

/** Throws RingletError NEXT_SIGNALS in a production server that would exit before the handover. */
export function requireNextHandover(): void {
  if (process.env.NODE_ENV === "development" || !hasSignalHandler()) return;
  throw new RingletError(
    "NEXT_SIGNALS",
    "the instance did not start, because Next.js would exit on SIGTERM without waiting for the handover, and a deployment could lose data. Set NEXT_MANUAL_SIG_HANDLE=true in the environment of the process (not in a .env file): see docs/cluster/frameworks.md",
  );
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
