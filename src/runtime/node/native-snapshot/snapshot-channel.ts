/** Sends and receives application snapshots over the entropy channel, without running a node. */
import type { HostPort } from "../../../base/host-port.ts";
import { type Logger, SILENT } from "../../../base/logger.ts";
import { type OptionReader, readOptions, wrongOption } from "../../../base/options/options.ts";
import {
  type AddressOption,
  address,
  callable,
  type SizeOption,
  text,
} from "../../../base/options/readers.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { SETTING_READERS } from "../../../base/settings/setting-options.ts";
import {
  optionFor,
  type SettingName,
  type SettingValues,
} from "../../../base/settings/setting-table.ts";
import { Settings } from "../../../base/settings/settings.ts";
import type { EntropyCipher } from "../../../codec/entropy-format.ts";
import { readSendAddress } from "../../../native-snapshot/addresses.ts";
import { EntropyChannel } from "../../../native-snapshot/channel.ts";
import { EntropyError } from "../../../native-snapshot/entropy-error.ts";
import { MATERIAL_BYTES } from "../../../native-snapshot/key-material.ts";
import {
  programSink,
  programSource,
  type SnapshotContent,
  type SnapshotSink,
} from "../../../native-snapshot/program-snapshots.ts";
import type { SentSnapshot } from "../../../native-snapshot/send-snapshot.ts";
import { Staging } from "../../../native-snapshot/staged-bytes.ts";
import { loadCodec } from "../codec.ts";
import { scratchFiles } from "../disk/scratch-file.ts";
import { tcpTransport } from "../net/tcp-transport.ts";
import type { ListenAddress } from "../node-options.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { loadEntropyCipher } from "./entropy-cipher.ts";

/**
 * Options for both senders and receivers. Provide the encryption key and IV as files or as 16 bytes
 * each, or set `allowPlain`.
 */
export interface ChannelOptions {
  readonly keyFile?: string | undefined;
  readonly ivFile?: string | undefined;
  readonly key?: Uint8Array | undefined;
  readonly iv?: Uint8Array | undefined;
  /**
   * Without a key, permits unencrypted transfers. With a key, a receiver also accepts unencrypted
   * streams.
   */
  readonly allowPlain?: boolean | undefined;
  /** The timeout for each step of a transfer, in ms. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The directory in which large streams are staged until complete. Defaults to the system's
   * temporary directory.
   */
  readonly folder?: string | undefined;
}

/** The options of sendSnapshot(). */
export interface SendSnapshotOptions extends ChannelOptions {
  /** The address of the receiver. */
  readonly to: AddressOption;
  /** The local address to send from, as "host" or "host:port". By default, the system chooses. */
  readonly sendAddress?: string | undefined;
  /**
   * The plaintext size of a chunk, from 1 byte to 5 MiB. With encryption, it must be a multiple of
   * 16. Default: 16 KiB.
   */
  readonly bufferBytes?: SizeOption | undefined;
  /** The size of the stream header, from 8 to 1,024 bytes. Default: 1,024. */
  readonly headerBytes?: SizeOption | undefined;
}

/** The options of receiveSnapshots(). */
export interface ReceiveSnapshotsOptions extends ChannelOptions {
  /** The address to listen on. Port 0 selects any free port. */
  readonly listen: AddressOption;
  /** The maximum size of a snapshot, in bytes. Default: 2^32 - 2. */
  readonly maxStreamBytes?: SizeOption | undefined;
  /** The maximum total size of all incomplete snapshots, in bytes. Default: 8 GiB. */
  readonly maxStagedBytes?: SizeOption | undefined;
  /** The maximum number of concurrent senders. Default: 16. */
  readonly maxConnections?: number | undefined;
  /** Receives log messages about accepted and rejected snapshots. By default, nothing is logged. */
  readonly log?: Logger | undefined;
}

