/** Parses and validates the cluster options that an application passes. */
import type { HostPort } from "../../base/host-port.ts";
import { type OptionReader, wrongOption } from "../../base/options/options.ts";
import {
  type AddressOption,
  address,
  callable,
  choice,
  group,
  text,
  texts,
  wholeNumber,
} from "../../base/options/readers.ts";
import type { HashName } from "../../codec/hash.ts";
import type { PeerKey } from "../../link/dnode/peer-key.ts";
import { type PeerSecurity, SECURE_SERVER_OPTIONS } from "../../link/dnode/peer-security.ts";
import { type ClusterOptions, type Distribution, MAX_REPLICAS } from "./cluster-options.ts";
import { splitSeeds } from "./seed.ts";

type OrUndefined<Options> = { [Name in keyof Options]: Options[Name] | undefined };

/** ClusterOptions as an application passes them. Addresses and lists may also be strings. */
export interface GivenCluster
  extends Omit<
    OrUndefined<ClusterOptions>,
    "listen" | "advertise" | "seeds" | "slices" | "join" | "peers" | "tokens" | "machine"
  > {
  /**
   * This node's tokens in decimal: an array or a comma-separated string. Omit when using `peers`
   * or `join`.
   */
  readonly tokens?: string | readonly string[] | undefined;
  /**
   * The `host:port` addresses of members of a running cluster to join: an array or a
   * comma-separated string.
   */
  readonly join?: string | readonly string[] | undefined;
  /**
   * All members, including this node, each as `host[:port][@zone]` or, with several datacenters,
   * as `host[:port]@datacenter/[zone]`: an array or a comma-separated
   * string. Give every member the same list.
   */
  readonly peers?: string | readonly string[] | undefined;
  /** The address on which this node listens for peers. Default: 127.0.0.1:8101. */
  readonly listen?: AddressOption | undefined;
  /** The address at which peers reach this node, as written in their seeds. Default: `listen`. */
  readonly advertise?: AddressOption | undefined;
  /**
   * The other members, each as `host:port:rack:datacenter:tokens`: an array or a comma-separated
   * string.
   */
  readonly seeds?: string | readonly string[] | undefined;
  /** The slice tables for "random_slicing": an array or a semicolon-separated string. */
  readonly slices?: string | readonly string[] | undefined;
}

/** Returns a reader that accepts an array of strings, or one string that `split` divides. */
function listOf(split: (text: string) => string[]): OptionReader<readonly string[]> {
  return (value, at) => (typeof value === "string" ? split(value) : texts(value, at));
}

export const splitAddresses = (text: string): string[] =>
  text.split(/[\s,]+/).filter((part) => part !== "");

/** Splits a list of peers at commas and white space. Quotes around entries are ignored. */
export const splitPeers = (text: string): string[] =>
  text
    .split("@")
    .map((part) => part.trim())
    .join("@")
    .split(/[\s,"']+/)
    .filter((entry) => entry !== "");

export const splitSlices = (text: string): string[] =>
  text.split(";").filter((table) => table.trim() !== "");

/** The largest value that Dynomite's numeric settings accept. */
const MOST = 2_147_483_647;

const security: OptionReader<PeerSecurity> = (value, at) => {
  const { key, option, mbufBytes } = group({
    key: callable<PeerKey>("wrap", "unwrap"),
    option: choice(SECURE_SERVER_OPTIONS.filter((known) => known !== "none")),
    mbufBytes: wholeNumber(512, 512_000),
  })(value, at);
  if (key === undefined || option === undefined || mbufBytes === undefined) {
    throw wrongOption(at, "all of key, option and mbufBytes", value);
  }
  return { key, option, mbufBytes };
};

export const CLUSTER_READERS = {
  name: text,
  datacenter: text,
  rack: text,
  tokens: (value, at) => (typeof value === "string" ? value : texts(value, at)),
  listen: address,
  advertise: address,
  seeds: listOf(splitSeeds),
  join: listOf(splitAddresses),
  peers: (value, at): readonly string[] => texts(value, at).flatMap(splitPeers),
  replicas: wholeNumber(1, MAX_REPLICAS),
  // The values of `hash` and `distribution` are validated when the topology is built.
  hash: text as OptionReader<HashName>,
  distribution: text as OptionReader<Distribution>,
  hashTag: text,
  slices: listOf(splitSlices),
  secret: text,
  previousSecret: text,
  security,
  version1: group({
    gossipIntervalMs: wholeNumber(1, MOST),
    farMessagesPerSecond: wholeNumber(1, MOST),
    mbufBytes: wholeNumber(512, 512_000),
  }),
} as const satisfies {
  readonly [Name in Exclude<keyof ClusterOptions, "machine">]: OptionReader<
    Name extends "listen" | "advertise" ? HostPort : Required<ClusterOptions>[Name]
  >;
};
