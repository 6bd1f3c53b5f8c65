import type { Settings } from "../../base/settings/settings.ts";
import type { Peers } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import { PageWindow, type PageWindowParts } from "./page-window.ts";

/** Returns the window that all transfers to and from the member with this index share. */
export type WindowOf = (link: number) => PageWindow;

/** Creates the windows of the node `self`, each on first use. */
export function pageWindows(
  runtime: PageWindowParts["runtime"],
  peers: Peers,
  self: Member,
  settings: Settings,
): WindowOf {
  const windows = new Map<number, PageWindow>();
  return (link) => {
    let found = windows.get(link);
    if (found === undefined) {
      found = new PageWindow({
        runtime,
        maxPageBytes: () => settings.get("copyPageBytes"),
        maxQueueBytes: () => settings.get("maxLinkQueueBytes"),
        isLocal: peers.of(link)?.member.datacenter === self.datacenter,
        pingMs: () => peers.of(link)?.session?.rttMs,
      });
      windows.set(link, found);
    }
    return found;
  };
}
