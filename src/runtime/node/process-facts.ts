/** Information about the process and its host, for the INFO command. */

import { hostname, release, totalmem, type } from "node:os";
import { performance } from "node:perf_hooks";
import { RINGLET_VERSION } from "../../base/version.ts";
import { hasHalfOpenConnections } from "./net/half-open.ts";

const inSeconds = ({ user, system }: NodeJS.CpuUsage) => ({
  user: user / 1e6,
  system: system / 1e6,
});

/** Deno and Bun have placeholders for some of Node.js's measurements. */
const IS_NODE = !("deno" in process.versions || "bun" in process.versions);

/** Undefined in Node.js 20. */
const { threadCpuUsage } = process as { threadCpuUsage?: () => NodeJS.CpuUsage };

const POLL_APIS: Partial<Record<NodeJS.Platform, string>> = {
  linux: "epoll",
  android: "epoll",
  win32: "iocp",
  sunos: "evport",
  aix: "pollset",
};

interface DenoPermissions {
  querySync(permission: { name: "sys"; kind: string }): { state: string };
}

/** Returns false if Deno would refuse or prompt, because `--allow-sys` does not include `kind`. */
export function mayRead(kind: "hostname" | "osRelease" | "systemMemoryInfo"): boolean {
  const { Deno } = globalThis as { Deno?: { permissions: DenoPermissions } };
  return (
    Deno === undefined || Deno.permissions.querySync({ name: "sys", kind }).state === "granted"
  );
}

/** Linux needs a file descriptor to measure the memory. Without one, the last value is repeated. */
function residentBytesReader(): () => number {
  let bytes = 0;
  const read = () => {
    try {
      bytes = process.memoryUsage.rss() || bytes;
    } catch {
      // Node.js and Bun throw, and Deno returns 0.
    }
    return bytes;
  };
  read();
  return read;
}

export const PROCESS_FACTS = {
  version: RINGLET_VERSION,
  host: mayRead("hostname") ? hostname() : "unknown",
  platform: `${type()} ${mayRead("osRelease") ? release() : "unknown"} ${process.arch}`,
  processId: process.pid,
  residentBytes: residentBytesReader(),
  cpuSeconds: () => inSeconds(process.cpuUsage()),
  threadCpuSeconds: () => (IS_NODE && threadCpuUsage ? inSeconds(threadCpuUsage()) : undefined),
  eventLoop: () =>
    IS_NODE
      ? {
          cycles: performance.nodeTiming.uvMetricsInfo?.loopCount,
          microseconds: performance.eventLoopUtilization().active * 1000,
        }
      : {},
  majorPageFaults: () => (IS_NODE ? process.resourceUsage().majorPageFault : 0),
  hasHalfOpenConnections,
  executable: process.execPath,
  pollApi: POLL_APIS[process.platform] ?? "kqueue",
  systemBytes: mayRead("systemMemoryInfo") ? totalmem() : 0,
};
