// The directives of Redis 5 to 8 and Valkey that Ringlet does not implement.

/** A directive that users must be told about individually. */
export interface Unsupported {
  /** An error stops the start, because running without the directive would be unsafe. */
  readonly severity: "error" | "warning";
  /** Matches the values with which Redis behaves as Ringlet does. They are accepted. */
  readonly harmless?: RegExp;
  /** Why the directive is not supported, and what to use instead. */
  readonly advice: string;
}

const NO = /^no$/i;
const EMPTY = /^$/;

const REPLICA: Unsupported = {
  severity: "error",
  harmless: /^(no one)?$/i,
  advice:
    "Ringlet cannot start as a replica. To follow a Redis server, send REPLICAOF to the running node, or use ringlet migrate. To replicate between Ringlet nodes, use --peers",
};

const MIN_REPLICAS: Unsupported = {
  severity: "error",
  harmless: /^0$/,
  advice:
    "Ringlet has no Redis replicas to count. Use --peers, with which a write needs a majority of its replicas",
};

const CIPHERS: Unsupported = {
  severity: "error",
  harmless: EMPTY,
  advice:
    "Ringlet uses the ciphers of Node.js. Set them with --tls-cipher-list=… in the environment variable NODE_OPTIONS, or RINGLET_NODE_OPTIONS in the Redis image",
};

export const FIXED_FILTER_DEFAULTS =
  "the defaults of Bloom filters cannot be changed. Pass the parameters to BF.RESERVE or BF.INSERT";

const filterDefault = (harmless: RegExp): Unsupported => ({
  severity: "warning",
  harmless,
  advice: FIXED_FILTER_DEFAULTS,
});

export const UNSUPPORTED: Readonly<Record<string, Unsupported>> = {
  replicaof: REPLICA,
  slaveof: REPLICA,
  "tls-auth-clients-user": {
    severity: "error",
    harmless: /^off$/i,
    advice: "a client certificate does not select a user. Have clients log in with AUTH",
  },
  "min-replicas-to-write": MIN_REPLICAS,
  "min-slaves-to-write": MIN_REPLICAS,
  "cluster-enabled": {
    severity: "error",
    harmless: NO,
    advice:
      "Ringlet cannot join a Redis Cluster. Form a Ringlet cluster with --peers, and set answer-as cluster for cluster clients",
  },
  sentinel: {
    severity: "error",
    advice:
      "Ringlet monitors no Redis servers. For automatic failover, form a cluster with --peers, and set answer-as sentinel for Sentinel clients",
  },
  unixsocketgroup: {
    severity: "error",
    harmless: EMPTY,
    advice: "put the socket into a directory that has this group and the setgid bit (chmod g+s)",
  },
  "tls-protocols": {
    severity: "error",
    harmless: /^$|^(?=.*TLSv1\.2)(?=.*TLSv1\.3)/i,
    advice:
      "Ringlet always accepts TLS 1.2 and 1.3. To accept fewer versions, terminate TLS in a proxy",
  },
  "tls-ciphers": CIPHERS,
  "tls-ciphersuites": CIPHERS,
  "tls-ca-cert-dir": {
    severity: "error",
    harmless: EMPTY,
    advice: "put the certificates into one file, and name it with tls-ca-cert-file",
  },
  "tls-key-file-pass": {
    severity: "error",
    harmless: EMPTY,
    advice: "decrypt the key with openssl pkey, and protect the file with its permissions",
  },
  "tls-auto-reload-interval": {
    severity: "warning",
    harmless: /^0$/,
    advice: "changed certificate files are always loaded within a few seconds",
  },
  daemonize: {
    severity: "warning",
    harmless: NO,
    advice: "Ringlet stays in the foreground. Use a service manager such as systemd",
  },
  pidfile: { severity: "warning", harmless: EMPTY, advice: "Ringlet writes no PID file" },
  supervised: {
    severity: "warning",
    harmless: NO,
    advice: "Ringlet does not notify a service manager. With systemd, use Type=exec",
  },
  "bf-error-rate": filterDefault(/^0?\.010*$/),
  "bf-initial-size": filterDefault(/^100$/),
  "bf-expansion-factor": filterDefault(/^2$/),
};

/**
 * The directives that tune parts of Redis that Ringlet does not have, or that matter only together
 * with a directive in UNSUPPORTED. They are ignored, and named in one warning.
 */
