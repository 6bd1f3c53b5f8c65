/** Whether and how the replicas of a node's ranges are kept equal. */
import type { RecordPages } from "../catch-up/copies.ts";
import type { Peers } from "../peers/peers.ts";
import type { Placement } from "../placement/placement.ts";
import { rangesOf } from "../placement/ranges.ts";
import type { RingPort } from "../ring-api.ts";
import type { RingParts } from "../ring-parts.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import { TableRecords } from "./table-records.ts";

export interface SetUpParts extends Pick<RingParts, "runtime" | "store" | "settings" | "log"> {
  readonly ring: RingPort & { holds(key: Uint8Array): boolean };
  readonly placement: Placement;
  readonly peers: Peers;
  readonly pages: RecordPages;
  /** The node keeps the data in a server behind it. */
  readonly isServers: boolean;
  /** Whether what this node has missed is on its way to it. */
  isBehind(): boolean;
  /** A record was not applied because its stamp is too far ahead. */
  refused(stamp: bigint): void;
}

/** Why replicas are not compared, or what compares them. */
export function antiEntropyOf(parts: SetUpParts): AntiEntropy | string {
  const { ring, runtime, store, settings, log, placement, peers } = parts;
  if (parts.isServers) return "the data is stored in a backend";
  if (settings.get("cache")) return "the ring is a cache, whose members evict keys independently";
  const ranges = rangesOf(placement).own;
  return new AntiEntropy({
    ring,
    runtime,
    store,
    settings,
    log,
    peers,
    ranges,
    records: recordsOf(parts, ranges.length),
    isBehind: parts.isBehind,
  });
}

/** Has the replicas of the ranges compared that this node has now. */
export function compareAgain(antiEntropy: AntiEntropy, parts: SetUpParts): void {
  const ranges = rangesOf(parts.placement).own;
  antiEntropy.setRanges(ranges, () => recordsOf(parts, ranges.length));
}

function recordsOf(parts: SetUpParts, ranges: number): TableRecords {
  const { ring, store, runtime, pages, refused, settings } = parts;
  return new TableRecords({
    store,
    runtime,
    pages,
    refused,
    ranges,
    settleMs: settings.get("repairSettleMs"),
    pageBytes: () => settings.get("copyPageBytes"),
    holds: (key) => ring.holds(key),
  });
}
