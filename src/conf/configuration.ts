// Parses a configuration file into a typed object and a list of diagnostics. This module does no
// I/O.

import { type BackendOptions, completeBackend } from "../backend/options.ts";
import type { HostPort } from "../base/host-port.ts";
import type { LogLevel } from "../base/logger.ts";
import type { SettingName, SettingValues } from "../base/settings/setting-table.ts";
import { DEFAULT_HASH, type Distribution } from "../cluster/placement/cluster-options.ts";
import { CodecError } from "../codec/codec-error.ts";
import { type HashName, wordsOf } from "../codec/hash.ts";
import { parseToken } from "../codec/token.ts";
import type { SecureServerOption } from "../link/dnode/peer-security.ts";
import type { ListenerChoice } from "./client-listeners.ts";
import { type Diagnostic, Findings, type Position } from "./diagnostic.ts";
import { type Entry, type PoolDocument, readDocument, shownKey } from "./document.ts";
import { findKey, type Key, type KeyName, type KeyValues, nearestKey, settingOf } from "./keys.ts";
import type { SeedProvider } from "./seed-source.ts";
import type { Placed } from "./value-readers.ts";

/** The contents of a configuration file. A missing key is undefined or has Dynomite's default. */
export interface Configuration {
  /** The name of the pool. */
  readonly pool: string;
  readonly listen: HostPort | undefined;
  /** The listeners for Redis clients besides `listen`. */
  readonly listeners: ListenerChoice;
  /** Undefined if the file does not set it. */
  readonly memcachedListen: HostPort | "off" | undefined;
  readonly gossipJsonListen: HostPort | "off" | undefined;
  readonly webListen: HostPort | "off" | undefined;
  readonly statsListen: HostPort | "off";
  /** Undefined if the file does not set it. */
  readonly entropyListen: HostPort | "off" | undefined;
  readonly logLevel: LogLevel | undefined;
  readonly settings: Partial<SettingValues>;
  readonly member: MemberConfiguration;
  readonly peers: PeerConfiguration;
  /** The backend in proxy mode. Undefined if the node stores the data itself. */
  readonly backend: BackendOptions | undefined;
  /** Every key in the file, with its position and its value as written. */
  readonly entries: ReadonlyMap<string, ConfiguredEntry>;
}

export interface ConfiguredEntry extends Position {
  /** The value in a form that can be compared to detect changes. */
  readonly written: string;
}

/** The node's cluster and its position in it. */
export interface MemberConfiguration {
  readonly clusterName: string | undefined;
  readonly datacenter: string | undefined;
  readonly rack: string | undefined;
  readonly peers: readonly string[] | undefined;
  readonly replicas: number | undefined;
  /** Undefined if the file configures a standalone node, or has `peers`. */
  readonly tokens: readonly string[] | undefined;
  readonly listen: HostPort | undefined;
  readonly advertise: HostPort | undefined;
  readonly seeds: readonly string[];
  readonly hash: HashName | undefined;
  readonly hashTag: string | undefined;
  readonly distribution: Distribution | undefined;
  readonly slices: readonly string[];
  readonly secretFile: string | undefined;
  readonly previousSecretFile?: string | undefined;
}

/** How the node discovers and talks to other members, including Dynomite nodes. */
export interface PeerConfiguration {
  readonly seedProvider: SeedProvider;
  readonly dnsServer: HostPort | undefined;
  /** Selects the environment variables that hold the advertised address. See advertisedHost(). */
  readonly env: string;
  readonly secureServerOption: SecureServerOption;
  readonly pemKeyFile: string;
  readonly gossip: boolean;
  readonly gossipIntervalMs: number;
  /** Dynomite's buffer size, which determines the size of its encrypted chunks. */
  readonly mbufSize: number;
  /** Maximum messages per second to peers in other datacenters. */
  readonly messageRate: number;
}

export interface ReadOptions {
  /** Keys that flags or environment variables set, so that the file may omit them. */
  readonly given?: ReadonlySet<string>;
}

