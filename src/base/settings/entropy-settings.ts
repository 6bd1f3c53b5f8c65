/** Settings for the entropy channel, which transfers snapshots. */
import { KIB, MIB, type Setting } from "./setting.ts";

/** The maximum plaintext size of a stream. The header stores the size in 32 bits. */
const MOST_STREAM_BYTES = 0xfffffffe;
/** The maximum plaintext size of a chunk. */
const MOST_BUFFER_BYTES = 5 * MIB;

export const ENTROPY_SETTINGS = {
  reconKeyFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "recon-key-file",
    atRunTime: false,
    description:
      "File with the key of the entropy channel: its first 16 bytes, of text or of a PEM block.",
  },
  reconIvFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "recon-iv-file",
    atRunTime: false,
    description: "File with the IV of the entropy channel: its first 16 bytes.",
  },
  entropyAllowPlain: {
    type: "boolean",
    default: false,
    flag: "entropy-allow-plain",
    atRunTime: false,
    description:
      "Accept snapshots that are not encrypted, and send them so if there is no --recon-key-file.",
  },
  entropyPeers: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-peers",
    atRunTime: false,
    description:
      "Entropy channels (host:port, separated by commas) that get a snapshot when the node starts, and then every --entropy-interval-ms.",
  },
  entropyFormat: {
    type: "choice",
    default: "records",
    choices: ["records", "commands"],
    flag: "entropy-format",
    atRunTime: true,
    description:
      "What the snapshots of this node hold. records: all that Ringlet nodes need. commands: Redis commands as in an append-only file, for other receivers. A node with a Redis server behind it always sends commands.",
  },
  entropySendAddress: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-send-address",
    atRunTime: false,
    description:
      "Address of this machine (host, or host:port) that snapshots are sent from. Without it, the system chooses.",
  },
  entropyIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 300_000,
    min: 100,
    max: 2_147_483_647,
    flag: "entropy-interval-ms",
    atRunTime: true,
    description: "How often --entropy-peers get a snapshot.",
  },
  entropyTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 30_000,
    min: 10,
    max: 3_600_000,
    flag: "entropy-timeout-ms",
    atRunTime: true,
    description:
      "How long the other side may take for each step: to connect, to send or take a chunk, to take in a whole stream.",
  },
  entropyStreamBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: 64,
    max: MOST_STREAM_BYTES,
    flag: "entropy-stream",
    atRunTime: true,
    description: "Bytes of one stream of a snapshot. A longer snapshot goes in several streams.",
  },
  entropyBufferBytes: {
    type: "integer",
    unit: "",
    default: 16 * KIB,
    min: 1,
    max: MOST_BUFFER_BYTES,
    flag: "entropy-buffer-bytes",
    atRunTime: false,
    description: "Bytes of one chunk of a stream. Encrypted streams need a multiple of 16.",
  },
  entropyHeaderBytes: {
    type: "integer",
    unit: "",
    default: 1024,
    min: 8,
    max: 1024,
    flag: "entropy-header-bytes",
    atRunTime: false,
    description: "Bytes of the header of a stream, with its padding.",
  },
  entropyMaxStreamBytes: {
    type: "bytes",
    default: MOST_STREAM_BYTES,
    min: 64,
    max: MOST_STREAM_BYTES,
    flag: "entropy-max-stream",
    atRunTime: true,
    description: "Longest stream that the node accepts.",
  },
  entropyMaxStagedBytes: {
    type: "bytes",
    default: 8192 * MIB,
    min: 64,
    max: Number.MAX_SAFE_INTEGER,
    flag: "entropy-max-staged",
    atRunTime: true,
    description:
      "Bytes that incomplete streams may take together. The node applies a stream only when it is complete.",
  },
  entropyFolder: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-folder",
    atRunTime: false,
    description:
      "Folder where a stream of more than 64 MiB waits until it is complete. Without it, the system's folder for temporary files.",
  },
  entropyMaxConnections: {
    type: "integer",
    unit: "",
    default: 16,
    min: 1,
    max: 65_535,
    flag: "entropy-max-connections",
    atRunTime: true,
    description: "Most connections for incoming streams at a time. Further ones are refused.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
