// Defines every key of a configuration file: Dynomite's keys with their limits, and Ringlet's own.
// Keys for node settings are derived from the settings table.

import { LOG_LEVELS } from "../base/logger.ts";
import { nearest } from "../base/nearest.ts";
import { confKeyOf } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, settingNames } from "../base/settings/setting-table.ts";
import { DISTRIBUTIONS, MAX_REPLICAS } from "../cluster/placement/cluster-options.ts";
import { HASH_NAMES } from "../codec/hash.ts";
import { SECURE_SERVER_OPTIONS } from "../link/dnode/peer-security.ts";
import { SEED_PROVIDERS } from "./seed-source.ts";
import {
  address,
  addressOrOff,
  bindHosts,
  choice,
  count,
  countSetting,
  hashTag,
  name,
  peers,
  permissions,
  port,
  type Reader,
  seeds,
  server,
  setting,
  text,
  texts,
  tokens,
  truth,
  word,
} from "./value-readers.ts";

/** The definition of a key. */
export interface Key<T> {
  readonly read: Reader<T>;
  /**
   * Set for a key that is accepted but ignored. The text explains why, and is shown as a warning.
   */
  readonly noEffect?: string;
}

/** The largest number that Dynomite accepts. */
const MOST = 2_147_483_647;
/** The limit for values that Dynomite stores in one byte. */
const ONE_BYTE = 255;

/** The accepted values of `data_store`. Dynomite has only 0 and 1. */
const DATA_STORES = {
  0: "redis",
  1: "memcached",
  2: "embedded",
  redis: "redis",
  valkey: "redis",
  memcache: "memcached",
  memcached: "memcached",
  embedded: "embedded",
} as const;

const ONE_CONNECTION =
  "all that is sent to a member goes over one connection, which keeps writes of a key in their order";

/** All keys that do not come from the settings table. */
export const KEYS = {
  // The node and its clients.
  listen: { read: address() },
  bind: { read: bindHosts() },
  port: { read: port() },
  tls_port: { read: port() },
  unixsocket: { read: text() },
  unixsocketperm: { read: permissions() },
  memcached_listen: { read: addressOrOff() },
  gossip_json_listen: { read: addressOrOff() },
  web_listen: { read: addressOrOff() },
  stats_listen: { read: addressOrOff() },
  entropy_listen: { read: addressOrOff() },
  log_level: { read: choice(LOG_LEVELS) },
  timeout: { read: countSetting("requestTimeoutMs") },
  backlog: {
    read: count({ max: MOST }),
    noEffect: "511 connections may wait to be accepted",
  },
  client_connections: {
    read: count({ max: MOST }),
    noEffect: "Dynomite ignores it too; maxclients bounds the connections of clients",
  },
  stats_interval: {
    read: count({ max: MOST }),
    noEffect: "statistics are computed on request",
  },
  max_msgs: {
    read: count({ min: 100_000, max: 1_000_000 }),
    noEffect: "max_pending_requests bounds the requests that wait",
  },

  // The node's position in the cluster.
  peers: { read: peers() },
  replicas: { read: count({ max: MAX_REPLICAS }) },
  tokens: { read: tokens() },
  cluster_name: { read: name("cluster") },
  datacenter: { read: name("datacenter") },
  rack: { read: name("rack") },
  hash: { read: choice(HASH_NAMES) },
  hash_tag: { read: hashTag() },
  distribution: {
    read: choice(DISTRIBUTIONS, {
      names: ["single", "ketama", "modula", "random"],
      instead: "vnode",
    }),
  },
  slices: { read: texts() },

  // The other members.
  dyn_listen: { read: address() },
  dyn_advertise: { read: address() },
  env: { read: text() },
  dyn_seed_provider: { read: choice(SEED_PROVIDERS) },
  dyn_seeds: { read: seeds() },
  dns_server: { read: address() },
  cluster_secret_file: { read: text() },
  cluster_previous_secret_file: { read: text() },
  secure_server_option: { read: choice(SECURE_SERVER_OPTIONS) },
  pem_key_file: { read: text() },
  enable_gossip: { read: truth() },
  gos_interval: { read: count({ max: MOST }) },
  mbuf_size: { read: count({ min: 512, max: 512_000, multipleOf: 16 }) },
  conn_msg_rate: { read: count({ max: MOST }) },
  local_peer_connections: { read: count({ max: ONE_BYTE }), noEffect: ONE_CONNECTION },
  remote_peer_connections: { read: count({ max: ONE_BYTE }), noEffect: ONE_CONNECTION },
  read_repairs_enabled: { read: truth() },
  dyn_read_timeout: {
    read: count({ max: MOST }),
    noEffect: "Dynomite ignores it too; timeout bounds the wait for other members",
  },
  dyn_write_timeout: {
    read: count({ max: MOST }),
    noEffect: "Dynomite ignores it too; timeout bounds the wait for other members",
  },
  dyn_port: {
    read: count({ max: 65_535 }),
    noEffect: "Dynomite ignores it too; dyn_listen has the port",
  },
  dyn_connections: {
    read: count({ max: MOST }),
    noEffect: "Dynomite ignores it too; two members of this kind have one connection",
  },

  // The backend.
  data_store: { read: word(DATA_STORES) },
  // Early releases of Dynomite have this key instead of data_store.
  redis: { read: truth() },
  servers: { read: server() },
  datastore_connections: { read: count({ max: ONE_BYTE }) },
  redis_requirepass: { read: text() },
  server_retry_timeout: { read: count({ max: MOST }) },
  server_failure_limit: { read: count({ max: MOST }) },
  preconnect: { read: truth() },
  auto_eject_hosts: { read: truth() },
  server_connections: {
    read: text(),
    noEffect: "Dynomite ignores it too; datastore_connections has the number",
  },
} as const satisfies Readonly<Record<string, Key<unknown>>>;

export type KeyName = keyof typeof KEYS;

type ReadBy<K> = K extends Key<infer T> ? T : never;

/** The parsed values of a file, by key. */
export type KeyValues = { readonly [K in KeyName]?: ReadBy<(typeof KEYS)[K]> };

/** Returns the setting that a key sets, or undefined. */
export function settingOf(key: string): SettingName | undefined {
  if (key === "timeout") return "requestTimeoutMs";
  return settingNames.find((name) => confKeyOf(SETTINGS[name]) === key);
}

/** Returns the definition of a key, or undefined if the key is unknown. */
export function findKey(key: string): Key<unknown> | undefined {
  if (Object.hasOwn(KEYS, key)) return KEYS[key as KeyName];
  const name = settingOf(key);
  return name === undefined ? undefined : { read: setting(name) };
}

/** Returns the names of all keys. */
export function keyNames(): string[] {
  return [...Object.keys(KEYS), ...settingNames.flatMap((name) => confKeyOf(SETTINGS[name]) ?? [])];
}

/** Returns the key that the user most likely meant, or undefined if no key is close. */
export function nearestKey(key: string): string | undefined {
  return nearest(key, keyNames());
}
