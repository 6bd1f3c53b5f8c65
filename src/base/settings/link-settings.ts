/** Settings for the links between members: limits, heartbeats and encryption. */
import { MIB, MOST, type Setting } from "./setting.ts";

export const LINK_SETTINGS = {
  maxLinkPendingRequests: {
    type: "integer",
    unit: "",
    default: 1_048_576,
    min: 16,
    max: 16_777_216,
    flag: "max-link-pending-requests",
    atRunTime: false,
    description:
      "Maximum number of unanswered requests to one member. Above it, that member receives only the requests that need it for a quorum, and receives the other writes later.",
  },
  linkFraming: {
    type: "choice",
    default: "2",
    choices: ["1", "2"],
    flag: "link-framing",
    atRunTime: false,
    description:
      "Highest protocol version to use between members. With 1, this node uses Dynomite's protocol with all members and does not copy data from them.",
  },
  peerTransport: {
    type: "choice",
    default: "tcp",
    choices: ["tcp", "websocket"],
    flag: "peer-transport",
    atRunTime: false,
    description:
      "Transport for links between members. Use websocket on networks that allow only HTTP. Must be the same on all members.",
  },
  maxVersion1Connections: {
    type: "integer",
    unit: "",
    default: 1024,
    min: 0,
    max: 65_535,
    flag: "max-version-1-connections",
    atRunTime: true,
    description:
      "Maximum number of connections from Dynomite nodes. 0 rejects all of them. With a cluster secret, only encrypted connections are accepted (secure_server_option).",
  },
  maxLinkQueueBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: MOST,
    flag: "max-link-queue",
    atRunTime: true,
    description:
      "Maximum size of the send queue to one member, not counting the largest value. From half of this size, the node sends the member less and delivers the rest later. Above it, the link is closed.",
  },
  maxFrameBytes: {
    type: "bytes",
    default: 72 * MIB,
    min: MIB,
    max: 1024 * MIB,
    flag: "max-frame",
    atRunTime: false,
    description:
      "Maximum size of a message between members, which also limits the size of a record in a cluster. A larger message closes the link.",
  },
  pingIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 1000,
    min: 10,
    max: 3_600_000,
    flag: "ping-interval-ms",
    atRunTime: false,
    description:
      "Interval between pings to each member. The node always pings at least twice within --link-timeout-ms.",
  },
  linkTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 3000,
    min: 20,
    max: 3_600_000,
    flag: "link-timeout-ms",
    atRunTime: false,
    description:
      "A member is considered down if nothing is received from it for this time. Writes go to the next replica after 60% of this time.",
  },
  dialTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 2000,
    min: 10,
    max: 3_600_000,
    flag: "dial-timeout-ms",
    atRunTime: false,
    description: "Timeout for connecting to a member.",
  },
  handshakeTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 10,
    max: 3_600_000,
    flag: "handshake-timeout-ms",
    atRunTime: false,
    description:
      "Timeout for the handshake between two members and for a client's TLS handshake. When it expires, the connection is closed.",
  },
  reconnectMinMs: {
    type: "integer",
    unit: "ms",
    default: 100,
    min: 1,
    max: 3_600_000,
    flag: "reconnect-min-ms",
    atRunTime: false,
    description:
      "Initial delay before reconnecting to a member. The delay doubles after each failed attempt.",
  },
  reconnectMaxMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 1,
    max: 3_600_000,
    flag: "reconnect-max-ms",
    atRunTime: false,
    description: "Maximum delay before reconnecting to a member.",
  },
  requireEncryption: {
    type: "boolean",
    default: false,
    flag: "require-encryption",
    atRunTime: false,
    description:
      "Refuse to start without a cluster secret or --peer-tls-cert-file, and reject members whose link would not be encrypted. A cluster secret always encrypts the links.",
  },
  peerTlsCertFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-cert-file",
    atRunTime: false,
    description:
      "PEM file with this member's certificate. If set, links between members use TLS, and every member needs a certificate.",
  },
  peerTlsKeyFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-key-file",
    atRunTime: false,
    description:
      "PEM file with the private key for --peer-tls-cert-file. The key must not have a passphrase.",
  },
  peerTlsCaFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-ca-cert-file",
    atRunTime: false,
    description:
      "File with the CA certificates that are used to verify members. Anyone who holds a certificate from these CAs can become a member.",
  },
  peerTlsAuthClients: {
    type: "choice",
    default: "yes",
    choices: ["yes", "no"],
    flag: "peer-tls-auth-clients",
    atRunTime: false,
    description:
      "Whether members that connect to this node must present a certificate. This node always presents its own.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
