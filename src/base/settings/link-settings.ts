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
      "Requests that another member may leave unanswered. Beyond them, it gets only what has no quorum without it, and the rest later.",
  },
  linkFraming: {
    type: "choice",
    default: "2",
    choices: ["1", "2"],
    flag: "link-framing",
    atRunTime: false,
    description:
      "Highest version of the protocol between members. 1: this node speaks Dynomite's protocol with all members, and copies nothing from them.",
  },
  peerTransport: {
    type: "choice",
    default: "tcp",
    choices: ["tcp", "websocket"],
    flag: "peer-transport",
    atRunTime: false,
    description:
      "What links between members use. websocket is for networks that let only HTTP through. The same on all members.",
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
      "Connections of Dynomite nodes that may be open at a time. 0: none. With a cluster secret, only encrypted ones are accepted (secure_server_option).",
  },
  maxLinkQueueBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: MOST,
    flag: "max-link-queue",
    atRunTime: true,
    description:
      "Bytes that may wait for another member, besides the longest value. From half of them on, it gets less and the rest later; beyond them, the link is closed.",
  },
  maxFrameBytes: {
    type: "bytes",
    default: 72 * MIB,
    min: MIB,
    max: 1024 * MIB,
    flag: "max-frame",
    atRunTime: false,
    description:
      "Longest message between members, which limits the records of a cluster. A longer one closes the link.",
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
      "How often the node asks each member for a sign of life: at least twice in --link-timeout-ms.",
  },
  linkTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 3000,
    min: 20,
    max: 3_600_000,
    flag: "link-timeout-ms",
    atRunTime: false,
    description: "A member that sends nothing for this time is down.",
  },
  dialTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 2000,
    min: 10,
    max: 3_600_000,
    flag: "dial-timeout-ms",
    atRunTime: false,
    description: "How long opening a connection to a member may take.",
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
      "How long the greeting of two members may take, and the TLS handshake of a client. Then the connection is closed.",
  },
  reconnectMinMs: {
    type: "integer",
    unit: "ms",
    default: 100,
    min: 1,
    max: 3_600_000,
    flag: "reconnect-min-ms",
    atRunTime: false,
    description: "First wait before a lost member is dialled again. It doubles with each failure.",
  },
  reconnectMaxMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 1,
    max: 3_600_000,
    flag: "reconnect-max-ms",
    atRunTime: false,
    description: "Longest wait before a lost member is dialled again.",
  },
  requireEncryption: {
    type: "boolean",
    default: false,
    flag: "require-encryption",
    atRunTime: false,
    description:
      "Refuse members with which a link cannot be encrypted. Without it, such a link is open, and the log warns. Needs a cluster secret or --peer-tls-cert-file.",
  },
  peerTlsCertFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-cert-file",
    atRunTime: false,
    description:
      "File with this member's certificate (PEM). With it, links between members use TLS. All members need one.",
  },
  peerTlsKeyFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-key-file",
    atRunTime: false,
    description: "File with the key of --peer-tls-cert-file (PEM, without a passphrase).",
  },
  peerTlsCaFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "peer-tls-ca-cert-file",
    atRunTime: false,
    description:
      "File with the certificates of the CAs that sign members' certificates. Anyone with a certificate of these CAs can be a member.",
  },
  peerTlsAuthClients: {
    type: "choice",
    default: "yes",
    choices: ["yes", "no"],
    flag: "peer-tls-auth-clients",
    atRunTime: false,
    description:
      "Whether a member that connects to this one must show a certificate. This one always shows its own.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