/** A listener for snapshots, as returned by receiveSnapshots(). */
export interface SnapshotReceiver {
  readonly address: ListenAddress;
  /** Stops receiving snapshots. Calls of apply() that are in progress are not interrupted. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Implements the public sendSnapshot() in snapshots.ts. */
export async function sendSnapshot(
  snapshot: SnapshotContent,
  options: SendSnapshotOptions,
): Promise<SentSnapshot> {
  const { to, sendAddress = "", ...rest } = readOptions(SEND_READERS, options);
  if (to === undefined)
    throw new SettingError("to", 'a destination address is required, as in "127.0.0.1:8105"');
  const source = { snapshot: () => snapshot };
  const channel = channelOf(rest, { source, sendAddress });
  try {
    return await channel.send(to);
  } finally {
    await channel.close();
  }
}

/** Implements the public receiveSnapshots() in snapshots.ts. */
export async function receiveSnapshots(
  sink: SnapshotSink,
  options: ReceiveSnapshotsOptions,
): Promise<SnapshotReceiver> {
  const { listen, ...rest } = readOptions(RECEIVE_READERS, options);
  if (listen === undefined) {
    throw new SettingError("listen", 'a listen address is required, as in "127.0.0.1:8105"');
  }
  const channel = channelOf(rest, { sink: callable<SnapshotSink>("apply")(sink, "sink"), listen });
  await channel.start();
  const { host, port } = channel.listener!;
  const close = () => channel.close();
  return { address: { host, port }, close, [Symbol.asyncDispose]: close };
}

interface Ends {
  readonly source?: { snapshot(): SnapshotContent };
  readonly sink?: SnapshotSink;
  readonly listen?: HostPort;
  readonly sendAddress?: string;
}

function channelOf(options: Readonly<Record<string, unknown>>, ends: Ends): EntropyChannel {
  const values: Record<string, unknown> = {};
  for (const [option, setting] of Object.entries(SETTING_OF)) values[setting] = options[option];
  const settings = new Settings(values as Partial<SettingValues>);
  const openScratch = scratchFiles(settings.get("entropyFolder"));
  const staging = new Staging({ limitBytes: () => Number.POSITIVE_INFINITY, openScratch });
  const { source = NOTHING, sink = NOTHING, listen, sendAddress = "" } = ends;
  return new EntropyChannel({
    runtime: nodeRuntime,
    settings,
    codec: loadCodec(),
    openScratch,
    listen,
    log: (options.log as Logger | undefined) ?? SILENT,
    transport: tcpTransport(readSendAddress(sendAddress)),
    cipher: cipherOf(options, settings),
    source: programSource(source, staging),
    sink: programSink(sink),
  });
}

/** A placeholder for the unused source or sink. */
const NOTHING = { snapshot: () => "", apply: () => {} };

function cipherOf(
  { key, iv, log }: { readonly key?: unknown; readonly iv?: unknown; readonly log?: unknown },
  settings: Settings,
): EntropyCipher | undefined {
  const files = loadEntropyCipher(
    settings.get("reconKeyFile"),
    settings.get("reconIvFile"),
    log as Logger | undefined,
  );
  if (key === undefined && iv === undefined) return files;
  if (files !== undefined) {
    throw new SettingError(
      "key",
      "keyFile and ivFile are also set: use either the files or key and iv",
    );
  }
  if (key !== undefined && iv !== undefined) return { key, iv } as EntropyCipher;
  throw new EntropyError("ENTROPY_NO_KEY", "the entropy channel needs both key and iv");
}

const material: OptionReader<Uint8Array> = (value, at) => {
  if (!(value instanceof Uint8Array)) throw wrongOption(at, `${MATERIAL_BYTES} bytes`, value);
  if (value.length >= MATERIAL_BYTES) return value.slice(0, MATERIAL_BYTES);
  throw new SettingError(at, `expected ${MATERIAL_BYTES} bytes, not ${value.length}`);
};

/** Maps each option to the node setting that it corresponds to. */
const SETTING_OF = {
  keyFile: "reconKeyFile",
  ivFile: "reconIvFile",
  allowPlain: "entropyAllowPlain",
  timeoutMs: "entropyTimeoutMs",
  folder: "entropyFolder",
  bufferBytes: "entropyBufferBytes",
  headerBytes: "entropyHeaderBytes",
  maxStreamBytes: "entropyMaxStreamBytes",
  maxStagedBytes: "entropyMaxStagedBytes",
  maxConnections: "entropyMaxConnections",
} as const satisfies Readonly<Record<string, SettingName>>;

const setting = (option: keyof typeof SETTING_OF) =>
  SETTING_READERS[optionFor(SETTING_OF[option])]!;

const COMMON_READERS = {
  key: material,
  iv: material,
  keyFile: setting("keyFile"),
  ivFile: setting("ivFile"),
  allowPlain: setting("allowPlain"),
  timeoutMs: setting("timeoutMs"),
  folder: setting("folder"),
};

const SEND_READERS = {
  to: address,
  sendAddress: text,
  ...COMMON_READERS,
  bufferBytes: setting("bufferBytes"),
  headerBytes: setting("headerBytes"),
};

const RECEIVE_READERS = {
  listen: address,
  ...COMMON_READERS,
  log: callable<Logger>("debug", "info", "warn", "error"),
  maxStreamBytes: setting("maxStreamBytes"),
  maxStagedBytes: setting("maxStagedBytes"),
  maxConnections: setting("maxConnections"),
};
