/** The options that make a node a cluster member. The topology is built from these options. */
import type { HashName } from "../../codec/hash.ts";
import type { DnodeOptions } from "../../link/dnode/dnode-options.ts";
import type { PeerSecurity } from "../../link/dnode/peer-security.ts";
import type { PeerAddress } from "../../transport/transport.ts";

/** The algorithms that distribute keys among the members of a rack. */
export const DISTRIBUTIONS = ["vnode", "random_slicing"] as const;

export type Distribution = (typeof DISTRIBUTIONS)[number];

/**
 * The configuration of a member and its cluster. All nodes in a cluster must use the same options,
 * except for those that identify the node.
 */
export interface ClusterOptions {
  /** The cluster name. Nodes with a different name are rejected. Default: "ringlet". */
  readonly name?: string;
  /**
   * This node's datacenter (default: "localdc") and rack (default: "localrack"). Each rack holds
   * one complete copy of the data.
   */
  readonly datacenter?: string;
  readonly rack?: string;
  /** This node's tokens in decimal, in any order: an array or a comma-separated string. */
  readonly tokens: string | readonly string[];
  /** The address on which this node listens for peers. */
  readonly listen: PeerAddress;
  /** The address at which peers reach this node, as written in their seeds. Default: `listen`. */
  readonly advertise?: PeerAddress;
  /**
   * The other members, each as `host:port:rack:datacenter:tokens`. Separate tokens with commas, and
   * put an IPv6 address in brackets. The list may include this node, so that all nodes can use the
   * same list.
   */
  readonly seeds?: readonly string[];
  /**
   * The "host:port" addresses of members of a running cluster to join. The cluster then supplies
   * the tokens, seeds and hash function. `datacenter` and `rack`, if set, select where this node is
   * placed.
   */
  readonly join?: readonly string[];
  /**
   * All members, including this node, each as `host[:port][@zone]` or, with several datacenters,
   * as `host[:port]@datacenter/[zone]`. The racks and tokens are
   * derived from this list, so `tokens` must be empty.
   */
  readonly peers?: readonly string[];
  /** The number of replicas of each key in a cluster that `peers` founds. Default: 3. */
  readonly replicas?: number;
  /**
   * The hash function for keys. "slot" places keys by their Redis Cluster hash slot, and is
   * recommended for new clusters. Default: "murmur".
   */
  readonly hash?: HashName;
  /**
   * Two delimiter characters, such as "{}". If a key contains both, only the text between them is
   * hashed. Default: "{}" with `peers` or the hash "slot", and otherwise no hash tag.
   */
  readonly hashTag?: string;
  /**
   * The key distribution. Default: "vnode", which assigns a key to the first token at or after the
   * key's hash.
   */
  readonly distribution?: Distribution;
  /**
   * The slice tables for "random_slicing", one per rack, as
   * `rack:datacenter:token=end,token=end,…`. Each slice ends at `end` (inclusive, in decimal, out
   * of 2^64 points) and belongs to the member whose first token is `token`. The ends must ascend,
   * and the last must be 18446744073709551615. A rack without a table is divided into equal slices
   * in token order.
   */
  readonly slices?: readonly string[];
  /**
   * The shared secret that encrypts links between members. Without a secret, links are unencrypted.
   */
  readonly secret?: string;
  /**
   * The secret that `secret` replaces, which stays valid too. Remove it when all members have
   * restarted with the new secret. An empty string has no effect. The word "none" also accepts
   * members without a secret, while a running cluster gets its first secret.
   */
  readonly previousSecret?: string | undefined;
  /**
   * Dynomite-compatible link encryption. If `secret` is not set, the secret for links between
   * Ringlet members is derived from this key.
   */
  readonly security?: PeerSecurity;
  /** Options for the dnode protocol, which is used with members that are Dynomite nodes. */
  readonly version1?: DnodeOptions;
  /**
   * Set by the supervisor of `--members`, and not an option for applications. Each entry of `peers`
   * then stands for all members of a machine.
   */
  readonly machine?: MachineOptions;
}

/** Describes the members that one supervisor runs. */
export interface MachineOptions {
  readonly members: number;
  /** True if the cluster consists of this machine only, and its links use the loopback address. */
  readonly isAlone: boolean;
}

export const DEFAULT_CLUSTER_NAME = "ringlet";
export const DEFAULT_DATACENTER = "localdc";
export const DEFAULT_PEER_PORT = 8101;
/** The maximum number of racks in a datacenter: one more than MAX_LINKS_PER_SET. */
export const MAX_REPLICAS = 29;
export const DEFAULT_RACK = "localrack";
export const DEFAULT_HASH: HashName = "murmur";
/** The only hash tag that the hash function "slot" allows. */
export const SLOT_HASH_TAG = "{}";
