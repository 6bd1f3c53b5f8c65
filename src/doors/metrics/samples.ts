// Helpers that build labelled samples for the ring metrics.

import { formatHostPort } from "../../base/host-port.ts";
import type { Sample } from "../../base/metrics.ts";
import type { MemberView, RingView } from "../../cluster/report/view.ts";

/** Returns one sample per entry of `counts`, with the entry's key as the label value. */
export const samplesOf = (label: string, counts: Readonly<Record<string, number>>): Sample[] =>
  Object.entries(counts).map(([key, value]) => ({ labels: { [label]: key }, value }));

/** Returns one sample for each other member for which `read` returns a value. */
export function perPeer(ring: RingView, read: (view: MemberView) => number | undefined): Sample[] {
  const { self } = ring.placement.topology;
  return ring.members().flatMap((view) => {
    const { member } = view;
    const value = member === self ? undefined : read(view);
    if (value === undefined) return [];
    const { datacenter, rack, address } = member;
    const peer = formatHostPort(address);
    return [{ labels: { peer, datacenter, rack }, value }];
  });
}

export function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000;
}