export const TUNING: ReadonlySet<string> = new Set(
  [
    // The process and its threads.
    `always-show-logo aof-rewrite-cpulist aof_rewrite_cpulist bgsave-cpulist bgsave_cpulist
    bio-cpulist bio_cpulist crash-log-enabled crash-memcheck-enabled debug-context disable-thp
    dynamic-hz enable-debug-assert enable-module-command
    enable-protected-configs events-per-io-thread extended-redis-compatibility hash-seed hz
    ignore-warnings import-mode io-threads io-threads-do-reads locale-collate lookahead
    lua-replicate-commands oom-score-adj oom-score-adj-values prefetch-batch-max-size
    proc-title-template server-cpulist server_cpulist set-proc-title shutdown-on-sigint
    shutdown-on-sigterm shutdown-timeout use-exit-on-panic watchdog-period`,
    // Connections.
    `availability-zone bind-source-addr client-default-resp
    max-new-connections-per-cycle max-new-tls-connections-per-cycle maxmemory-clients mptcp
    rdma-bind rdma-completion-vector rdma-port rdma-rx-size socket-mark-id tcp-backlog
    tls-client-cert-file tls-client-key-file tls-client-key-file-pass tls-dh-params-file
    tls-prefer-server-ciphers tls-session-cache-size tls-session-cache-timeout tls-session-caching`,
    // Logs and statistics.
    `hide-user-data-from-log key-memory-histograms log-format log-timestamp-format
    slowlog-entry-max-argc slowlog-entry-max-string-len syslog-enabled syslog-facility
    syslog-ident`,
    // Memory and encodings.
    `active-defrag-cycle-max active-defrag-cycle-min active-defrag-cycle-us
    active-defrag-ignore-bytes active-defrag-max-scan-fields active-defrag-threshold-lower
    active-defrag-threshold-upper active-expire-effort activedefrag activerehashing
    array-slice-size array-sparse-kmax array-sparse-kmin jemalloc-bg-thread lazyfree-lazy-eviction
    lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush
    lfu-decay-time lfu-log-factor list-compress-depth list-max-ziplist-entries
    list-max-ziplist-value maxmemory-eviction-tenacity maxmemory-samples stream-idmp-duration
    stream-idmp-maxsize stream-node-max-bytes vset-force-single-threaded-execution`,
    // The memory-mapped heap of Redis for Windows.
    "heapdir maxheap",
    // RDB and append-only files.
    `aof-disable-auto-gc aof-load-corrupt-tail-max-size aof-load-truncated
    aof-rewrite-incremental-fsync aof-timestamp-enabled aof-use-rdb-preamble
    auto-aof-rewrite-percentage key-load-delay loading-process-events-interval-bytes
    no-appendfsync-on-rewrite rdb-del-sync-files rdb-key-save-delay rdb-save-incremental-fsync
    rdb-version-check rdbchecksum rdbcompression sanitize-dump-payload stop-writes-on-bgsave-error`,
    // Replication.
    `dual-channel-replication-enabled min-replicas-max-lag min-slaves-max-lag
    propagation-error-behavior repl-backlog-size repl-backlog-ttl
    repl-disable-tcp-nodelay repl-diskless-load repl-diskless-sync repl-diskless-sync-delay
    repl-diskless-sync-max-replicas repl-mptcp repl-ping-replica-period repl-ping-slave-period
    repl-timeout replica-announce-ip replica-announce-port replica-announced
    replica-full-sync-buffer-limit replica-ignore-disk-write-errors replica-ignore-maxmemory
    replica-lazy-flush replica-priority replica-read-only replica-serve-stale-data
    slave-announce-ip slave-announce-port slave-ignore-maxmemory slave-lazy-flush slave-priority
    slave-read-only slave-serve-stale-data`,
    // Redis Cluster.
    `cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down
    cluster-allow-replica-migration cluster-announce-bus-port cluster-announce-client-ipv4
    cluster-announce-client-ipv6 cluster-announce-client-port cluster-announce-client-tls-port
    cluster-announce-hostname cluster-announce-human-nodename cluster-announce-ip
    cluster-announce-port cluster-announce-tls-port cluster-blacklist-ttl
    cluster-compatibility-sample-ratio cluster-config-file cluster-config-save-behavior
    cluster-databases cluster-link-sendbuf-limit cluster-manual-failover-timeout
    cluster-migration-barrier cluster-node-timeout cluster-ping-interval cluster-port
    cluster-preferred-endpoint-type cluster-replica-no-failover cluster-replica-validity-factor
    cluster-require-full-coverage cluster-slave-no-failover cluster-slave-validity-factor
    cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len
    cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled
    slot-migration-max-failover-repl-bytes`,
  ].flatMap((names) => names.split(/\s+/)),
);
