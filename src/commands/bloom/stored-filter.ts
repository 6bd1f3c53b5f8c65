// Opens and creates the Bloom filter at the first argument of a command.

import { FILTER } from "../../base/layouts/filters.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { decodeHeader, type FilterHeader } from "../../store/bloom/header.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import { type Call, CommandError, ONE_KEY } from "../../store/command.ts";
import { findOfType, unnamedElement } from "../../store/types/module-value.ts";
import type { FilterParameters } from "./parameters.ts";

/** The metadata that the rows of all BF.* commands share. */
export const FILTER_FACTS = {
  group: "bf",
  since: "1.0.0",
  keys: ONE_KEY,
  logVersion: LOG_VERSION.bloomFilters,
  ring: { format: "bloomFilters" },
  redisServer: {
    notInRing: {
      because:
        "a ring in proxy mode cannot merge Bloom filters. Let the nodes store the data (data_store: embedded)",
    },
  },
} as const;

/** Opens the filter in the kernel, and returns its header, or undefined if the key is missing. */
export function findFilter(call: Call): FilterHeader | undefined {
  const { database, store } = call;
  const entry = findOfType(database, call.key(1), FILTER_TYPE);
  if (entry === 0) return undefined;
  const stored = unnamedElement(database, entry);
  if (stored === undefined) {
    throw new CommandError(
      "TRYAGAIN the filter has not been copied to this replica completely; nothing was changed",
    );
  }
  const header = decodeHeader(stored);
  openKey(call);
  store.types.filterOpen();
  return header;
}

/** Like findFilter(), but throws if the key is missing. */
export function requireFilter(call: Call): FilterHeader {
  const header = findFilter(call);
  if (header === undefined) throw new CommandError("ERR not found");
  return header;
}

/** Creates an empty filter at a missing key. */
export function createFilter(call: Call, parameters: FilterParameters): void {
  const { errorRate, capacity, expansion, isScaling } = parameters;
  const { types } = call.store;
  const bytes = types.filterPlan(
    errorRate,
    capacity,
    expansion,
    Number(isScaling && expansion > 0),
  );
  requireSpace(call, bytes || Number.POSITIVE_INFINITY);
  openKey(call);
  settleFilter(call, types.filterCreate());
}

/** Refuses a filter that could never be filled. A new filter takes its memory only as items arrive. */
export function requireSpace({ store }: Call, bytes: number): void {
  const limit = Math.min(store.capacityBytes, FILTER.maxTotalBytes);
  if (bytes <= limit) return;
  throw new CommandError(
    `ERR Insufficient memory to create filter: it needs more than the limit of ${limit} bytes; nothing was changed. Lower the capacity, or raise the error rate`,
  );
}

/** Ends a write to the open filter. Throws OutOfMemory if the kernel has returned 0 for it. */
export function settleFilter({ store }: Call, outcome: number): void {
  store.types.filterSettle();
  if (outcome === 0) throw store.outOfMemory();
}

function openKey({ store, database, args }: Call): void {
  store.types.collectionOpen(database.index, args.pointer(1), args.size(1));
}
