/**
 * Sends keyspace notifications for expired and evicted keys, and for expired hash fields. It
 * follows the changes of this node, which are gathered only while notify-keyspace-events asks for
 * them.
 */
import type { Logger } from "../../base/logger.ts";
import { decodeWrite, frameHead } from "../../link/frame.ts";
import { isAutomatic, isEviction, readChange } from "../../store/changes/change.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import type { ChangeStreams } from "../../store/changes/streams.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { FieldEvent } from "../../store/field-events.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { type Notifier, publishKeyEvent } from "./notifier.ts";

export interface ExpiryEventsParts {
  readonly streams: ChangeStreams;
  readonly notifier: Notifier;
  readonly log: Logger;
}

const ALL_KEYS = Array.from({ length: MAX_DATABASES }, (_, database) => ({
  database,
  keys: [],
  prefixes: [new Uint8Array(0)],
}));

export class ExpiryEvents {
  readonly #parts: ExpiryEventsParts;
  #reader: ChangeReader | undefined;

  constructor(parts: ExpiryEventsParts) {
    this.#parts = parts;
    this.#follow();
    parts.notifier.onChange(() => this.#follow());
  }

  #follow(): void {
    const { notifier, streams, log } = this.#parts;
    const { classes } = notifier.wanted;
    const wantsFields = classes.has("x") || classes.has("h") || classes.has("g");
    streams.onFieldEvent(wantsFields ? (event) => this.#publishFieldEvent(event) : undefined);
    const isWanted = classes.has("x") || classes.has("e");
    if (isWanted === (this.#reader !== undefined)) return;
    if (!isWanted) {
      this.#reader!.stop();
      this.#reader = undefined;
      return;
    }
    try {
      this.#reader = new ChangeReader(streams, ALL_KEYS, { from: undefined }, () =>
        this.#publish(),
      );
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error;
      log.warn(
        "Keyspace notifications for expired and evicted keys are off, because there is not enough memory. Free some memory, then turn notify-keyspace-events off and on again.",
      );
    }
  }

  #publishFieldEvent(event: FieldEvent): void {
    const { notifier } = this.#parts;
    const { classes } = notifier.wanted;
    if (!notifier.reportsExpiry(event.key)) return;
    // Valkey puts this event in the class of expiry events, and Redis in that of hash events.
    if (classes.has("x") || classes.has("h")) publishKeyEvent(notifier, event, "hexpired");
    if (event.isDeleted && classes.has("g")) publishKeyEvent(notifier, event, "del");
  }

  #publish(): void {
    const { notifier } = this.#parts;
    for (let frame = this.#reader?.next(); frame !== undefined; frame = this.#reader?.next()) {
      if (frame === "gap" || !isAutomatic(frame, 0)) continue;
      const change = readChange(frame);
      const isEvicted = change.kind === "deleted" && isEviction(frame);
      if (change.kind !== "expired" && !isEvicted) continue;
      const [letter, event] = isEvicted ? ["e", "evicted"] : ["x", "expired"];
      if (!notifier.wanted.classes.has(letter) || !notifier.reportsExpiry(change.key)) continue;
      if (!isEvicted && notifier.precedesStart?.(Number(decodeWrite(frame).expiry))) continue;
      const { database } = frameHead(frame);
      publishKeyEvent(notifier, { database, key: change.key }, event);
    }
  }
}
