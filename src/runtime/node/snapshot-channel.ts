/** Snapshots of a program without a node: a sender and a receiver of the entropy channel, on Node.js. */
import type { HostPort } from "../../base/host-port.ts";
import { type Logger, SILENT } from "../../base/logger.ts";
import { type OptionReader, readOptions, wrongOption } from "../../base/options/options.ts";
import { type AddressOption, address, callable, text } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import { SETTING_READERS } from "../../base/settings/setting-options.ts";
import type { SettingName, SettingValues } from "../../base/settings/setting-table.ts";
import { Settings } from "../../base/settings/settings.ts";
import type { EntropyCipher } from "../../codec/entropy-format.ts";
import { readSendAddress } from "../../entropy/addresses.ts";
import { EntropyChannel } from "../../entropy/channel.ts";
import { EntropyError } from "../../entropy/entropy-error.ts";
import { MATERIAL_BYTES } from "../../entropy/key-material.ts";
import {
  programSink,
  programSource,
  type SnapshotContent,
  type SnapshotSink,
} from "../../entropy/program-snapshots.ts";
import type { SentSnapshot } from "../../entropy/send-snapshot.ts";
import { Staging } from "../../entropy/staged-bytes.ts";
import { loadCodec } from "./codec.ts";
import { loadEntropyCipher } from "./entropy-cipher.ts";
import type { ListenAddress } from "./node-options.ts";
import { nodeRuntime } from "./node-runtime.ts";
import { scratchFiles } from "./scratch-file.ts";
import { tcpTransport } from "./tcp-transport.ts";

/** What both ends say: the key and the iv, as files or as 16 bytes each, or that there are none. */
export interface ChannelOptions {
  readonly keyFile?: string | undefined;
  readonly ivFile?: string | undefined;
  readonly key?: Uint8Array | undefined;
  readonly iv?: Uint8Array | undefined;
  /** Without a key: everything may be read on its way. With one: streams that are not encrypted are taken, too. */
  readonly allowPlain?: boolean | undefined;
  /** How long the other side may take for each step, in ms; 30,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** Where a long stream waits until it is whole; by default where the system keeps temporary files. */
  readonly folder?: string | undefined;
}

export interface SendSnapshotOptions extends ChannelOptions {
  /** The channel that takes it. */
  readonly to: AddressOption;
  /** The address of this machine to send from, "host" or "host:port"; by default the system chooses. */
  readonly sendAddress?: string | undefined;
  /** Plain bytes of a chunk, 1 to 5 MiB, encrypted a multiple of 16; 16 KiB by default. */
  readonly bufferBytes?: number | undefined;
  /** Bytes of the snapshot header, 8 to 1,024, which is the default. */
  readonly headerBytes?: number | undefined;
}

export interface ReceiveSnapshotsOptions extends ChannelOptions {
  /** Where senders connect; port 0 takes any that is free. */
  readonly listen: AddressOption;
  /** Longest snapshot that is taken; 2^32 - 2 by default. */
  readonly maxStreamBytes?: number | undefined;
  /** Bytes that all may have together that are not whole yet; 8 GiB by default. */
  readonly maxStagedBytes?: number | undefined;
  /** Senders at a time; 16 by default. */
  readonly maxConnections?: number | undefined;
  /** Hears which snapshots were taken, and which were refused and why; nobody by default. */
  readonly log?: Logger | undefined;
}

export interface SnapshotReceiver {
  readonly address: ListenAddress;
  /** Takes nothing more. What apply() has been called with is its own to finish. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** See snapshots.ts. */
export async function sendSnapshot(
  snapshot: SnapshotContent,
  options: SendSnapshotOptions,
): Promise<SentSnapshot> {
  const { to, sendAddress = "", ...rest } = readOptions(SEND_READERS, options);
  if (to === undefined) throw new SettingError("to", 'say who takes it, as in "127.0.0.1:8105"');
  const source = { snapshot: () => snapshot };
  const channel = channelOf(rest, { source, sendAddress });
  try {
    return await channel.send(to);
  } finally {
    await channel.close();
  }
}

/** See snapshots.ts. */
export async function receiveSnapshots(
  sink: SnapshotSink,
  options: ReceiveSnapshotsOptions,
): Promise<SnapshotReceiver> {
  const { listen, ...rest } = readOptions(RECEIVE_READERS, options);
  if (listen === undefined) {
    throw new SettingError("listen", 'say where to listen, as in "127.0.0.1:8105"');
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

/** Of an end that is not there. */
const NOTHING = { snapshot: () => "", apply: () => {} };

function cipherOf(
  { key, iv }: { readonly key?: unknown; readonly iv?: unknown },
  settings: Settings,
): EntropyCipher | undefined {
  const files = loadEntropyCipher(settings.get("reconKeyFile"), settings.get("reconIvFile"));
  if (key === undefined && iv === undefined) return files;
  if (files !== undefined) {
    throw new SettingError("key", "files of the key are given, too: leave one of them out");
  }
  if (key !== undefined && iv !== undefined) return { key, iv } as EntropyCipher;
  throw new EntropyError("ENTROPY_NO_KEY", "the entropy channel needs both, key and iv");
}

const material: OptionReader<Uint8Array> = (value, at) => {
  if (!(value instanceof Uint8Array)) throw wrongOption(at, `${MATERIAL_BYTES} bytes`, value);
  if (value.length >= MATERIAL_BYTES) return value.slice(0, MATERIAL_BYTES);
  throw new SettingError(at, `give ${MATERIAL_BYTES} bytes, not ${value.length}`);
};

/** The settings of a node that options here stand for. */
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

const setting = (option: keyof typeof SETTING_OF) => SETTING_READERS[SETTING_OF[option]]!;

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
