// Makes a member of a simulated ring one of the regions "enam", which is the primary, and "weur".
import { AwakeRegion } from "../../../src/regions/awake-region.ts";
import { Ledger, newLedgerState } from "../../../src/regions/ledger.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";

export function wake(node: SimNode, writes: "primary" | "nearest" = "primary") {
  const served = node.served!;
  const storage = { setAlarm() {}, deleteAlarm() {}, save() {} };
  const { runtime } = served.node;
  const ledger = new Ledger({ storage, runtime, idleMs: 60_000 }, newLedgerState("enam"));
  const config = { regions: ["enam", "weur"], retired: [], idleMs: 60_000, writes } as const;
  return new AwakeRegion({ served, ledger, config, invite: async () => {} });
}
