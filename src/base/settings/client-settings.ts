/** Settings for client connections of all protocols: authentication, limits and TLS. */
import { MIB, MOST, type Setting } from "./setting.ts";

export const CLIENT_SETTINGS = {
  password: {
    type: "text",
    default: "",
    secret: true,
    flag: "requirepass",
    redisNames: ["requirepass"],
    atRunTime: true,
    description:
      "Password that clients must send with AUTH or HELLO before any other command. If empty, the node keeps the password that its data directory or home has, and otherwise requires none.",
  },
  aclFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "aclfile",
    redisNames: ["aclfile"],
    atRunTime: false,
    description:
      "File with ACL users, in the format of Redis. ACL LOAD reads it again, and ACL SAVE writes it. A start applies the users that were added, changed or removed since the last start.",
  },
  aclUsers: {
    type: "text",
    default: "",
    secret: true,
    atRunTime: false,
    description:
      "ACL users as the text of an ACL file, instead of --aclfile. The user lines of a redis.conf set it.",
  },
  aclPubsubDefault: {
    type: "choice",
    default: "resetchannels",
    choices: ["resetchannels", "allchannels"],
    flag: "acl-pubsub-default",
    redisNames: ["acl-pubsub-default"],
    atRunTime: true,
    isClusterWide: true,
    description: "Whether a new ACL user may use no Pub/Sub channel or all of them.",
  },
  aclLogEntries: {
    type: "integer",
    unit: "",
    default: 128,
    min: 0,
    max: 10_000,
    flag: "acllog-max-len",
    redisNames: ["acllog-max-len"],
    atRunTime: true,
    description: "Maximum number of entries in ACL LOG.",
  },
  disabledCommands: {
    type: "text",
    default: "",
    secret: false,
    flag: "disable-commands",
    atRunTime: false,
    description:
      'Comma-separated commands that the clients of this node and their scripts cannot run, such as flushdb,flushall. rename-command NAME "" adds to the list. Set it on all members.',
  },
  ticketKeysFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "ticket-keys",
    atRunTime: false,
    description:
      "File with the keys that verify tickets (JSON Web Tokens): a JSON Web Key Set or a single secret. Clients can send a ticket instead of the password. SIGHUP reloads the file.",
  },
  clientAddress: {
    type: "text",
    default: "",
    secret: false,
    flag: "advertise",
    atRunTime: false,
    description:
      "Address at which clients reach this node (host:port or host), if it differs from the listen address, as with Docker or NAT. CLUSTER and SENTINEL report it on all members. If empty, the node uses --listen, or the host of --dyn-advertise if --listen is 0.0.0.0.",
  },
  members: {
    type: "text",
    default: "",
    secret: false,
    flag: "members",
    atRunTime: false,
    description:
      "Number of member processes on this machine, from 1 to 64, or auto. Each has a core and up to 4 GiB, and they share the client port, --data and --maxmemory. auto is the number stored in --data, or else one per core. Implies --hash slot, and with --strict also --strict-shards.",
  },
  memberPort: {
    type: "integer",
    default: 0,
    min: 0,
    max: 65_535,
    unit: "",
    flag: "member-port",
    atRunTime: false,
    description:
      "With --members, the first of the ports at which Cluster clients reach the single members. 0 is the client port plus 100.",
  },
  answerAs: {
    type: "choice",
    default: "plain",
    choices: ["any", "plain", "cluster", "sentinel"],
    flag: "answer-as",
    atRunTime: false,
    description:
      "Kind of Redis server that clients detect. plain: every member is a standalone master, which also answers Sentinel lookups by name. cluster: a Redis Cluster node, which implies --cluster-redirects. sentinel: a master or a replica, and --sentinel-port is a Sentinel. any: the client port answers all of CLUSTER and SENTINEL, which --cluster-enabled, --cluster-redirects and --strict-shards imply. Set it on all members.",
  },
  oneServer: {
    type: "boolean",
    default: false,
    flag: "one-server",
    atRunTime: false,
    description:
      "Make a strict cluster behind a load balancer act as one server. CLIENT LIST, KILL, UNBLOCK, PAUSE and TRACKING REDIRECT cover the clients of all members, and CONFIG SET changes maxmemory and some other limits on all members. In a strict cluster, the default is yes, unless it has shards or a flag for Sentinel or Cluster clients. Set it on all members.",
  },
  redisVersion: {
    type: "text",
    default: "7.4.0",
    secret: false,
    form: { pattern: /^[1-9]\d?(\.\d{1,3}){0,2}$/, wanted: "a version such as 8.4.0" },
    flag: "redis-version",
    atRunTime: true,
    description:
      "Redis version that INFO and HELLO report, for applications that check it. It enables no command, and scripts always see 7.4.0. Set it on all members.",
  },
  sentinelPort: {
    type: "integer",
    default: 0,
    min: 0,
    max: 65_535,
    unit: "",
    flag: "sentinel-port",
    atRunTime: false,
    description:
      "Port that answers only as a Redis Sentinel. With --members, the first of one port per member. Implies --answer-as sentinel. 0 is the client port plus 20000.",
  },
  openSentinel: {
    type: "text",
    default: "",
    secret: false,
    flag: "open-sentinel",
    atRunTime: false,
    description:
      "A master name, such as mymaster. The Sentinel port then acts as a separate Sentinel: it lists only this master, and reports its address without a password. In a ring, it names another member, so that clients hear of a frozen master. Implies --answer-as sentinel. Set it on all members.",
  },
  clusterEnabled: {
    type: "boolean",
    default: false,
    flag: "cluster-enabled",
    redisNames: ["cluster-enabled"],
    atRunTime: false,
    description:
      "Behave as a Redis Cluster node, for clients that combine the replies of all masters. INFO reports cluster_enabled:1, and DBSIZE, KEYS, SCAN, RANDOMKEY and PUBSUB cover only this member's share. Set it on all members.",
  },
  clusterRedirects: {
    type: "boolean",
    default: false,
    flag: "cluster-redirects",
    atRunTime: false,
    description:
      "Make the ports that CLUSTER SLOTS announces answer every client as Redis Cluster nodes do: MOVED for other slots, and only their own keys in SCAN, KEYS and DBSIZE. Plain clients then need the shared port of --members. Implies --cluster-enabled. Set it on all members.",
  },
  maxClients: {
    type: "integer",
    unit: "",
    default: 10_000,
    min: 1,
    max: 1_000_000,
    flag: "maxclients",
    redisNames: ["maxclients"],
    atRunTime: true,
    description:
      "Maximum number of client connections. Further connections receive an error and are closed.",
  },
  clientsPerAddress: {
    type: "integer",
    unit: "",
    default: 0,
    min: 0,
    max: 1_000_000,
    flag: "maxclients-per-address",
    atRunTime: true,
    description:
      "Maximum number of client connections from one address. Further connections receive an error and are closed. With 0, only --maxclients applies.",
  },
  clientCommandsPerSecond: {
    type: "integer",
    unit: "",
    default: 0,
    min: 0,
    max: 1_000_000_000,
    flag: "client-commands-per-second",
    atRunTime: true,
    description:
      "Rate limit per client, in commands per second across all its connections. The node throttles a client that exceeds it by reading more slowly. A client is identified by the subject (sub) of its ticket, or by its address. 0 disables the limit.",
  },
  clientBytesPerSecond: {
    type: "bytes",
    default: 0,
    min: 0,
    max: MOST,
    flag: "client-bytes-per-second",
    atRunTime: true,
    description:
      "Rate limit per client, in bytes of commands per second. It works like --client-commands-per-second. 0 disables the limit.",
  },
  clientBurstMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 0,
    max: 3_600_000,
    flag: "client-burst-ms",
    atRunTime: true,
    description:
      "Burst allowance of the client rate limits. A client can send at once as much as its limits allow in this time.",
  },
  maxBulkBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: 512 * MIB,
    flag: "proto-max-bulk-len",
    redisNames: ["proto-max-bulk-len"],
    atRunTime: true,
    description: "Maximum size of a command argument and of a string value.",
  },
  maxRequestBytes: {
    type: "bytes",
    default: 512 * MIB,
    min: MIB,
    max: MOST,
    flag: "client-query-buffer-limit",
    redisNames: ["client-query-buffer-limit"],
    atRunTime: true,
    description:
      "Maximum size of a command with all its arguments, and of all commands queued between MULTI and EXEC.",
  },
  outputLimitBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: 0,
    max: MOST,
    flag: "output-limit",
    redisNames: ["client-output-buffer-limit"],
    atRunTime: true,
    description:
      "Maximum size of the unsent replies of one client. Above it, the node pauses the client's commands until the replies are sent, and disconnects the client if it reads nothing for --stalled-request-ms. 0 disables the limit.",
  },
  subscriberLimitBytes: {
    type: "bytes",
    default: 32 * MIB,
    min: 0,
    max: MOST,
    flag: "subscriber-limit",
    atRunTime: true,
    description:
      "Maximum size of the unsent Pub/Sub messages of one subscriber. Above it, the node disconnects the subscriber. 0 disables the limit.",
  },
  trackingMaxKeys: {
    type: "integer",
    unit: "",
    default: 1_000_000,
    min: 0,
    max: MOST,
    flag: "tracking-table-max-keys",
    atRunTime: true,
    description:
      "Maximum number of keys that are tracked for client-side caching. Above it, the oldest keys are invalidated. With 0, only the size limit applies, which is half of --in-flight-budget.",
  },
  keyspaceEvents: {
    type: "text",
    default: "",
    secret: false,
    flag: "notify-keyspace-events",
    atRunTime: true,
    isClusterWide: true,
    description:
      "Keyspace notifications to publish, with the same letters as in Redis: KEA for most events, or Ex for expired keys. If empty, notifications are disabled.",
  },
  inFlightBudgetBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: MIB,
    max: MOST,
    flag: "in-flight-budget",
    atRunTime: true,
    description:
      "Total memory that the node holds for the clients of all ports: commands that have not run, unsent replies and messages, subscriptions, watched keys and cursors. Above it, the node pauses long commands, delays large replies, refuses more such state and disconnects stalled clients.",
  },
  stalledRequestMs: {
    type: "integer",
    unit: "ms",
    default: 10_000,
    min: 100,
    max: 2_147_483_647,
    flag: "stalled-request-ms",
    atRunTime: true,
    description:
      "How long a client that exceeds --output-limit or --in-flight-budget can go without reading replies before it is disconnected. While the budget is exceeded, this timeout also applies to clients that stop in the middle of a long command or transaction.",
  },
  idleTimeoutSeconds: {
    type: "integer",
    unit: "s",
    default: 0,
    min: 0,
    max: 2_147_483_647,
    flag: "timeout",
    // Dynomite's `timeout` key already means the timeout for requests to other members.
    confKey: "idle_timeout",
    redisNames: ["timeout"],
    atRunTime: true,
    description:
      "Close a client connection after it has been idle for this time. 0 disables the timeout.",
  },
  tcpKeepalive: {
    type: "integer",
    unit: "s",
    default: 300,
    min: 0,
    // The maximum that Linux accepts.
    max: 32_767,
    flag: "tcp-keepalive",
    redisNames: ["tcp-keepalive"],
    atRunTime: true,
    description:
      "Idle time after which the operating system sends TCP keepalive probes, and closes the connection if the client does not respond. Changes apply to new connections. 0 disables keepalive.",
  },
  protectedMode: {
    type: "boolean",
    default: true,
    flag: "protected-mode",
    redisNames: ["protected-mode"],
    atRunTime: true,
    description:
      "Reject clients from other machines unless a password or --ticket-keys is set. With no, a member without --peers also needs no cluster secret.",
  },
  tlsCertFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-cert-file",
    atRunTime: false,
    description:
      "PEM file with the node's certificate and any intermediate certificates. If set, all clients must use TLS: Redis, memcached, HTTP, WebSocket and gossip JSON.",
  },
  tlsKeyFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-key-file",
    atRunTime: false,
    description:
      "PEM file with the private key for --tls-cert-file. The key must not have a passphrase.",
  },
  tlsCaFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-ca-cert-file",
    atRunTime: false,
    description: "File with the CA certificates that are used to verify client certificates.",
  },
  tlsAuthClients: {
    type: "choice",
    default: "yes",
    choices: ["yes", "no", "optional"],
    flag: "tls-auth-clients",
    atRunTime: false,
    description:
      "Whether TLS clients must present a certificate. With optional, a certificate is not required, but it must be valid if the client presents one.",
  },
  statsTls: {
    type: "boolean",
    default: false,
    flag: "stats-tls",
    atRunTime: false,
    description:
      "Serve --stats-listen over HTTPS, using --tls-cert-file and the related TLS flags.",
  },
  drainTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 10_000,
    min: 0,
    max: 2_147_483_647,
    flag: "drain-timeout-ms",
    atRunTime: true,
    description:
      "How long the node waits for pending replies to be sent during shutdown before it closes the connections. A cluster member without a data directory also waits this long for the other members to copy its data.",
  },
  statsToken: {
    type: "text",
    default: "",
    secret: true,
    flag: "stats-token",
    atRunTime: true,
    description:
      "Token (Authorization: Bearer …) for the HTTP requests that change the node or read /map. The password is accepted too. Without either, only requests from this machine can change the node.",
  },
  consoleData: {
    type: "boolean",
    default: false,
    flag: "console-data",
    atRunTime: false,
    description:
      "Enable the key browser, the command line and the slow log in the console at --stats-listen. They need the same password or ticket as other clients. If clients use TLS, --stats-tls is required.",
  },
  httpKeepAliveSeconds: {
    type: "integer",
    unit: "s",
    default: 75,
    min: 1,
    max: 86_400,
    flag: "http-keep-alive-seconds",
    atRunTime: false,
    description:
      "Keep-alive timeout of connections to --web-listen and --stats-listen. It must be longer than the idle timeout of your load balancer, which is usually 60 s, so that the load balancer closes connections first.",
  },
  webOrigins: {
    type: "text",
    default: "",
    secret: false,
    flag: "web-origins",
    atRunTime: true,
    description:
      "Comma-separated origins of the web pages that may use --web-listen, such as https://example.org, or * for all origins. Clients other than browsers are not restricted.",
  },
  webMessageBytes: {
    type: "bytes",
    default: 16 * MIB,
    min: 64 * 1024,
    max: 512 * MIB,
    flag: "web-message-bytes",
    atRunTime: false,
    description:
      "Maximum size of an HTTP request body or WebSocket message on --web-listen. Larger ones are rejected (status 413 or close code 1009).",
  },
} as const satisfies Readonly<Record<string, Setting>>;
