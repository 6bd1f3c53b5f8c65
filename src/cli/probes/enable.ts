// Makes the nodes of `ringlet serve` answer health checks during long commands. An embedded node
// does not do so, because it starts no thread in an application's process.

import type { Logger } from "../../base/logger.ts";
import { statsExtension } from "../../runtime/node/net/listener-extension.ts";

/** Only Node.js lets two threads listen on one socket, and not on Windows. */
export function enableProbeThread(log: Logger): void {
  const { versions, platform } = process;
  if ("bun" in versions || "deno" in versions || platform === "win32") return;
  statsExtension().create = async (listener, server) =>
    new (await import("./listener.ts")).ProbeListener(listener, server, log);
}