/** The result of reading a file. `configuration` is undefined if there are errors. */
export interface ReadResult {
  readonly configuration: Configuration | undefined;
  /** All errors and warnings, in the order of the text. */
  readonly diagnostics: readonly Diagnostic[];
}

const DEFAULT_STATS_LISTEN: HostPort = { host: "0.0.0.0", port: 22222 };

/** Parses a configuration file. Never throws, whatever the input. */
export function readConfiguration(text: string, options: ReadOptions = {}): ReadResult {
  const findings = new Findings();
  const document = readDocument(text, findings, (word) => findKey(word) !== undefined);
  if (document === undefined) return { configuration: undefined, diagnostics: findings.all() };
  const given = options.given ?? new Set<string>();
  const values: Record<string, unknown> = {};
  const settings: { [Name in SettingName]?: SettingValues[SettingName] } = {};
  const setBy = new Map<SettingName, Entry>();
  for (const entry of document.entries.values()) {
    const key = findKey(entry.key);
    if (key === undefined) {
      reportUnknown(entry, findings);
      continue;
    }
    const value = key.read(entry.value, { key: entry.key, findings });
    warnIfIgnored(entry, key, findings);
    const setting = settingOf(entry.key);
    if (setting === undefined) {
      values[entry.key] = value;
      continue;
    }
    const other = setBy.get(setting);
    if (other !== undefined) {
      findings.error(
        entry.at,
        entry.key,
        `${entry.key} sets the same as ${other.key} in line ${other.at.line}: remove one of them`,
      );
    }
    setBy.set(setting, entry);
    if (value !== undefined) settings[setting] = value as SettingValues[SettingName];
  }
  const builder = new ConfigurationBuilder(document, values as KeyValues, given, findings);
  const configuration = builder.build(settings as Partial<SettingValues>);
  return {
    configuration: findings.hasErrors ? undefined : configuration,
    diagnostics: findings.all(),
  };
}

function reportUnknown({ key, at }: Entry, findings: Findings): void {
  const near = nearestKey(key);
  const remedy = near === undefined ? "remove it" : `write ${near}, or remove it`;
  findings.error(at, key, `unknown key ${shownKey(key)}: ${remedy}`);
}

function warnIfIgnored({ key, at }: Entry, { noEffect }: Key<unknown>, findings: Findings): void {
  if (noEffect !== undefined) findings.warn(at, key, `${key} has no effect: ${noEffect}`);
}

/** Validates the keys in combination, and builds the configuration. */
class ConfigurationBuilder {
  readonly #document: PoolDocument;
  readonly #values: KeyValues;
  readonly #given: ReadonlySet<string>;
  readonly #findings: Findings;

  constructor(
    document: PoolDocument,
    values: KeyValues,
    given: ReadonlySet<string>,
    findings: Findings,
  ) {
    this.#document = document;
    this.#values = values;
    this.#given = given;
    this.#findings = findings;
  }

