/** The options and dependencies of the autopilot, and the state that it reports. */

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { Settings } from "../base/settings/settings.ts";
import { refusalOfRacks } from "../cluster/membership/eviction.ts";
import type { Joined } from "../cluster/membership/joiner.ts";
import type { PersistedTopology } from "../cluster/membership/persisted.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import type { ServedNode } from "../doors/served-node.ts";
import type { LinkHubOptions } from "../link/hub-options.ts";
import { modeOf } from "../node-lifecycle/start/new-cluster.ts";
import type { Transport } from "../transport/transport.ts";

/** Says when instances that find no cluster may create one. With false, they never do. */
export type Bootstrap =
  /** When this many instances agree. Twice as many instances could create two clusters. */
  | { readonly expect: number }
  /**
   * When `claim` returns true. It must atomically store `origin` outside the cluster unless a value
   * is stored already, and return whether the stored value equals `origin`.
   */
  | { claim(origin: string): boolean | Promise<boolean> }
  | false;

/** The node of an instance that holds data. */
export interface Owner {
  readonly served: ServedNode;
  /** Moves the node's clients to other owners, and resolves when their commands are answered. */
  drain(): Promise<unknown>;
  close(): Promise<void>;
}

export interface OwnerStart {
  /** The transport for the links between members. It shares the instance's listener. */
  readonly transport: Transport;
  readonly address: HostPort;
  /** The membership to store and use. Undefined if the node restarts from its data directory. */
  readonly joined: Joined | undefined;
}

/** The operations that depend on the runtime. */
export interface AutopilotHost<Node extends Owner> {
  /** Reads the membership in the data directory. Resolves to undefined if there is none. */
  stored(): Promise<PersistedTopology | undefined>;
  /** Starts a member, without waiting until it is ready. */
  start(start: OwnerStart): Promise<Node>;
  /**
   * Empties the data directory while no node runs. "left" means that other members have the data.
   * "stale" means that the member was removed in its absence, so the files should be set aside.
   */
  discard(why: "left" | "stale"): Promise<void>;
}

export interface AutopilotParts<Node extends Owner = Owner>
  extends Pick<LinkHubOptions, "runtime" | "log" | "transport" | "codec" | "crypto"> {
  readonly secret?: string | undefined;
  readonly previousSecret?: string | undefined;
  readonly listen: HostPort;
  /** The address at which other instances reach this one. Port 0 stands for the bound port. */
  readonly advertise: HostPort;
  /** Returns the peer addresses of the instances, including those that are not ready. */
  discover(): Promise<readonly HostPort[]>;
  readonly bootstrap: Bootstrap;
  /** Called while no cluster is found. Returns the reason if this instance must not create one. */
  readonly veto?: (() => Wait | undefined) | undefined;
  readonly cluster?: Pick<ClusterOptions, "name" | "hash" | "hashTag"> | undefined;
  /** The number of instances that hold the data. Default: 3. */
  readonly replicas?: number | undefined;
  /** How long an owner that may return is waited for, in ms. Default: 30,000. */
  readonly replaceAfterMs?: number | undefined;
  /** How long the set of instances must be unchanged before `expect` applies, in ms. Default: 5,000. */
  readonly stableMs?: number | undefined;
  /** How long the instances must be unchanged before an owner moves, in ms. Default: 60,000. */
  readonly spreadAfterMs?: number | undefined;
  /** Instances with the same value fail together. Default: the advertised host. */
  readonly machine?: string | undefined;
  /** The settings that the user has set explicitly. */
  readonly given: Partial<SettingValues>;
  readonly host: AutopilotHost<Node>;
}

/** The reason why an instance is not ready. `code` is stable. */
export interface Wait {
  readonly code: string;
  readonly reason: string;
}

export interface InstanceState extends Partial<Wait> {
  readonly role: "waiting" | "standby" | "joining" | "owner" | "stopped";
  /** True if the instance can serve, and a deployment may go on to stop another instance. */
  readonly isReady: boolean;
  readonly isStopping: boolean;
  /** Identifies the cluster. Undefined until the instance has found or created one. */
  readonly origin?: string | undefined;
  /** Describes another cluster that this instance has met. */
  readonly conflict?: string | undefined;
}

export const DEFAULTS = { replicas: 3, replaceAfterMs: 30_000, stableMs: 5000 } as const;
/** The maximum number of addresses that discovery may return. */
export const MAX_INSTANCES = 1024;
const MAX_REPLICAS = 9;

/** Throws RingletError BAD_OPTION if the cluster cannot have that many owners with its settings. */
export function checkReplicas({ replicas = DEFAULTS.replicas, given }: AutopilotParts): void {
  if (replicas > MAX_REPLICAS) {
    throw new RingletError(
      "BAD_OPTION",
      `replicas must be at most ${MAX_REPLICAS} with discover, not ${replicas}`,
    );
  }
  const settings = new Settings(given, { strictDatabases: modeOf({ options: {}, given }).strict });
  const refusal = replicas === 1 ? undefined : refusalOfRacks(settings);
  if (refusal !== undefined) {
    throw new RingletError("BAD_OPTION", `every owner is a rack of its own; ${refusal}`);
  }
}
