/**
 * Notices that a cluster without disks is gone, because every owner has restarted. An instance that
 * still remembers the cluster would otherwise wait for it forever, and keep all others waiting.
 */
import { addressKey } from "../base/host-port.ts";
import type { TopologyDocument } from "../cluster/membership/document.ts";
import type { Report } from "./report.ts";

/** How long the loss must be evident, in ms. The session of an earlier process ends in this time. */
const CONFIRM_MS = 3000;

export class LostCluster {
  #since: number | undefined;

  /**
   * Returns true if another process has answered at the address of every member for a while, and no
   * instance has data. `reports` includes this instance's own. `now` is Runtime.monotonic().
   */
  isConfirmed(document: TopologyDocument, reports: readonly Report[], now: number): boolean {
    const isLost =
      reports.every(({ member }) => member === undefined) &&
      document.members.every(({ address, instance }) => {
        const there = reports.filter((one) => addressKey(one.address) === addressKey(address));
        return (
          instance !== undefined && there.length > 0 && there.every(({ id }) => id !== instance)
        );
      });
    this.#since = isLost ? (this.#since ?? now) : undefined;
    return isLost && now - this.#since! >= CONFIRM_MS;
  }
}