  build(settings: Partial<SettingValues>): Configuration {
    const values = this.#values;
    if (
      !(["listen", "bind", "port", "tls_port", "unixsocket"] as const).some((key) => this.#has(key))
    )
      this.#reportMissing("listen", "where clients connect, as in listen: 127.0.0.1:8102");
    this.#checkEntropy(settings);
    const { bind, port, tls_port: tlsPort, unixsocket, unixsocketperm } = values;
    return {
      pool: this.#document.pool,
      listen: values.listen,
      listeners: { bind, port, tlsPort, unixsocket, unixsocketperm },
      memcachedListen: values.memcached_listen,
      gossipJsonListen: values.gossip_json_listen,
      webListen: values.web_listen,
      statsListen:
        values.stats_listen ??
        (isDynomiteFile(this.#document.entries) ? DEFAULT_STATS_LISTEN : "off"),
      entropyListen: values.entropy_listen,
      logLevel: values.log_level,
      settings,
      member: this.#member(),
      peers: this.#peers(),
      backend: this.#backend(),
      entries: this.#entries(),
    };
  }

  /**
   * Warns about unused key files. Dynomite's files name them although the entropy channel is off by
   * default, as it is in Ringlet.
   */
  #checkEntropy({ entropyPeers = "" }: Partial<SettingValues>): void {
    const { entropy_listen: listen = "off" } = this.#values;
    if (listen !== "off" || entropyPeers !== "") return;
    if (this.#given.has("entropy_listen") || this.#given.has("entropy_peers")) return;
    for (const key of ["recon_key_file", "recon_iv_file"] as const) {
      this.#warnNoEffect(
        key,
        "there is no entropy channel without entropy_listen or entropy_peers",
      );
    }
  }

  #member(): MemberConfiguration {
    const values = this.#values;
    this.#checkTokens();
    const isMember = this.#has("tokens") || this.#has("peers") || this.#given.has("join");
    if (!isMember) this.#refuseWithoutTokens();
    return {
      clusterName: values.cluster_name,
      datacenter: values.datacenter,
      rack: values.rack,
      peers: values.peers,
      replicas: values.replicas,
      tokens: values.tokens?.map(({ text }) => text),
      listen: values.dyn_listen,
      advertise: values.dyn_advertise,
      seeds: (values.dyn_seeds ?? []).map(({ text }) => text),
      hash: values.hash,
      hashTag: values.hash_tag,
      distribution: values.distribution,
      slices: (values.slices ?? []).map(({ text }) => text),
      secretFile: values.cluster_secret_file,
      previousSecretFile: values.cluster_previous_secret_file,
    };
  }

  #peers(): PeerConfiguration {
    const values = this.#values;
    if (values.gos_interval !== undefined && values.enable_gossip !== true) {
      this.#warnNoEffect("gos_interval", "enable_gossip is false");
    }
    if (values.read_repairs_enabled === true) {
      this.#warnNoEffect(
        "read_repairs_enabled",
        "reads at a quorum always repair replicas that differ. Leave it off on Dynomite nodes of the same ring, whose repairs would replace newer values of this node by older ones",
      );
    }
    return {
      seedProvider: values.dyn_seed_provider ?? "simple_provider",
      dnsServer: values.dns_server,
      env: values.env ?? "aws",
      secureServerOption: values.secure_server_option ?? "none",
      pemKeyFile: values.pem_key_file ?? "conf/dynomite.pem",
      gossip: values.enable_gossip ?? false,
      gossipIntervalMs: values.gos_interval ?? 30_000,
      mbufSize: values.mbuf_size ?? 16_384,
      messageRate: values.conn_msg_rate ?? 50_000,
    };
  }

  #backend(): BackendOptions | undefined {
    const values = this.#values;
    if (values.data_store === undefined && this.#document.entries.has("data_store"))
      return undefined;
    const implied = values.redis === false ? "memcached" : "redis";
    const kind =
      values.data_store ?? (isDynomiteFile(this.#document.entries) ? implied : "embedded");
    if (kind !== implied) this.#warnNoEffect("redis", `data_store selects ${kind}`);
    if (kind === "embedded") {
      for (const key of BACKEND_KEYS) {
        this.#warnNoEffect(key, "the node keeps the data itself (data_store: embedded)");
      }
      return undefined;
    }
    for (const key of ["preconnect", "auto_eject_hosts"] as const) {
      if (values[key] !== false) continue;
      this.#warnNoEffect(key, "false counts as not set, as in Dynomite, and the default is true");
    }
    if (kind === "memcached") this.#checkMemcached();
    const { servers } = values;
    if (servers === undefined) {
      const remedy = `the ${kind} server that keeps the data, as in servers: and - 127.0.0.1:22122:1 below it; or write data_store: embedded, and this node keeps it`;
      if (!this.#document.entries.has("servers")) this.#reportMissing("servers", remedy);
      return undefined;
    }
    return completeBackend({
      kind,
      address: servers.address,
      name: servers.name,
      connections: values.datastore_connections,
      retryTimeoutMs: values.server_retry_timeout,
      failureLimit: values.server_failure_limit,
      requirepass: values.redis_requirepass,
    });
  }

  #checkMemcached(): void {
    this.#warnNoEffect("redis_requirepass", "memcached asks for no password");
    const entry = this.#document.entries.get("memcached_listen");
    if (entry === undefined || this.#values.memcached_listen === "off") return;
    this.#findings.error(
      entry.at,
      "memcached_listen",
      "memcached_listen: with a memcached backend (data_store: 1), memcached clients connect to listen: remove this key",
    );
  }

  #entries(): Map<string, ConfiguredEntry> {
    const entries = [...this.#document.entries.values()];
    return new Map(
      entries.map(({ key, at, value }) => [
        key,
        {
          ...at,
          written: JSON.stringify(value.kind === "list" ? value.items.map(textIn) : textIn(value)),
        },
      ]),
    );
  }

  #has(key: KeyName): boolean {
    return this.#document.entries.has(key) || this.#given.has(key);
  }

  #reportMissing(key: KeyName, what: string): void {
    const { at, pool } = this.#document;
    this.#findings.error(at, key, `the pool ${shownKey(pool)} has no ${key}: specify ${what}`);
  }

  #warnNoEffect(key: KeyName | "recon_key_file" | "recon_iv_file", why: string): void {
    const entry = this.#document.entries.get(key);
    if (entry !== undefined) this.#findings.warn(entry.at, key, `${key} has no effect: ${why}`);
  }

  /**
   * Rejects member-only keys if there are no tokens. Otherwise they would be ignored, and an
   * intended member would run standalone.
   */
  #refuseWithoutTokens(): void {
    const secured = (this.#values.secure_server_option ?? "none") !== "none";
    for (const key of [
      ...(["dyn_seeds", "dyn_advertise", "slices", "replicas"] as const),
      ...(["cluster_secret_file", "cluster_previous_secret_file"] as const),
      ...(secured ? (["secure_server_option"] as const) : []),
    ]) {
      const entry = this.#document.entries.get(key);
      if (entry === undefined) continue;
      this.#findings.error(
        entry.at,
        key,
        key === "replicas"
          ? "replicas applies only with peers: give peers too"
          : `${key} is for members of a cluster: give tokens too, as in tokens: '0'`,
      );
    }
  }

  #checkTokens(): void {
    // The hash function is overridden, and the other function may accept different tokens.
    if (this.#given.has("hash")) return;
    const words = wordsOf(this.#values.hash ?? DEFAULT_HASH);
    for (const token of this.#values.tokens ?? []) this.#checkToken("tokens", token, words);
    for (const { at, seed } of this.#values.dyn_seeds ?? []) {
      for (const token of seed.tokens) this.#checkToken("dyn_seeds", { at, text: token }, words);
    }
  }

  #checkToken(key: KeyName, { at, text }: Placed, words: number): void {
    try {
      const token = parseToken(text, words);
      const counted = String(token.words[0]);
      if (words > 1 || counted === text.replace(/^-?0*(?=\d)/, "")) return;
      this.#findings.warn(
        at,
        key,
        `${key}: token ${text} is above 4294967295 and counts as ${counted}, as in Dynomite`,
      );
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#findings.error(at, key, `${key}: ${error.message}`);
    }
  }
}

/** The keys that configure the backend. */
const BACKEND_KEYS = [
  "servers",
  "datastore_connections",
  "redis_requirepass",
  "server_retry_timeout",
  "server_failure_limit",
  "preconnect",
  "auto_eject_hosts",
] as const satisfies readonly KeyName[];

function textIn(value: Entry["value"]): string {
  return value.kind === "text" ? value.text : "";
}

/**
 * Returns true if a file with these keys says where the data is stored. Every file of Dynomite does,
 * so Dynomite's defaults apply only to such files.
 */
export function isDynomiteFile(entries: ReadonlyMap<string, unknown>): boolean {
  return ["data_store", "redis", ...BACKEND_KEYS].some((key) => entries.has(key));
}
