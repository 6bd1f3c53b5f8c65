/** Entropy channels on an in-memory network, each with its own store. */

import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { Settings as NodeSettings, type Settings } from "../../../src/base/settings/settings.ts";
import type { EntropyCipher } from "../../../src/codec/entropy-format.ts";
import { EntropyChannel } from "../../../src/native-snapshot/channel.ts";
import { Staging } from "../../../src/native-snapshot/staged-bytes.ts";
import { type SnapshotRing, TableSink } from "../../../src/native-snapshot/table-sink.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { tableDigest } from "../../../src/store/replication/table-digest.ts";
import { codec } from "../codec/codec-under-test.ts";
import { MemoryNetwork, type MemoryStream, TestWorld } from "../link/memory-network.ts";

export const PORT = 8105;

export const CIPHER: EntropyCipher = {
  key: new TextEncoder().encode("0123456789012345"),
  iv: new TextEncoder().encode("abcdefghijklmnop"),
};

export interface ChannelOptions {
  readonly settings?: Partial<SettingValues>;
  readonly cipher?: EntropyCipher | undefined;
  readonly ring?: SnapshotRing;
}

/** A world that settles all promises, because reading a stream takes long promise chains. */
class PatientWorld extends TestWorld {
  protected override settle(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }
}

/** A world with channels in it. */
export class Channels {
  readonly world = new PatientWorld();
  readonly network = new MemoryNetwork(this.world);
  /** Codes of the warnings that channels have logged. */
  readonly warned: string[] = [];

  /** Starts a channel that listens on `host` at PORT. */
  async open(host: string, store: EmbeddedStore, options: ChannelOptions = {}) {
    const settings: Settings = new NodeSettings(options.settings ?? {});
    const table = {
      store,
      runtime: this.world,
      ring: options.ring,
      staging: new Staging({ limitBytes: () => Number.POSITIVE_INFINITY }),
    };
    const nothing = () => {};
    const channel = new EntropyChannel({
      runtime: this.world,
      log: {
        debug: nothing,
        info: nothing,
        warn: (_message, fields) => this.warned.push(String(fields?.code)),
        error: nothing,
      },
      settings,
      transport: this.network.transport(host),
      codec,
      cipher: "cipher" in options ? options.cipher : CIPHER,
      source: new TableSource(table),
      sink: new TableSink(table),
      listen: { host, port: PORT },
    });
    await channel.start();
    return channel;
  }

  /** Advances the time and returns the result or error of a promise. */
  async settled<T>(promise: Promise<T>, milliseconds = 1000): Promise<T | { code: string }> {
    const outcome = promise.catch((error: { code: string }) => error);
    await this.world.advance(milliseconds);
    return await outcome;
  }

  /** Sends bytes as an unknown peer, ends as `how` says, and returns the channel's response. */
  async say(
    host: string,
    bytes: Uint8Array,
    how: "end" | "reset" | "stay" = "end",
    milliseconds = 100,
  ): Promise<string> {
    const stream = this.network.connectTo({ host, port: PORT });
    const heard = listen(stream);
    stream.write(bytes);
    if (how === "end") stream.end();
    if (how === "reset") {
      await this.world.advance(10);
      stream.destroy();
    }
    await this.world.advance(milliseconds);
    return heard();
  }
}

/** Starts a stream. Returns a function that returns the text received so far. */
export function listen(stream: MemoryStream): () => string {
  let text = "";
  stream.start({
    received: (bytes) => {
      text += new TextDecoder().decode(bytes);
    },
    ended: () => {},
    drained: () => {},
    closed: () => {},
  });
  return () => text;
}

/** All digests of a store. */
export function digests(store: EmbeddedStore): bigint[] {
  return store.databases.map(({ index }) => tableDigest(store, index));
}
