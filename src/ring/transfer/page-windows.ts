import type { Settings } from "../../base/settings/settings.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { PageWindow, type PageWindowParts } from "./page-window.ts";

/** Returns the window that all transfers to and from the member with this index share. */
export type WindowOf = (link: number) => PageWindow;

/** Creates the windows of the node `self`, each on first use. A window ends with its member. */
export function pageWindows(
  runtime: PageWindowParts["runtime"],
  peers: Peers,
  self: Member,
  settings: Settings,
): WindowOf {
  const windows = new WeakMap<Peer, PageWindow>();
  return (link) => {
    const peer = peers.of(link);
    const found =
      (peer && windows.get(peer)) ??
      new PageWindow({
        runtime,
        maxPageBytes: () => settings.get("copyPageBytes"),
        maxQueueBytes: () => settings.get("maxLinkQueueBytes"),
        queuedBytes: () => peer?.session?.bufferedBytes ?? 0,
        isLocal: peer?.member.datacenter === self.datacenter,
        pingMs: () => peer?.session?.rttMs,
      });
    if (peer !== undefined) windows.set(peer, found);
    return found;
  };
}
