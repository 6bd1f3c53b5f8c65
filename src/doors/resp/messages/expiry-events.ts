/**
 * Tells clients that listen to Redis's channels of keys when one has expired or was evicted, as notify-keyspace-events asks for it. It follows the changes of this node,
 * which are gathered only while somebody wants to know.
 */
import type { Logger } from "../../../base/logger.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import { frameHead } from "../../../link/frame.ts";
import { isEviction, readChange } from "../../../store/changes/change.ts";
import { ChangeReader } from "../../../store/changes/reader.ts";
import type { ChangeStreams } from "../../../store/changes/streams.ts";
import { OutOfMemory } from "../../../store/embedded-store.ts";
import { DATABASES } from "../../../store/kernel/kernel.ts";
import type { Channels } from "./channels.ts";
import { wantedEvents } from "./event-classes.ts";
import { tellOfKey } from "./key-channels.ts";

export interface ExpiryEventsParts {
  readonly settings: Settings;
  readonly streams: ChangeStreams;
  readonly channels: Pick<Channels, "tell">;
  readonly log: Logger;
}

const ALL_KEYS = Array.from({ length: DATABASES }, (_, database) => ({
  ...{ database, keys: [], prefixes: [new Uint8Array(0)] },
}));

export class ExpiryEvents {
  readonly #parts: ExpiryEventsParts;
  #reader: ChangeReader | undefined;

  constructor(parts: ExpiryEventsParts) {
    this.#parts = parts;
    this.#follow();
    parts.settings.onChange("keyspaceEvents", () => this.#follow());
  }

  #follow(): void {
    const { settings, streams, log } = this.#parts;
    const { classes } = wantedEvents(settings.get("keyspaceEvents"));
    const isWanted = classes.has("x") || classes.has("e");
    if (isWanted === (this.#reader !== undefined)) return;
    if (!isWanted) {
      this.#reader!.stop();
      this.#reader = undefined;
      return;
    }
    try {
      this.#reader = new ChangeReader(streams, ALL_KEYS, { from: undefined }, () => this.#tell());
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error;
      log.warn(
        "Clients get no events of expired or evicted keys, because there is too little memory. Free some, then turn notify-keyspace-events off and on again.",
      );
    }
  }

  #tell(): void {
    const { settings, channels } = this.#parts;
    const wanted = wantedEvents(settings.get("keyspaceEvents"));
    for (let frame = this.#reader?.next(); frame !== undefined; frame = this.#reader?.next()) {
      if (frame === "gap") continue;
      const change = readChange(frame);
      const isEvicted = change.kind === "deleted" && isEviction(frame);
      if (change.kind !== "expired" && !isEvicted) continue;
      const [letter, event] = isEvicted ? ["e", "evicted"] : ["x", "expired"];
      if (!wanted.classes.has(letter)) continue;
      const { database } = frameHead(frame);
      tellOfKey(channels, wanted, { database, key: change.key }, event);
    }
  }
}
