/** The dependencies of the code that determines a member's topology at startup. */
import type { HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { Joined } from "../../cluster/membership/joiner.ts";
import type { Ring } from "../../ring/ring.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { ClusterParts } from "../membership.ts";

export interface MeetClusterParts extends Omit<ClusterParts, "persisted"> {
  /** The settings that the user has set explicitly. */
  readonly given: Partial<SettingValues>;
  /** The value of `--strict` that the data directory or a backend calls for, if any. */
  readonly impliedStrict?: string | undefined;
  /** True if the node has ticket keys that come from no setting. */
  readonly hasTickets?: boolean;
  /** True for a Durable Object, which cannot join a cluster that has strict databases. */
  readonly isObject?: boolean;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** Reports a problem that the user must see even without a logger. The default is `log`. */
  readonly warnVisibly?: (code: string, message: string) => void;
  /** Finds the host by which `members` reach a node that listens on the wildcard `anywhere`. */
  readonly localHostTowards?: (
    members: readonly HostPort[],
    anywhere: string,
  ) => Promise<string | undefined>;
  readonly persistence: Persistence | undefined;
  readonly peersStart?: PeersStart | undefined;
  /** Called regularly while a node with `--peers` waits to be admitted. */
  readonly onWait?: ((reason: string) => void | Promise<void>) | undefined;
  /** The membership that the autopilot has obtained, if any. */
  readonly joined?: Joined | undefined;
}

/** Connects the start of a node with `--peers` to the code that may restart the node. */
export interface PeersStart {
  /** Aborted if the node is closed while it waits to join. */
  readonly signal: AbortSignal;
  /** Called during the start if the topology is provisional. */
  onFounding(founding: PendingFounding): void;
}

export interface PendingFounding {
  /**
   * Resolves to "found" when the topology has become final and the ring dials its members, to
   * "join" if the node must restart to join another cluster or to take its mode, and to undefined if
   * the ring has closed. Rejects if the topology cannot be stored.
   */
  complete(ring: Ring): Promise<"found" | "join" | undefined>;
}
