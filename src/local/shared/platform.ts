/** The browser APIs that tabs use to share a local database. */
import type { Runtime } from "../../base/runtime.ts";
import type { PageChannel, PageLock } from "../../offline/platform.ts";
import type { StoredNodeParts } from "../stored/stored-node.ts";
import type { TabCode } from "./tab-code.ts";

export interface SharedPlatform extends StoredNodeParts {
  readonly runtime: Pick<Runtime, "now" | "randomBytes" | "after" | "every">;
  readonly code: TabCode;
  /** Returns one of the database's locks. */
  readonly lock: (name: string) => PageLock;
  /** Opens one of the database's channels. It loses no message between tabs that are open. */
  readonly channel: (name: string) => PageChannel;
  /**
   * Calls `listener` with true when the tab is about to be frozen, cached or closed, and with false
   * when it runs again. Returns a function that removes the listener.
   */
  readonly onSuspend: (listener: (isSuspended: boolean) => void) => () => void;
}
