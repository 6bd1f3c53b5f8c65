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
      "File with the encryption key for snapshots (the entropy channel). The key is the first 16 bytes of the text or PEM block.",
  },
  reconIvFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "recon-iv-file",
    atRunTime: false,
    description:
      "File with the initialization vector (IV) for encrypted snapshots. The first 16 bytes are used.",
  },
  entropyAllowPlain: {
    type: "boolean",
    default: false,
    flag: "entropy-allow-plain",
    atRunTime: false,
    description:
      "Accept unencrypted snapshots, and send snapshots unencrypted if --recon-key-file is not set.",
  },
  entropyPeers: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-peers",
    atRunTime: false,
    description:
      "Comma-separated addresses (host:port) to which the node sends a snapshot at startup and then every --entropy-interval-ms.",
  },
  entropyFormat: {
    type: "choice",
    default: "records",
    choices: ["records", "commands"],
    flag: "entropy-format",
    atRunTime: true,
    description:
      "Format of outgoing snapshots. records: the complete format for Ringlet nodes. commands: Redis commands, as in an append-only file, for other receivers. A node with a Redis backend always sends commands.",
  },
  entropySendAddress: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-send-address",
    atRunTime: false,
    description:
      "Local address (host or host:port) from which snapshots are sent. If not set, the operating system chooses.",
  },
  entropyIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 300_000,
    min: 100,
    max: 2_147_483_647,
    flag: "entropy-interval-ms",
    atRunTime: true,
    description: "Interval between the snapshots that are sent to --entropy-peers.",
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
      "Timeout for each step of a snapshot transfer: connecting, sending or receiving a chunk, and applying a complete stream.",
  },
  entropyStreamBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: 64,
    max: MOST_STREAM_BYTES,
    flag: "entropy-stream",
    atRunTime: true,
    description:
      "Maximum size of an outgoing snapshot stream. A larger snapshot is split into several streams. One large key can exceed this size.",
  },
  entropyBufferBytes: {
    type: "bytes",
    default: 16 * KIB,
    min: 1,
    max: MOST_BUFFER_BYTES,
    flag: "entropy-buffer-bytes",
    atRunTime: false,
    description:
      "Size of each chunk of a snapshot stream, in bytes. Encrypted streams require a multiple of 16.",
  },
  entropyHeaderBytes: {
    type: "bytes",
    default: 1024,
    min: 8,
    max: 1024,
    flag: "entropy-header-bytes",
    atRunTime: false,
    description: "Size of the header of a snapshot stream in bytes, including padding.",
  },
  entropyMaxStreamBytes: {
    type: "bytes",
    default: MOST_STREAM_BYTES,
    min: 64,
    max: MOST_STREAM_BYTES,
    flag: "entropy-max-stream",
    atRunTime: true,
    description: "Maximum size of an incoming snapshot stream.",
  },
  entropyMaxStagedBytes: {
    type: "bytes",
    default: 8192 * MIB,
    min: 64,
    max: Number.MAX_SAFE_INTEGER,
    flag: "entropy-max-staged",
    atRunTime: true,
    description:
      "Maximum total size of incomplete incoming streams. The node applies a stream only after receiving all of it.",
  },
  entropyFolder: {
    type: "text",
    default: "",
    secret: false,
    flag: "entropy-folder",
    atRunTime: false,
    description:
      "Directory in which streams larger than 64 MiB are staged until they are complete. If not set, the system's temporary directory is used.",
  },
  entropyMaxConnections: {
    type: "integer",
    unit: "",
    default: 16,
    min: 1,
    max: 65_535,
    flag: "entropy-max-connections",
    atRunTime: true,
    description:
      "Maximum number of connections for incoming snapshot streams. Further connections are rejected.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
