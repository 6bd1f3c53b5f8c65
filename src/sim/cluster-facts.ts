/** Types for the configuration and the log of a simulated cluster. */
import type { LogFields } from "../base/logger.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import type { NodeCodec } from "../codec/codec.ts";
import type { ServedNodeParts } from "../doors/served-node.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { Ring } from "../ring/ring.ts";
import type { MakeScripts } from "../server/script-commands.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import type { StrictMember } from "../strict/member.ts";
import type { OpeningParts } from "../strict/open.ts";
import type { Transport } from "../transport/transport.ts";
import type { NodePlace } from "./places.ts";

/** The services that the real runtime supplies to the simulation. */
export interface SimPlatform {
  /**
   * Returns a kernel for a node. A kernel returned through releaseKernel() may be reused, but its
   * earlier use must not affect the next node.
   */
  takeKernel(): KernelExports;
  releaseKernel(kernel: KernelExports): void;
  readonly codec: NodeCodec;
  readonly crypto: LinkCrypto;
  /** Creates the scripting engine of a node. Without it, clients send no scripts. */
  readonly scripts?: MakeScripts | undefined;
  /** Required for plans with strict databases. */
  readonly strict?: Pick<OpeningParts, "makeKernel" | "lua"> | undefined;
}

/**
 * Hooks that deliberately break a guarantee on each node, to prove that the checkers detect the
 * violation.
 */
export interface NodeSabotage {
  readonly kernel?: (kernel: KernelExports) => KernelExports;
  readonly transport?: (transport: Transport) => Transport;
  /** Called with each node's store before the node starts. */
  readonly store?: (store: EmbeddedStore) => void;
  /** Called with the persisted table of each node that has a disk. */
  readonly kept?: (kept: PersistedTable) => void;
  /** Called with each node's ring before the node starts. */
  readonly ring?: (ring: Ring) => void;
  /** Called with each member of the strict databases once it has started. */
  readonly strict?: (member: StrictMember) => void;
}

export interface ClusterFacts {
  /** The positions of the nodes. A single entry creates a standalone node. */
  readonly places: readonly NodePlace[];
  readonly settings: Partial<SettingValues>;
  /** True if each node persists its data on a simulated disk. */
  readonly disks?: boolean | undefined;
  /** True if members join and leave during the run. */
  readonly areChanging?: boolean | undefined;
  /** True if the links between members use WebSockets. */
  readonly webSockets?: boolean | undefined;
  /** True if nodes also listen for memcached clients. */
  readonly memcached?: boolean | undefined;
  /** Cluster options shared by all nodes. */
  readonly cluster?: Pick<
    ClusterOptions,
    "hash" | "hashTag" | "distribution" | "secret" | "replicas"
  >;
  readonly sabotage?: NodeSabotage | undefined;
  /** Creates the optional services of a node. `storage` is undefined without a disk. */
  readonly services?: (
    node: RingletNode,
    storage: OpeningParts["disk"],
  ) => Partial<Pick<ServedNodeParts, "strict" | "tickets" | "commands" | "forwarding">>;
}

export interface LogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly node: string;
  readonly atMs: number;
  readonly message: string;
  readonly fields: LogFields | undefined;
}
