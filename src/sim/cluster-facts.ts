/** What a simulated cluster is made of, and what it says. */
import type { LogFields } from "../base/logger.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { Codec } from "../codec/codec.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import type { ClusterOptions } from "../ring/placement/cluster-options.ts";
import type { Ring } from "../ring/ring.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import type { Transport } from "../transport/transport.ts";
import type { NodePlace } from "./places.ts";

/** What the runtime that the simulation runs on lends to it. */
export interface SimPlatform {
  /** A kernel for a node; it is given back by releaseKernel(), and what was done to it must not matter to whoever gets it next. */
  takeKernel(): KernelExports;
  releaseKernel(kernel: KernelExports): void;
  readonly codec: Codec;
  readonly crypto: LinkCrypto;
}

/** What may be done to nodes that breaks a promise on purpose: proof that the checkers notice. */
export interface NodeSabotage {
  readonly kernel?: (kernel: KernelExports) => KernelExports;
  readonly transport?: (transport: Transport) => Transport;
  /** Called with what keeps the table of each node that has a disk. */
  readonly kept?: (kept: PersistedTable) => void;
  /** Called with the ring of each node before it starts. */
  readonly ring?: (ring: Ring) => void;
}

export interface ClusterFacts {
  /** One place: a node that is alone. */
  readonly places: readonly NodePlace[];
  readonly settings: Partial<SettingValues>;
  /** Whether each node has a disk that it keeps its data on. */
  readonly disks?: boolean | undefined;
  /** Whether members come and go. */
  readonly areChanging?: boolean | undefined;
  /** Whether members are linked over WebSockets. */
  readonly webSockets?: boolean | undefined;
  /** What all nodes agree on besides their places. */
  readonly cluster?: Pick<ClusterOptions, "hash" | "hashTag" | "distribution" | "secret">;
  readonly sabotage?: NodeSabotage | undefined;
}

export interface LogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly node: string;
  readonly atMs: number;
  readonly message: string;
  readonly fields: LogFields | undefined;
}
