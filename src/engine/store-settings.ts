// Applies the node's settings to a store, and updates the store when they change.

import type { Settings } from "../base/settings/settings.ts";
import { ceilingError } from "../store/capacity.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { MAX_REPLY_BYTES } from "../store/reply.ts";

export function followStoreSettings(settings: Settings, store: EmbeddedStore): void {
  const setMaxMemory = () => {
    store.setMaxMemory(settings.memoryLimitBytes, settings.get("maxMemoryPolicy"));
  };
  setMaxMemory();
  settings.onChange("maxMemoryBytes", setMaxMemory);
  settings.onChange("maxMemoryPolicy", setMaxMemory);
  store.setCeilingError(ceilingError(settings, store.advice));
  store.setMaxBulk(settings.get("maxBulkBytes"));
  settings.onChange("maxBulkBytes", (bytes) => store.setMaxBulk(bytes));
  const setSketch = (bytes: number) => {
    store.sparseSketchBytes = bytes;
  };
  setSketch(settings.get("sparseSketchBytes"));
  settings.onChange("sparseSketchBytes", setSketch);
  followPackedLimits(settings, store);
  followReplyLimit(settings, () => store);
  followAccessTracking(settings, () => store);
}

/**
 * Makes a store record what the eviction policy needs. Returns a function to call if the store is
 * replaced.
 */
export function followAccessTracking(
  settings: Settings,
  storeNow: () => EmbeddedStore | undefined,
): () => void {
  const update = () => storeNow()?.trackAccessesFor(settings.get("maxMemoryPolicy"));
  update();
  settings.onChange("maxMemoryPolicy", update);
  return update;
}

/**
 * Keeps the reply limit of a store up to date. Returns a function to call if the store is replaced.
 */
export function followReplyLimit(
  settings: Settings,
  storeNow: () => EmbeddedStore | undefined,
): () => void {
  const update = () => {
    const store = storeNow();
    if (store !== undefined)
      store.replyLimitBytes = settings.get("outputLimitBytes") || MAX_REPLY_BYTES;
  };
  update();
  settings.onChange("outputLimitBytes", update);
  return update;
}

/** Applies the size limits up to which collections report the "listpack" or "intset" encoding. */
function followPackedLimits(settings: Settings, store: EmbeddedStore): void {
  const set = () => {
    const entries = settings.get("hashListpackEntries");
    const valueBytes = settings.get("hashListpackValueBytes");

    store.listListpackSize = settings.get("listListpackSize");
    store.setPacked(KIND.stream, settings.get("streamNodeEntries"), 0);
    store.setPacked(KIND.hash, entries, valueBytes);
    store.setPacked(0, settings.get("setIntsetEntries"), 0);
    store.setPacked(
      KIND.set,
      settings.get("setListpackEntries"),
      settings.get("setListpackValueBytes"),
    );
    store.setPacked(
      KIND.zset,
      settings.get("zsetListpackEntries"),
      settings.get("zsetListpackValueBytes"),
    );
  };
  set();
  for (const name of NAMES) settings.onChange(name, set);
}

const NAMES = [
  "hashListpackEntries",
  "hashListpackValueBytes",
  "listListpackSize",
  "streamNodeEntries",
  "setIntsetEntries",
  "setListpackEntries",
  "setListpackValueBytes",
  "zsetListpackEntries",
  "zsetListpackValueBytes",
] as const;
