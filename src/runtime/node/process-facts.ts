/** Information about the process and its host, for the INFO command. */
import { hostname, release, type } from "node:os";
import { RINGLET_VERSION } from "../../base/version.ts";

export const PROCESS_FACTS = {
  version: RINGLET_VERSION,
  host: hostname(),
  platform: `${type()} ${release()} ${process.arch}`,
  processId: process.pid,
  residentBytes: () => process.memoryUsage.rss(),
  cpuSeconds: () => {
    const { user, system } = process.cpuUsage();
    return { user: user / 1e6, system: system / 1e6 };
  },
};
