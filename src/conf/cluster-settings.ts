// The flags that make a node a member of a cluster, and the equivalent options for applications.

import { type AddressOption, address, choice, text } from "../base/options/readers.ts";
import type { Flag, OptionNameOf } from "../base/settings/flag.ts";
import {
  DEFAULT_CLUSTER_NAME,
  DEFAULT_DATACENTER,
  DEFAULT_HASH,
  DEFAULT_RACK,
  DISTRIBUTIONS,
} from "../cluster/placement/cluster-options.ts";
import { CLUSTER_READERS, type GivenCluster } from "../cluster/placement/cluster-readers.ts";
import { HASH_NAMES } from "../codec/hash.ts";
import { SEED_PROVIDERS, type SeedProvider } from "./seed-source.ts";

/** The cluster that a node belongs to, including where to find its secret and further members. */
export interface ClusterSettings extends GivenCluster {
  /** Path of a file that contains the cluster secret. Use it instead of `secret`. */
  readonly secretFile?: string | undefined;
  /** Path of a file that contains the previous secret. Use it instead of `previousSecret`. */
  readonly previousSecretFile?: string | undefined;
  /**
   * How the node discovers more members at startup. Default: `simple_provider`, which does no
   * discovery.
   */
  readonly seedProvider?: SeedProvider | undefined;
  /** The DNS server for `dns_provider`. Default: the system's resolver. */
  readonly dnsServer?: AddressOption | undefined;
}

/** The parser for each cluster option. */
export const CLUSTER_OPTIONS = {
  ...CLUSTER_READERS,
  secretFile: text,
  previousSecretFile: text,
  seedProvider: choice(SEED_PROVIDERS),
  dnsServer: address,
} as const;

