import { PageWindow, type PageWindowParts } from "../../../../src/ring/transfer/page-window.ts";

/** Returns the window for a member of the same datacenter on a link without delay. */
export const nearWindow = (runtime: PageWindowParts["runtime"]): PageWindow =>
  new PageWindow({
    runtime,
    isLocal: true,
    pingMs: () => 0,
    maxPageBytes: () => 256 * 1024,
    maxQueueBytes: () => 2 ** 26,
    queuedBytes: () => 0,
  });
