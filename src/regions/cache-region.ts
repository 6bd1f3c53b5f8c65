/** Adapts the eviction of a region to reads and writes that run in other regions. */

import type { Member } from "../cluster/placement/topology.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { oldestOf } from "../ring/catch-up/oldest.ts";
import type { Ledger } from "./ledger.ts";
import { othersIn, regionOf } from "./members.ts";
import { ReadReports } from "./read-reports.ts";

/** Call it after watchOwnWrites(), because it relies on the ledger's mark. */
export function runAsCache(node: RingletNode, ledger: Ledger, writes: "primary" | "nearest"): void {
  const { runtime, store } = node;
  const { kernel } = store;
  const ring = node.ring!;
  const runsWrites = (member: Member) =>
    writes === "nearest" || regionOf(member) === ledger.primary;
  kernel.setEvictionRole(Number(writes === "primary" && runsWrites(ring.topology.self)), 1);

  const oldestConfirmed = () =>
    othersIn(ring)
      .map((member) => ledger.marksFor(regionOf(member)).confirmed)
      .reduce((one, other) => oldestOf(one, other)!, ledger.written);
  const noteEvictions = () => {
    const stamp = BigInt.asUintN(64, kernel.takeEvictedUnconfirmed());
    if (stamp !== 0n) ledger.noteEvicted(stamp, oldestConfirmed());
  };
  const later = (task: () => void) => runtime.endOfTurn(task);
  store.changes.add({ later, changed: noteEvictions, missed: noteEvictions });

  const reports = new ReadReports(node);
  const tick = () => {
    store.changes.report();
    const confirmed = oldestConfirmed();
    kernel.noteConfirmed(
      confirmed === ledger.written ? store.newestStamp : confirmed,
      ledger.evicted,
    );
    reports.tick(othersIn(ring).filter(runsWrites));
  };
  tick();
  node.onTick(tick);
}