/** The cluster flags. `option` names the equivalent property of the `cluster` option. */
export const CLUSTER_FLAGS = [
  {
    name: "peers",
    option: "peers",
    value: "host[:port][@zone],…",
    description:
      "All members of the cluster, including this node. Give every member the same list. For several datacenters, write each entry as host@datacenter/zone, or as host@datacenter/ without zones. A new cluster is strict, unless --strict no asks for a ring, which has quorum reads and writes and the hash tag {}. A node that is new in the list joins the running cluster.",
    default: "none (standalone)",
    repeats: true,
  },
  {
    name: "replicas",
    option: "replicas",
    value: "number",
    description:
      "Number of copies of each key in each datacenter of a cluster that is started with --peers. In a smaller cluster, members that join add copies up to this number.",
    default: "3",
  },
  {
    name: "tokens",
    option: "tokens",
    value: "numbers",
    description:
      "The node's positions on the ring, as comma-separated decimal numbers. Setting them makes the node a member of a cluster.",
    default: "none (standalone)",
  },
  {
    name: "join",
    option: "join",
    value: "host[:port],…",
    description:
      "Join a running cluster through one or more of its members (their --dyn-listen; the default port is 8101). The node takes its tokens, the cluster name, the hash, the strict databases and the consistency defaults from the cluster.",
    default: "none",
    repeats: true,
  },
  {
    name: "cluster-name",
    option: "name",
    value: "name",
    description: "Name of the cluster. Nodes of another cluster are refused.",
    default: DEFAULT_CLUSTER_NAME,
  },
  {
    name: "datacenter",
    option: "datacenter",
    value: "name",
    description: "The node's datacenter.",
    default: DEFAULT_DATACENTER,
  },
  {
    name: "rack",
    option: "rack",
    value: "name",
    description: "The node's rack. Each rack of a datacenter holds one complete copy of the data.",
    default: DEFAULT_RACK,
  },
  {
    name: "dyn-listen",
    option: "listen",
    value: "host:port",
    description: "Address to listen on for other members.",
    default: "127.0.0.1:8101",
  },
  {
    name: "dyn-advertise",
    option: "advertise",
    value: "host:port",
    description:
      "Address at which the other members reach this node, if it differs from --dyn-listen.",
    default: "same as --dyn-listen",
  },
  {
    name: "dyn-seeds",
    option: "seeds",
    value: "host:port:rack:datacenter:tokens",
    description:
      "The other members, separated by commas. Can be repeated, and may include this node.",
    default: "none",
    repeats: true,
  },
  {
    name: "dyn-seed-provider",
    option: "seedProvider",
    value: "name",
    description: `How the node discovers more members at startup: ${SEED_PROVIDERS.join(", ")} (no discovery, an HTTP server, DNS TXT records).`,
    default: SEED_PROVIDERS[0],
  },
  {
    name: "dns-server",
    option: "dnsServer",
    value: "host:port",
    description: "The DNS server for dns_provider.",
    default: "the system's resolver",
  },
  {
    name: "hash",
    option: "hash",
    value: "name",
    description: `Hash function for keys: ${HASH_NAMES.join(", ")}. slot places keys by Redis Cluster hash slot. It is the default of a new strict cluster, and recommended for new rings.`,
    default: DEFAULT_HASH,
  },
  {
    name: "hash-tag",
    option: "hashTag",
    value: "two characters",
    description:
      "Two characters. If a key contains both, only the part between them is hashed. With {}, the key {user1}:cart is hashed as user1.",
    default: "none, or {} with --peers or --hash slot",
  },
  {
    name: "distribution",
    option: "distribution",
    value: DISTRIBUTIONS.join("|"),
    description: "How the members of a rack share the keys: by tokens, or in slices.",
    default: DISTRIBUTIONS[0],
  },
  {
    name: "slices",
    option: "slices",
    value: "rack:datacenter:token=end,…",
    description:
      "The slices of a rack, for random_slicing. Each ends at `end` of 2^64 points, and belongs to the member whose first token is `token`. Separate the tables of several racks with semicolons, or repeat the flag.",
    default: "equal slices",
    repeats: true,
  },
  {
    name: "cluster-secret-file",
    option: "secretFile",
    value: "path",
    description:
      "File with the secret that authenticates members and encrypts their links. A peer port beyond loopback needs it, or mutual TLS. Alternatively, set RINGLET_CLUSTER_SECRET to the secret.",
    default: "none (links are not encrypted)",
  },
  {
    name: "cluster-previous-secret-file",
    option: "previousSecretFile",
    value: "path",
    description:
      "File with the secret that is being replaced, which stays valid too. Alternatively, set RINGLET_CLUSTER_PREVIOUS_SECRET. The word none accepts members without a secret, while a cluster gets its first one.",
    default: "none",
  },
] as const satisfies readonly (Flag & { readonly option: keyof typeof CLUSTER_OPTIONS })[];

/** The cluster flags as top-level options, each named after its flag. */
export type ClusterFlagOptions = {
  readonly [Row in (typeof CLUSTER_FLAGS)[number] as OptionNameOf<
    Row["name"]
  >]?: ClusterSettings[Row["option"]];
};

/** The limits of `bootstrap` and `replaceAfterMs`. */
export const MAX_EXPECTED = 100;
export const REPLACE_AFTER_MS = { min: 1000, max: 86_400_000 } as const;

/** The flags that match the options of joinCluster(). */
export const AUTOPILOT_FLAGS = [
  {
    name: "discover",
    value: "name[:port],…",
    description:
      "A DNS name that resolves to all instances, or their addresses. Turns on the autopilot: up to --replicas instances store the data, the others forward commands, and SIGTERM hands the data over.",
    default: "none",
    repeats: true,
  },
  {
    name: "bootstrap",
    value: "number|no",
    description:
      "Number of instances that must find each other to create a cluster. Set it to no after the first deployment, so that no second cluster can be created.",
    default: "none (required with --discover)",
  },
  {
    name: "replace-after-ms",
    value: "ms",
    description: "With --discover, how long the cluster waits for an owner that may return.",
    default: "30000",
  },
  {
    name: "machine",
    value: "name",
    description:
      "With --discover, the machine that runs this instance. Owners are spread over machines.",
    default: "the instance's address",
  },
] as const satisfies readonly Flag[];
