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
      "Password that clients must send with AUTH or HELLO before any command. Empty: none.",
  },
  ticketKeysFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "ticket-keys",
    atRunTime: false,
    description:
      "File with the keys that sign tickets (JSON Web Tokens): a JSON Web Key Set, or one secret. Clients may send a ticket in place of the password. SIGHUP reads the file again.",
  },
  clientAddress: {
    type: "text",
    default: "",
    secret: false,
    flag: "advertise",
    atRunTime: false,
    description:
      "Where clients reach this node, as host:port or host, if that is not where it listens (Docker, NAT). CLUSTER and SENTINEL tell clients of all members. Empty: the address of --listen, or the host of --dyn-advertise if --listen is 0.0.0.0.",
  },
  clusterEnabled: {
    type: "boolean",
    default: false,
    flag: "cluster-enabled",
    redisNames: ["cluster-enabled"],
    atRunTime: false,
    description:
      "Answer as a Redis Cluster node, for clients that add up the replies of all masters: INFO reports cluster_enabled:1, and DBSIZE, KEYS, SCAN, RANDOMKEY and PUBSUB cover only the share of this member. Set it on all members.",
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
    description: "Most client connections at a time. Further ones get an error and are closed.",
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
      "Most client connections from one address. Further ones get an error and are closed. 0: only --maxclients limits them.",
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
      "Commands that a client may send each second, over all its connections. The node reads more slowly from a client that sends more. The client is the owner (sub) of a ticket, or an address. 0: no limit.",
  },
  clientBytesPerSecond: {
    type: "bytes",
    default: 0,
    min: 0,
    max: MOST,
    flag: "client-bytes-per-second",
    atRunTime: true,
    description: "The same in bytes of commands.",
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
      "How much a client may send at once: the amount that its limits allow in this time.",
  },
  maxBulkBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: 512 * MIB,
    flag: "proto-max-bulk-len",
    redisNames: ["proto-max-bulk-len"],
    atRunTime: true,
    description: "Longest argument of a command, and longest string value.",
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
      "Longest command with all its arguments, and most bytes that a client may queue between MULTI and EXEC.",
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
      "Bytes of replies that may wait for one client. Beyond them, the node runs nothing more of this client until they have left, and closes the connection if the client takes none for --stalled-request-ms. 0: no limit.",
  },
  subscriberLimitBytes: {
    type: "bytes",
    default: 32 * MIB,
    min: 0,
    max: MOST,
    flag: "subscriber-limit",
    atRunTime: true,
    description:
      "Bytes of messages that may wait for one client that has subscribed to channels. Beyond them, the node closes its connection. 0: no limit.",
  },
  keyspaceEvents: {
    type: "text",
    default: "",
    secret: false,
    flag: "notify-keyspace-events",
    atRunTime: true,
    description:
      "Which events of keys are told in Redis's channels, in Redis's letters: KEA for most, Ex for keys that expire. Empty: none.",
  },
  inFlightBudgetBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: MIB,
    max: MOST,
    flag: "in-flight-budget",
    atRunTime: false,
    description:
      "Bytes that incomplete commands and waiting replies of all clients may take together. Beyond them, the node stops reading from the clients that hold most.",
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
      "How long a client over --output-limit or --in-flight-budget may take none of its replies before the node closes the connection. Over the budget, this also applies to the client that holds most and makes no progress.",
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
    description: "The node closes a client that sends nothing for this time. 0: never.",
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
      "After this time without a byte, the system checks whether the client is still there, and closes the connection if it does not answer. Applies to new connections. 0: never.",
  },
  protectedMode: {
    type: "boolean",
    default: true,
    flag: "protected-mode",
    redisNames: ["protected-mode"],
    atRunTime: true,
    description:
      "Refuse clients on other machines while neither a password nor --ticket-keys is set.",
  },
  tlsCertFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-cert-file",
    atRunTime: false,
    description:
      "File with the node's certificate and those between it and its CA (PEM). With it, clients must use TLS: Redis, memcached, HTTP, WebSockets and gossip JSON.",
  },
  tlsKeyFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-key-file",
    atRunTime: false,
    description: "File with the key of --tls-cert-file (PEM, without a passphrase).",
  },
  tlsCaFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "tls-ca-cert-file",
    atRunTime: false,
    description: "File with the certificates of the CAs that sign clients' certificates.",
  },
  tlsAuthClients: {
    type: "choice",
    default: "yes",
    choices: ["yes", "no", "optional"],
    flag: "tls-auth-clients",
    atRunTime: false,
    description:
      "Whether TLS clients must show a certificate. optional: they need not, but one that they show must be valid.",
  },
  statsTls: {
    type: "boolean",
    default: false,
    flag: "stats-tls",
    atRunTime: false,
    description:
      "Serve --stats-listen over HTTPS, with the certificates of --tls-cert-file and the flags beside it.",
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
      "How long a node that stops waits for replies to leave before it closes connections.",
  },
  statsToken: {
    type: "text",
    default: "",
    secret: true,
    flag: "stats-token",
    atRunTime: true,
    description:
      "Token (Authorization: Bearer …) that HTTP requests from other machines need to change the node. Empty: only programs on this machine can change it.",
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
      "How long a connection to --web-listen or --stats-listen stays open for its next request. A load balancer must close first: this must be longer than its own time, which is 60 s for most.",
  },
  webOrigins: {
    type: "text",
    default: "",
    secret: false,
    flag: "web-origins",
    atRunTime: true,
    description:
      "Web pages that may use --web-listen, by their origin (https://example.org), separated by commas. *: all. Other programs are not restricted.",
  },
  webMessageBytes: {
    type: "bytes",
    default: MIB,
    min: 64 * 1024,
    max: 512 * MIB,
    flag: "web-message-bytes",
    atRunTime: false,
    description:
      "Longest body of a request to --web-listen, and longest message over a WebSocket. Longer ones are refused (413, or close code 1009).",
  },
} as const satisfies Readonly<Record<string, Setting>>;
